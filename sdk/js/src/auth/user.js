// The signed-in user, as the app sees it.

import { opaque } from '../opaque.js';
import { deleteUser, getIdToken, getIdTokenResult } from './unsupported.js';

export class User {
  static {
    opaque(this);
  }

  /** @type {string | null} */
  displayName = null;
  /** @type {string | null} */
  photoURL = null;
  email = null;
  emailVerified = false;
  phoneNumber = null;
  isAnonymous = false;
  providerId = 'rhizome';
  /** @type {import('./index.js').UserInfo[]} */
  providerData = [];
  /** @type {import('./index.js').UserMetadata} */
  metadata = {};
  refreshToken = '';
  tenantId = null;
  #auth;

  /**
   * @param {import('./auth.js').Auth} auth
   * @param {string} uid
   */
  constructor(auth, uid) {
    this.#auth = auth;
    this.uid = uid;
  }

  get _auth() {
    return this.#auth;
  }

  getIdToken() {
    return getIdToken();
  }

  getIdTokenResult() {
    return getIdTokenResult();
  }

  delete() {
    return deleteUser();
  }

  reload() {
    return this.#auth._reload();
  }

  /** @returns {object} */
  toJSON() {
    return { ...this };
  }
}

// The sign-in state of one app. It selects what the app shows and is not access control.

import { during } from '../during.js';
import { FirebaseError } from '../firestore/error.js';
import { Records } from '../firestore/records.js';
import { isolated } from '../isolated.js';
import { opaque } from '../opaque.js';
import { ensureProfile, profilePath, readProfile } from './profile.js';
import { Session } from './session.js';

/** @typedef {import('./profile.js').Profile} Profile */
/** @typedef {(user: User | null) => void} Listener */

/**
 * A function that needs Firebase's servers. It rejects rather than pretend to verify anything.
 *
 * @param {string} name
 * @returns {() => Promise<never>}
 */
export const unsupported = (name) => async () => {
  const message = `${name}(): a pod has no passwords or ID tokens; signInWithPopup() signs in its owner`;
  throw new FirebaseError('auth/operation-not-allowed', message);
};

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
  /** @type {never[]} */
  providerData = [];
  #auth;

  /**
   * @param {Auth} auth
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
    return unsupported('getIdToken')();
  }
}

export class Auth {
  static {
    opaque(this);
  }

  /** @type {User | null} */
  currentUser = null;
  /** @type {Set<Listener>} */
  #listeners = new Set();
  /** @type {Promise<unknown>} */
  #queue = Promise.resolve();
  #session;
  #unwatch = () => {};

  /** @param {import('../firestore/app.js').FirebaseApp} app */
  constructor(app) {
    this.app = app;
    this.name = app.name;
    this.#session = new Session(app, () => this.#restore());
    this.#restore();
  }

  async authStateReady() {
    await this.#queue;
  }

  /** @param {Listener | { next?: Listener }} observer */
  onAuthStateChanged(observer) {
    if (Object(observer) !== observer) {
      throw new FirebaseError('auth/argument-error', 'onAuthStateChanged(): the listener must be a function or an observer');
    }
    /** @type {Listener} */
    const listener = (user) => isolated(() => (typeof observer === 'function' ? observer(user) : observer.next?.(user)));
    let isStopped = false;
    this.#queue.then(() => {
      if (isStopped) return;
      this.#listeners.add(listener);
      listener(this.currentUser);
    });
    return () => {
      isStopped = true;
      this.#listeners.delete(listener);
    };
  }

  signOut() {
    return this.#enqueue('signOut', async () => {
      this.#session.save(false);
      this.#clear();
    });
  }

  /** @param {{ type: import('./session.js').Scope }} persistence */
  setPersistence({ type }) {
    return this.#enqueue('setPersistence', async () => {
      this.#session.scope = type;
      this.#session.save(this.currentUser !== null);
    });
  }

  /** @param {string} caller */
  _signIn(caller) {
    return this.#enqueue(caller, async () => {
      const records = new Records(this.app, 'auth');
      const profile = await ensureProfile(records);
      this.#session.save(true);
      return { user: await this.#follow(records, profile), providerId: 'rhizome', operationType: 'signIn' };
    });
  }

  /** @param {{ displayName?: string | null, photoURL?: string | null }} changes */
  _updateProfile({ displayName, photoURL }) {
    return this.#enqueue('updateProfile', async () => {
      if (!this.currentUser) throw new FirebaseError('auth/user-signed-out', 'the user is signed out');
      const given = Object.entries({ displayName, photoURL }).filter(([, value]) => value !== undefined);
      const wrong = given.find(([, value]) => value !== null && typeof value !== 'string');
      if (wrong) throw new FirebaseError('auth/argument-error', `${wrong[0]} must be a string or null`);
      if (given.length === 0) return;
      const fields = Object.fromEntries(given);
      const records = new Records(this.app, 'auth');
      await records.write([{ op: 'update', path: await profilePath(records), fields }]);
      Object.assign(this.currentUser, fields);
    });
  }

  /**
   * Runs state changes in call order.
   *
   * @template T
   * @param {string} caller
   * @param {() => Promise<T>} action
   */
  #enqueue(caller, action) {
    const result = this.#queue.then(action);
    this.#queue = result.catch(() => {});
    return during(caller, () => result);
  }

  #restore() {
    this.#enqueue('getAuth', async () => {
      const records = this.#session.isSignedIn && new Records(this.app, 'auth');
      const profile = records && (await readProfile(records));
      if (profile) await this.#follow(records, profile);
      else this.#clear();
    }).catch((error) => console.error('Rhizome: cannot restore the signed-in user:', error));
  }

  /**
   * Other devices can edit the profile, and linking this device can replace it.
   *
   * @param {Records} records
   * @param {Profile} profile
   */
  async #follow(records, profile) {
    this.#unwatch();
    this.#unwatch = await records.watch(await profilePath(records), (fields) => this.#show(/** @type {Profile} */ (fields)));
    return this.#show(profile);
  }

  /** @param {Profile} profile */
  #show({ uid, displayName, photoURL }) {
    const user = this.currentUser?.uid === uid ? this.currentUser : new User(this, uid);
    this.#publish(Object.assign(user, { displayName, photoURL }));
    return user;
  }

  #clear() {
    this.#unwatch();
    this.#publish(null);
  }

  /** @param {User | null} user */
  #publish(user) {
    if (user === this.currentUser) return;
    this.currentUser = user;
    for (const listener of this.#listeners) listener(user);
  }
}

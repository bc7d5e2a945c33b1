// The sign-in state of one app. It selects what the app shows and is not access control.

import { during } from '../during.js';
import { FirebaseError } from '../firestore/error.js';
import { Records } from '../firestore/records.js';
import { isolated } from '../isolated.js';
import { opaque } from '../opaque.js';
import { creationTime, ensureProfile, profilePath, readProfile } from './profile.js';
import { Session } from './session.js';
import { User } from './user.js';

/** @typedef {import('./profile.js').Profile} Profile */
/** @typedef {(user: User | null) => void} Listener */

export class Auth {
  static {
    opaque(this);
  }

  /** @type {User | null} */
  currentUser = null;
  /** @type {string | null} */
  languageCode = null;
  tenantId = null;
  settings = { appVerificationDisabledForTesting: false };
  /** @type {import('./session.js').SignIn} */
  #signIn = {};
  /** @type {string | undefined} */
  #creationTime;
  /** @type {Set<Listener>} */
  #listeners = new Set();
  /** @type {Promise<unknown>} */
  #queue = Promise.resolve();
  #session;
  #unwatch = () => {};

  /**
   * @param {import('../firestore/app.js').FirebaseApp} app
   * @param {import('./session.js').Scope} [scope]
   */
  constructor(app, scope) {
    this.app = app;
    this.name = app.name;
    this.#session = new Session(app, () => this.#restore());
    // `LOCAL` is the default, which also finds a sign-in that was limited to this tab.
    if (scope && scope !== 'LOCAL') this.#session.scope = scope;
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

  /** @param {Listener | { next?: Listener }} observer */
  onIdTokenChanged(observer) {
    return this.onAuthStateChanged(observer);
  }

  useDeviceLanguage() {
    this.languageCode = globalThis.navigator?.language ?? null;
  }

  signOut() {
    return this.#enqueue('signOut', async () => {
      this.#session.save(undefined);
      this.#clear();
    });
  }

  /** @param {{ type: import('./session.js').Scope }} persistence */
  setPersistence({ type }) {
    return this.#enqueue('setPersistence', async () => {
      this.#session.scope = type;
      this.#session.save(this.currentUser ? this.#signIn : undefined);
    });
  }

  /**
   * @param {string} caller
   * @param {{ isAnonymous?: boolean, isLink?: boolean, providerId?: string }} method
   */
  _signIn(caller, { isAnonymous, isLink, providerId } = {}) {
    return this.#enqueue(caller, async () => {
      if (isLink) this.#requireUser();
      const records = new Records(this.app, 'auth');
      const { profile, isNewUser } = await ensureProfile(records);
      const providers = new Set(isLink ? this.#signIn.providerIds : []);
      if (providerId) providers.add(providerId);
      // Apps recognize a first sign-in by comparing the two times.
      const time = isNewUser ? await creationTime(records) : new Date().toUTCString();
      this.#signIn = { isAnonymous, providerIds: [...providers], time };
      this.#session.save(this.#signIn);
      const user = await this.#follow(records, profile);
      const operationType = isLink ? 'link' : 'signIn';
      return { user, providerId: 'rhizome', operationType, _isNewUser: isNewUser };
    });
  }

  _reload() {
    return this.#enqueue('reload', async () => {
      this.#requireUser();
      const records = new Records(this.app, 'auth');
      await records.catchUp();
      const profile = await readProfile(records);
      if (profile) this.#show(profile);
    });
  }

  #requireUser() {
    if (this.currentUser) return this.currentUser;
    throw new FirebaseError('auth/user-signed-out', 'the user is signed out');
  }

  /** @param {{ displayName?: string | null, photoURL?: string | null }} changes */
  _updateProfile({ displayName, photoURL }) {
    return this.#enqueue('updateProfile', async () => {
      const user = this.#requireUser();
      const given = Object.entries({ displayName, photoURL }).filter(([, value]) => value !== undefined);
      const wrong = given.find(([, value]) => value !== null && typeof value !== 'string');
      if (wrong) throw new FirebaseError('auth/argument-error', `${wrong[0]} must be a string or null`);
      if (given.length === 0) return;
      const fields = Object.fromEntries(given);
      const records = new Records(this.app, 'auth');
      await records.write([{ op: 'update', path: await profilePath(records), fields }]);
      for (const info of [user, ...user.providerData]) Object.assign(info, fields);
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
      const signIn = this.#session.load();
      this.#signIn = signIn ?? {};
      const records = signIn && new Records(this.app, 'auth');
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
    this.#creationTime = await creationTime(records);
    this.#unwatch = await records.watch(
      await profilePath(records),
      (fields) => this.#show(/** @type {Profile} */ (fields)),
      // Erasing the pod signs its user out in every tab.
      (error) => (error.code === 'unauthenticated' ? this.signOut() : console.error(error)),
    );
    return this.#show(profile);
  }

  /** @param {Profile} profile */
  #show({ uid, displayName, photoURL }) {
    const { isAnonymous = false, providerIds = [], time } = this.#signIn;
    const current = this.currentUser;
    // A guest who signs in keeps the uid. A new object notifies listeners, and makes React render.
    const isSame = current?.uid === uid && current.isAnonymous === isAnonymous;
    const user = isSame ? current : new User(this, uid);
    const info = { uid, displayName, photoURL, email: null, phoneNumber: null };
    const providerData = providerIds.map((providerId) => ({ ...info, providerId }));
    const metadata = { creationTime: this.#creationTime, lastSignInTime: time };
    this.#publish(Object.assign(user, info, { isAnonymous, providerData, metadata }));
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

// A subset of `firebase/auth`. The only user is the pod's owner, and no provider is contacted.

import { FirebaseError } from '../firestore/error.js';
import { defaultApp } from '../firestore/instance.js';
import { Auth } from './auth.js';

export * from './constants.js';
export * from './unsupported.js';

/** @import { AuthProvider, Dependencies } from './index.js' */
/** @import { User } from './user.js' */

/** @type {WeakMap<object, Auth>} */
const instances = new WeakMap();

/** @param {import('../firestore/app.js').FirebaseApp} app */
export const getAuth = (app = defaultApp('getAuth')) => initializeAuth(app);

/** @param {import('../firestore/app.js').FirebaseApp} app @param {Dependencies} [dependencies] */
export function initializeAuth(app, dependencies) {
  if (!app?.options) {
    throw new FirebaseError('auth/argument-error', 'initializeAuth(): app must be a FirebaseApp');
  }
  const [persistence] = [dependencies?.persistence].flat();
  const auth = instances.get(app) ?? new Auth(app, persistence?.type);
  instances.set(app, auth);
  return auth;
}

/**
 * @param {string} caller
 * @param {Auth} auth
 */
function checked(caller, auth) {
  // Not `instanceof`: a library may bundle its own copy of this module.
  if (typeof auth?._signIn === 'function') return auth;
  throw new FirebaseError('auth/argument-error', `${caller}(): auth must be the result of getAuth()`);
}

/** @param {string} caller @param {User} user */
function authOf(caller, user) {
  if (user?._auth) return user._auth;
  throw new FirebaseError('auth/argument-error', `${caller}(): user must be the signed-in user`);
}

/** @type {(caller: string) => (auth: Auth, provider: AuthProvider) => Promise<object>} */
const signIn = (caller) => (auth, provider) => {
  return checked(caller, auth)._signIn(caller, { providerId: provider?.providerId });
};

/** @type {(caller: string) => (user: User, provider: AuthProvider) => Promise<object>} */
const link = (caller) => async (user, provider) => {
  return authOf(caller, user)._signIn(caller, { providerId: provider?.providerId, isLink: true });
};

/** @param {Auth} auth */
export function signInAnonymously(auth) {
  return checked('signInAnonymously', auth)._signIn('signInAnonymously', { isAnonymous: true });
}

export const signInWithPopup = signIn('signInWithPopup');
export const signInWithRedirect = signIn('signInWithRedirect');
export const linkWithPopup = link('linkWithPopup');
export const linkWithRedirect = link('linkWithRedirect');

/** @param {{ _isNewUser: boolean, providerId: string }} credential */
export function getAdditionalUserInfo({ _isNewUser: isNewUser, providerId }) {
  return { isNewUser, providerId, profile: null };
}

/** @type {(auth: Auth, link: string) => boolean} */
export const isSignInWithEmailLink = (_auth, link) => {
  return /[?&]mode=signIn\b/.test(link) && /[?&]oobCode=/.test(link);
};

/** @param {User} user */
export const reload = async (user) => authOf('reload', user)._reload();

/** @param {Auth} auth */
export const useDeviceLanguage = (auth) => checked('useDeviceLanguage', auth).useDeviceLanguage();

/** The page never redirects, so there is no result to collect after a load. */
export const getRedirectResult = async () => null;

/** @param {Auth} auth */
export const signOut = (auth) => checked('signOut', auth).signOut();

/** @type {(auth: Auth, observer: Parameters<Auth['onAuthStateChanged']>[0]) => () => void} */
export const onAuthStateChanged = (auth, observer) => checked('onAuthStateChanged', auth).onAuthStateChanged(observer);
export const onIdTokenChanged = onAuthStateChanged;

/**
 * @param {User} user
 * @param {Parameters<Auth['_updateProfile']>[0]} changes
 */
export async function updateProfile(user, changes) {
  await authOf('updateProfile', user)._updateProfile(changes);
}

export const browserLocalPersistence = { type: 'LOCAL' };
export const indexedDBLocalPersistence = browserLocalPersistence;
export const browserCookiePersistence = browserLocalPersistence;
export const browserSessionPersistence = { type: 'SESSION' };
export const inMemoryPersistence = { type: 'NONE' };

/** @type {(auth: Auth, persistence: Parameters<Auth['setPersistence']>[0]) => Promise<void>} */
export const setPersistence = (auth, persistence) => checked('setPersistence', auth).setPersistence(persistence);

/** Accepted by `initializeAuth`. No pop-up is ever opened. */
export const browserPopupRedirectResolver = {};
export const cordovaPopupRedirectResolver = {};

/** Accepted by `initializeAuth`. Errors always have a message. */
export const debugErrorMap = {};
export const prodErrorMap = {};

export { connectFirestoreEmulator as connectAuthEmulator } from '../firestore/accepted.js';

/** Accepted so that existing sign-in buttons work. Its settings have no effect. */
export class OAuthProvider {
  /** @param {string} providerId */
  constructor(providerId) {
    this.providerId = providerId;
  }

  static credentialFromResult() {
    return null;
  }

  static credentialFromError() {
    return null;
  }

  credential() {
    return { providerId: this.providerId, signInMethod: this.providerId };
  }

  addScope() {
    return this;
  }

  setCustomParameters() {
    return this;
  }
}

/** @param {string} providerId */
const provider = (providerId) => class extends OAuthProvider {
  static PROVIDER_ID = providerId;

  constructor() {
    super(providerId);
  }

  static credential() {
    return new OAuthProvider(providerId).credential();
  }
};

export class SAMLAuthProvider extends OAuthProvider {}
export const GoogleAuthProvider = provider('google.com');
export const GithubAuthProvider = provider('github.com');
export const FacebookAuthProvider = provider('facebook.com');
export const TwitterAuthProvider = provider('twitter.com');
export const EmailAuthProvider = provider('password');
export const PhoneAuthProvider = provider('phone');

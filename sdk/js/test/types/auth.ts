// Sign-in code as apps wrote it for each release and for Firebase.

import { getAuth, onAuthStateChanged, signInAnonymously } from '@rhizome/sdk/auth';
import type { Auth, FullAuth, FullUser, User, UserCredential } from '@rhizome/sdk/auth';

// Variables that infer their type from the SDK accept the plain types.
export let user = getAuth().currentUser;
onAuthStateChanged(getAuth(), (next: User | null) => { user = next; });

export let auth = getAuth();
export const inject = (other: Auth) => (auth = other);

export let credential = await signInAnonymously(auth);
export const remember = (other: UserCredential) => (credential = other);

// Firebase declares these members as required.
export const created = (user: User) => user.metadata.creationTime;
export const refresh = (user: User): Promise<void> => user.reload();
export const localize = (auth: Auth) => auth.useDeviceLanguage();

// Test doubles omit them.
export const fake = (overrides: Partial<User>): User => ({
  uid: 'ana',
  displayName: null,
  photoURL: null,
  email: null,
  phoneNumber: null,
  providerId: 'test',
  emailVerified: false,
  isAnonymous: false,
  providerData: [],
  getIdToken: async () => '',
  ...overrides,
});

// On values from the SDK, they have exact types.
export const full: [FullAuth, FullUser | null] = [getAuth(), getAuth().currentUser];
getAuth().onIdTokenChanged((next) => next?.getIdTokenResult().then(({ claims }) => claims.admin));
getAuth().languageCode = 'de';
getAuth().settings.appVerificationDisabledForTesting = true;
export const { creationTime } = credential.user.metadata;
export const copy = { ...credential.user.metadata }.lastSignInTime;
// @ts-expect-error The field is misspelt.
export const misspelt = credential.user.metadata.creationTim;

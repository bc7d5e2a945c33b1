// Sign-in code as apps write it for Firebase.

import { getAuth, onAuthStateChanged, signInAnonymously } from '@rhizome/sdk/auth';
import type { Auth, User, UserCredential, UserMetadata } from '@rhizome/sdk/auth';

export let user = getAuth().currentUser;
onAuthStateChanged(getAuth(), (next: User | null) => { user = next; });

export const auth: Auth = getAuth();
export const credential: UserCredential = await signInAnonymously(auth);

// Every member is required, as in Firebase.
export const complete: [Required<Auth>, Required<User>] = [auth, credential.user];
export const details: { metadata: UserMetadata } = credential.user;
export const refresh = (user: User): Promise<void> => user.reload();
auth.onIdTokenChanged((next) => next?.getIdTokenResult().then(({ claims }) => claims.admin));
auth.useDeviceLanguage();
auth.languageCode = 'de';
auth.settings.appVerificationDisabledForTesting = true;

// A test double names the members that it has.
export const fake: Pick<User, 'uid' | 'getIdToken'> = { uid: 'ana', getIdToken: async () => '' };

// No member is `any`.
// @ts-expect-error The field is misspelt.
export const misspelt = (user: User) => user.metadata.creationTim;
// @ts-expect-error The token is a string.
export const token: number = credential.user.refreshToken;
// @ts-expect-error The language is a string.
auth.languageCode = 1;

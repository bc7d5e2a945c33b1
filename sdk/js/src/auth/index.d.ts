// The supported subset of `firebase/auth`. The only user is the pod's owner.

import type { FirebaseApp, FirebaseError } from '../firestore/app.js';

export interface UserInfo {
  /** The id of the identity that this app first signed in on. */
  readonly uid: string;
  readonly displayName: string | null;
  readonly photoURL: string | null;
  readonly email: string | null;
  readonly phoneNumber: string | null;
  readonly providerId: string;
}

export interface User extends UserInfo {
  readonly emailVerified: boolean;
  readonly isAnonymous: boolean;
  readonly providerData: UserInfo[];
  readonly metadata: UserMetadata;
  /** Always empty. */
  readonly refreshToken: string;
  readonly tenantId: string | null;
  reload(): Promise<void>;
  toJSON(): object;
  // These reject with `auth/operation-not-allowed`.
  getIdToken(forceRefresh?: boolean): Promise<string>;
  getIdTokenResult(forceRefresh?: boolean): Promise<IdTokenResult>;
  delete(): Promise<void>;
}

export interface UserMetadata {
  readonly creationTime?: string;
  /** On this device. */
  readonly lastSignInTime?: string;
}

export interface AdditionalUserInfo {
  readonly isNewUser: boolean;
  readonly providerId: string | null;
  readonly profile: Record<string, unknown> | null;
}

export interface IdTokenResult {
  token: string;
  expirationTime: string;
  claims: Record<string, unknown>;
}

export interface AuthCredential {
  readonly providerId: string;
  readonly signInMethod: string;
}

export interface ConfirmationResult {
  readonly verificationId: string;
  confirm(code: string): Promise<UserCredential>;
}

export interface Dependencies {
  /** Of several, the first is used. */
  persistence?: Persistence | Persistence[];
  popupRedirectResolver?: object;
  errorMap?: object;
}

export type AuthError = FirebaseError;

export interface UserCredential<Operation = 'signIn'> {
  user: User;
  providerId: string | null;
  operationType: Operation;
}

export interface Persistence {
  readonly type: 'LOCAL' | 'SESSION' | 'NONE';
}

export interface AuthProvider {
  readonly providerId: string;
}

export type Unsubscribe = () => void;
export type NextOrObserver<T> = ((value: T | null) => void) | { next(value: T | null): void };

export interface Auth {
  readonly app: FirebaseApp;
  readonly name: string;
  readonly currentUser: User | null;
  languageCode: string | null;
  tenantId: string | null;
  readonly settings: { appVerificationDisabledForTesting: boolean };
  authStateReady(): Promise<void>;
  onAuthStateChanged(observer: NextOrObserver<User>, error?: (error: Error) => void): Unsubscribe;
  onIdTokenChanged: Auth['onAuthStateChanged'];
  useDeviceLanguage(): void;
  setPersistence(persistence: Persistence): Promise<void>;
  signOut(): Promise<void>;
}

export function getAuth(app?: FirebaseApp): Auth;
export function initializeAuth(app: FirebaseApp, dependencies?: Dependencies): Auth;
export function onAuthStateChanged(
  auth: Auth,
  observer: NextOrObserver<User>,
  error?: (error: Error) => void,
): Unsubscribe;
export const onIdTokenChanged: typeof onAuthStateChanged;
export function signInAnonymously(auth: Auth): Promise<UserCredential>;
export function signInWithPopup(
  auth: Auth,
  provider: AuthProvider,
  resolver?: object,
): Promise<UserCredential>;
export const signInWithRedirect: typeof signInWithPopup;
export function linkWithPopup(
  user: User,
  provider: AuthProvider,
  resolver?: object,
): Promise<UserCredential<'link'>>;
export const linkWithRedirect: typeof linkWithPopup;
export function getRedirectResult(auth: Auth, resolver?: object): Promise<UserCredential | null>;
export function getAdditionalUserInfo(result: UserCredential<string>): AdditionalUserInfo | null;
export function isSignInWithEmailLink(auth: Auth, link: string): boolean;
export function reload(user: User): Promise<void>;
export function useDeviceLanguage(auth: Auth): void;
/** Neither locks nor erases the data. */
export function signOut(auth: Auth): Promise<void>;
export function updateProfile(user: User, changes: { displayName?: string | null; photoURL?: string | null }): Promise<void>;

export const browserLocalPersistence: Persistence;
export const indexedDBLocalPersistence: Persistence;
/** Sets no cookie: it is `browserLocalPersistence`. */
export const browserCookiePersistence: Persistence;
export const browserSessionPersistence: Persistence;
export const inMemoryPersistence: Persistence;
export function setPersistence(auth: Auth, persistence: Persistence): Promise<void>;

// These reject with `auth/operation-not-allowed`.
export function createUserWithEmailAndPassword(auth: Auth, email: string, password: string): Promise<UserCredential>;
export function signInWithEmailAndPassword(auth: Auth, email: string, password: string): Promise<UserCredential>;
export function sendPasswordResetEmail(auth: Auth, email: string): Promise<void>;
export function signInWithCustomToken(auth: Auth, token: string): Promise<UserCredential>;
export function getIdToken(user: User, forceRefresh?: boolean): Promise<string>;
export function applyActionCode(auth: Auth, code: string): Promise<void>;
export function confirmPasswordReset(auth: Auth, code: string, password: string): Promise<void>;
export function deleteUser(user: User): Promise<void>;
export function fetchSignInMethodsForEmail(auth: Auth, email: string): Promise<string[]>;
export function getIdTokenResult(user: User, forceRefresh?: boolean): Promise<IdTokenResult>;
export function linkWithCredential(user: User, credential: AuthCredential): Promise<UserCredential>;
export function reauthenticateWithCredential(
  user: User,
  credential: AuthCredential,
): Promise<UserCredential>;
export function reauthenticateWithPopup(
  user: User,
  provider: AuthProvider,
): Promise<UserCredential>;
export function sendEmailVerification(user: User, settings?: object | null): Promise<void>;
export function sendSignInLinkToEmail(auth: Auth, email: string, settings: object): Promise<void>;
export function signInWithCredential(
  auth: Auth,
  credential: AuthCredential,
): Promise<UserCredential>;
export function signInWithEmailLink(
  auth: Auth,
  email: string,
  link?: string,
): Promise<UserCredential>;
export function signInWithPhoneNumber(
  auth: Auth,
  phoneNumber: string,
  verifier?: RecaptchaVerifier,
): Promise<ConfirmationResult>;
export function unlink(user: User, providerId: string): Promise<User>;
export function updateEmail(user: User, email: string): Promise<void>;
export function updatePassword(user: User, password: string): Promise<void>;
export function verifyBeforeUpdateEmail(
  user: User,
  email: string,
  settings?: object | null,
): Promise<void>;
export function verifyPasswordResetCode(auth: Auth, code: string): Promise<string>;
export function checkActionCode(auth: Auth, code: string): Promise<{ operation: string; data: { email?: string | null } }>;
export function initializeRecaptchaConfig(auth: Auth): Promise<void>;
export function linkWithPhoneNumber(user: User, phoneNumber: string, verifier?: RecaptchaVerifier): Promise<ConfirmationResult>;
export const reauthenticateWithPhoneNumber: typeof linkWithPhoneNumber;
export function reauthenticateWithRedirect(user: User, provider: AuthProvider, resolver?: object): Promise<never>;
export function revokeAccessToken(auth: Auth, token: string): Promise<void>;
export function updateCurrentUser(auth: Auth, user: User | null): Promise<void>;
export function updatePhoneNumber(user: User, credential: AuthCredential): Promise<void>;
export function validatePassword(auth: Auth, password: string): Promise<{ isValid: boolean }>;
export function multiFactor(user: User): {
  readonly enrolledFactors: { uid: string; factorId: string; displayName?: string | null }[];
  getSession(): Promise<object>;
  enroll(assertion: object, displayName?: string | null): Promise<void>;
  unenroll(factor: object | string): Promise<void>;
};
export class RecaptchaVerifier {
  constructor(auth: Auth, container: unknown, parameters?: object);
  readonly type: string;
  render(): Promise<number>;
  verify(): Promise<string>;
  clear(): void;
}

// These throw `auth/operation-not-allowed`.
export function getMultiFactorResolver(auth: Auth, error: unknown): {
  readonly hints: { uid: string; factorId: string; displayName?: string | null }[];
  readonly session: object;
  resolveSignIn(assertion: object): Promise<UserCredential>;
};
export function parseActionCodeURL(link: string): ActionCodeURL | null;
export class ActionCodeURL {
  static parseLink(link: string): ActionCodeURL | null;
  readonly code: string;
  readonly operation: string;
  readonly continueUrl: string | null;
}
export class PhoneMultiFactorGenerator {
  static FACTOR_ID: 'phone';
  static assertion(credential: AuthCredential): object;
}
export class TotpMultiFactorGenerator {
  static FACTOR_ID: 'totp';
  static assertionForEnrollment(secret: TotpSecret, code: string): object;
  static assertionForSignIn(enrollmentId: string, code: string): object;
  static generateSecret(session: object): Promise<TotpSecret>;
}
export class TotpSecret {
  readonly secretKey: string;
  generateQrCodeUrl(accountName?: string, issuer?: string): string;
}
export const AuthCredential: { new (): AuthCredential; fromJSON(json: object | string): AuthCredential | null };
export class EmailAuthCredential extends AuthCredential {}
export class OAuthCredential extends AuthCredential {
  accessToken?: string;
  idToken?: string;
}
export class PhoneAuthCredential extends AuthCredential {}

/** Never calls the callback. The first call logs a warning. */
export function beforeAuthStateChanged(auth: Auth, callback: (user: User | null) => unknown, onAbort?: () => void): Unsubscribe;

export const ActionCodeOperation: Readonly<Record<string, string>>;
export const AuthErrorCodes: Readonly<Record<string, string>>;
export const FactorId: { readonly PHONE: 'phone'; readonly TOTP: 'totp' };
export const OperationType: { readonly LINK: 'link'; readonly REAUTHENTICATE: 'reauthenticate'; readonly SIGN_IN: 'signIn' };
export const ProviderId: Readonly<Record<'FACEBOOK' | 'GITHUB' | 'GOOGLE' | 'PASSWORD' | 'PHONE' | 'TWITTER', string>>;
export const SignInMethod: Readonly<Record<Exclude<keyof typeof ProviderId, 'PASSWORD'> | 'EMAIL_LINK' | 'EMAIL_PASSWORD', string>>;

// These are accepted and have no effect.
export const cordovaPopupRedirectResolver: object;
export const debugErrorMap: object;
export const prodErrorMap: object;
export const browserPopupRedirectResolver: object;
export function connectAuthEmulator(auth: Auth, url: string, options?: object): void;
export class OAuthProvider implements AuthProvider {
  constructor(providerId: string);
  static credentialFromResult(result: UserCredential<string>): { accessToken?: string } | null;
  static credentialFromError(error: unknown): { accessToken?: string } | null;
  readonly providerId: string;
  credential(options: object): AuthCredential;
  addScope(scope: string): this;
  setCustomParameters(parameters: Record<string, string>): this;
}
declare class NamedProvider extends OAuthProvider {
  constructor();
  static readonly PROVIDER_ID: string;
  static credential(first?: string | null, second?: string | null): AuthCredential;
}
export class SAMLAuthProvider extends OAuthProvider {}
export class GoogleAuthProvider extends NamedProvider {}
export class GithubAuthProvider extends NamedProvider {}
export class FacebookAuthProvider extends NamedProvider {}
export class TwitterAuthProvider extends NamedProvider {}
export class EmailAuthProvider extends NamedProvider {}
export class PhoneAuthProvider extends NamedProvider {}

// Keeps the declarations without `export` private.
export {};

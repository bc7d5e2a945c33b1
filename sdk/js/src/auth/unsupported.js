// The calls that need Firebase's servers. They reject rather than pretend to verify anything.

import { ignore, needsServer, warnOnce } from '../hosted/service.js';

/** @param {string} name */
const failure = (name) => needsServer('auth/operation-not-allowed', name, 'an authentication server');

/** @type {(name: string) => () => Promise<never>} */
const unsupported = (name) => () => Promise.reject(failure(name));

/** @type {(name: string) => () => never} For calls that return no promise. */
const throwing = (name) => () => {
  throw failure(name);
};

export const applyActionCode = unsupported('applyActionCode');
export const checkActionCode = unsupported('checkActionCode');
export const confirmPasswordReset = unsupported('confirmPasswordReset');
export const createUserWithEmailAndPassword = unsupported('createUserWithEmailAndPassword');
export const deleteUser = unsupported('deleteUser');
export const fetchSignInMethodsForEmail = unsupported('fetchSignInMethodsForEmail');
export const getIdToken = unsupported('getIdToken');
export const getIdTokenResult = unsupported('getIdTokenResult');
export const initializeRecaptchaConfig = unsupported('initializeRecaptchaConfig');
export const linkWithCredential = unsupported('linkWithCredential');
export const linkWithPhoneNumber = unsupported('linkWithPhoneNumber');
export const reauthenticateWithCredential = unsupported('reauthenticateWithCredential');
export const reauthenticateWithPhoneNumber = unsupported('reauthenticateWithPhoneNumber');
export const reauthenticateWithPopup = unsupported('reauthenticateWithPopup');
export const reauthenticateWithRedirect = unsupported('reauthenticateWithRedirect');
export const revokeAccessToken = unsupported('revokeAccessToken');
export const sendEmailVerification = unsupported('sendEmailVerification');
export const sendPasswordResetEmail = unsupported('sendPasswordResetEmail');
export const sendSignInLinkToEmail = unsupported('sendSignInLinkToEmail');
export const signInWithCredential = unsupported('signInWithCredential');
export const signInWithCustomToken = unsupported('signInWithCustomToken');
export const signInWithEmailAndPassword = unsupported('signInWithEmailAndPassword');
export const signInWithEmailLink = unsupported('signInWithEmailLink');
export const signInWithPhoneNumber = unsupported('signInWithPhoneNumber');
export const unlink = unsupported('unlink');
export const updateCurrentUser = unsupported('updateCurrentUser');
export const updateEmail = unsupported('updateEmail');
export const updatePassword = unsupported('updatePassword');
export const updatePhoneNumber = unsupported('updatePhoneNumber');
export const validatePassword = unsupported('validatePassword');
export const verifyBeforeUpdateEmail = unsupported('verifyBeforeUpdateEmail');
export const verifyPasswordResetCode = unsupported('verifyPasswordResetCode');

export const getMultiFactorResolver = throwing('getMultiFactorResolver');
export const parseActionCodeURL = throwing('parseActionCodeURL');

/** Apps use it to pass ID tokens to their server, and there are none. */
export function beforeAuthStateChanged() {
  warnOnce(failure('beforeAuthStateChanged'));
  return ignore;
}

export const multiFactor = () => ({
  enrolledFactors: [],
  getSession: unsupported('MultiFactorUser.getSession'),
  enroll: unsupported('MultiFactorUser.enroll'),
  unenroll: unsupported('MultiFactorUser.unenroll'),
});

export class ActionCodeURL {
  static parseLink = throwing('ActionCodeURL.parseLink');
}

export class PhoneMultiFactorGenerator {
  static FACTOR_ID = 'phone';
  static assertion = throwing('PhoneMultiFactorGenerator.assertion');
}

export class TotpMultiFactorGenerator {
  static FACTOR_ID = 'totp';
  static assertionForEnrollment = throwing('TotpMultiFactorGenerator.assertionForEnrollment');
  static assertionForSignIn = throwing('TotpMultiFactorGenerator.assertionForSignIn');
  static generateSecret = unsupported('TotpMultiFactorGenerator.generateSecret');
}

// No call returns an instance of these.
export class TotpSecret {}
export class AuthCredential {
  static fromJSON = throwing('AuthCredential.fromJSON');
}
export class EmailAuthCredential extends AuthCredential {}
export class OAuthCredential extends AuthCredential {}
export class PhoneAuthCredential extends AuthCredential {}

export class RecaptchaVerifier {
  type = 'recaptcha';
  render = unsupported('RecaptchaVerifier.render');
  verify = unsupported('RecaptchaVerifier.verify');
  clear = ignore;
}

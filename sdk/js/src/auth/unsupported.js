// The calls that need Firebase's servers. They reject rather than pretend to verify anything.

import { ignore, needsServer } from '../hosted/service.js';

/** @type {(name: string) => () => Promise<never>} */
const unsupported = (name) => async () => {
  throw needsServer('auth/operation-not-allowed', name, 'an authentication server');
};

export const applyActionCode = unsupported('applyActionCode');
export const confirmPasswordReset = unsupported('confirmPasswordReset');
export const createUserWithEmailAndPassword = unsupported('createUserWithEmailAndPassword');
export const deleteUser = unsupported('deleteUser');
export const fetchSignInMethodsForEmail = unsupported('fetchSignInMethodsForEmail');
export const getIdToken = unsupported('getIdToken');
export const getIdTokenResult = unsupported('getIdTokenResult');
export const linkWithCredential = unsupported('linkWithCredential');
export const reauthenticateWithCredential = unsupported('reauthenticateWithCredential');
export const reauthenticateWithPopup = unsupported('reauthenticateWithPopup');
export const sendEmailVerification = unsupported('sendEmailVerification');
export const sendPasswordResetEmail = unsupported('sendPasswordResetEmail');
export const sendSignInLinkToEmail = unsupported('sendSignInLinkToEmail');
export const signInWithCredential = unsupported('signInWithCredential');
export const signInWithCustomToken = unsupported('signInWithCustomToken');
export const signInWithEmailAndPassword = unsupported('signInWithEmailAndPassword');
export const signInWithEmailLink = unsupported('signInWithEmailLink');
export const signInWithPhoneNumber = unsupported('signInWithPhoneNumber');
export const unlink = unsupported('unlink');
export const updateEmail = unsupported('updateEmail');
export const updatePassword = unsupported('updatePassword');
export const verifyBeforeUpdateEmail = unsupported('verifyBeforeUpdateEmail');
export const verifyPasswordResetCode = unsupported('verifyPasswordResetCode');

export class RecaptchaVerifier {
  type = 'recaptcha';
  render = unsupported('RecaptchaVerifier.render');
  verify = unsupported('RecaptchaVerifier.verify');
  clear = ignore;
}

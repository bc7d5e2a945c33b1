// The enumerations of `firebase/auth`.

import { enumeration, toKebabCase } from '../hosted/service.js';

const PROVIDERS = {
  FACEBOOK: 'facebook.com',
  GITHUB: 'github.com',
  GOOGLE: 'google.com',
  PHONE: 'phone',
  TWITTER: 'twitter.com',
};

export const ProviderId = { ...PROVIDERS, PASSWORD: 'password' };
export const SignInMethod = { ...PROVIDERS, EMAIL_LINK: 'emailLink', EMAIL_PASSWORD: 'password' };
export const FactorId = { PHONE: 'phone', TOTP: 'totp' };
export const OperationType = { LINK: 'link', REAUTHENTICATE: 'reauthenticate', SIGN_IN: 'signIn' };
export const ActionCodeOperation = /* @__PURE__ */ enumeration(`EMAIL_SIGNIN PASSWORD_RESET
  RECOVER_EMAIL REVERT_SECOND_FACTOR_ADDITION VERIFY_AND_CHANGE_EMAIL VERIFY_EMAIL`);

/** The error codes that follow from their names. */
const REGULAR = `
  ARGUMENT_ERROR APP_NOT_AUTHORIZED APP_NOT_INSTALLED CAPTCHA_CHECK_FAILED CODE_EXPIRED
  CORDOVA_NOT_READY CORS_UNSUPPORTED CREDENTIAL_ALREADY_IN_USE DYNAMIC_LINK_NOT_ACTIVATED
  EMAIL_CHANGE_NEEDS_VERIFICATION EMULATOR_CONFIG_FAILED INTERNAL_ERROR INVALID_API_KEY
  INVALID_APP_CREDENTIAL INVALID_APP_ID INVALID_AUTH_EVENT INVALID_CERT_HASH INVALID_CONTINUE_URI
  INVALID_CORDOVA_CONFIGURATION INVALID_CUSTOM_TOKEN INVALID_DYNAMIC_LINK_DOMAIN INVALID_EMAIL
  INVALID_EMULATOR_SCHEME INVALID_MESSAGE_PAYLOAD INVALID_OAUTH_CLIENT_ID INVALID_OAUTH_PROVIDER
  INVALID_PHONE_NUMBER INVALID_PROVIDER_ID INVALID_RECIPIENT_EMAIL INVALID_SENDER
  INVALID_TENANT_ID MISSING_APP_CREDENTIAL MISSING_CONTINUE_URI MISSING_IFRAME_START
  MISSING_IOS_BUNDLE_ID MISSING_OR_INVALID_NONCE MISSING_PHONE_NUMBER MISSING_PASSWORD
  NETWORK_REQUEST_FAILED NULL_USER NO_AUTH_EVENT NO_SUCH_PROVIDER OPERATION_NOT_ALLOWED
  POPUP_BLOCKED POPUP_CLOSED_BY_USER PROVIDER_ALREADY_LINKED QUOTA_EXCEEDED
  REDIRECT_CANCELLED_BY_USER REDIRECT_OPERATION_PENDING REJECTED_CREDENTIAL TENANT_ID_MISMATCH
  TIMEOUT UNSUPPORTED_FIRST_FACTOR UNSUPPORTED_TENANT_OPERATION UNVERIFIED_EMAIL USER_CANCELLED
  USER_DISABLED USER_MISMATCH USER_SIGNED_OUT WEAK_PASSWORD WEB_STORAGE_UNSUPPORTED
  ALREADY_INITIALIZED RECAPTCHA_NOT_ENABLED MISSING_RECAPTCHA_TOKEN INVALID_RECAPTCHA_TOKEN
  INVALID_RECAPTCHA_ACTION MISSING_CLIENT_TYPE MISSING_RECAPTCHA_VERSION INVALID_RECAPTCHA_VERSION
  INVALID_REQ_TYPE INVALID_HOSTING_LINK_DOMAIN`;

// A function, so that bundlers drop the table from apps that do not use it.
const errorCodes = () => ({
  ...enumeration(REGULAR, (name) => `auth/${toKebabCase(name)}`),
  ADMIN_ONLY_OPERATION: 'auth/admin-restricted-operation',
  CREDENTIAL_MISMATCH: 'auth/custom-token-mismatch',
  CREDENTIAL_TOO_OLD_LOGIN_AGAIN: 'auth/requires-recent-login',
  DEPENDENT_SDK_INIT_BEFORE_AUTH: 'auth/dependent-sdk-initialized-before-auth',
  EMAIL_EXISTS: 'auth/email-already-in-use',
  EXPIRED_OOB_CODE: 'auth/expired-action-code',
  EXPIRED_POPUP_REQUEST: 'auth/cancelled-popup-request',
  INVALID_AUTH: 'auth/invalid-user-token',
  INVALID_CODE: 'auth/invalid-verification-code',
  INVALID_IDP_RESPONSE: 'auth/invalid-credential',
  INVALID_LOGIN_CREDENTIALS: 'auth/invalid-credential',
  INVALID_MFA_SESSION: 'auth/invalid-multi-factor-session',
  INVALID_OOB_CODE: 'auth/invalid-action-code',
  INVALID_ORIGIN: 'auth/unauthorized-domain',
  INVALID_PASSWORD: 'auth/wrong-password',
  INVALID_PERSISTENCE: 'auth/invalid-persistence-type',
  INVALID_SESSION_INFO: 'auth/invalid-verification-id',
  MFA_INFO_NOT_FOUND: 'auth/multi-factor-info-not-found',
  MFA_REQUIRED: 'auth/multi-factor-auth-required',
  MISSING_ANDROID_PACKAGE_NAME: 'auth/missing-android-pkg-name',
  MISSING_AUTH_DOMAIN: 'auth/auth-domain-config-required',
  MISSING_CODE: 'auth/missing-verification-code',
  MISSING_MFA_INFO: 'auth/missing-multi-factor-info',
  MISSING_MFA_SESSION: 'auth/missing-multi-factor-session',
  MISSING_SESSION_INFO: 'auth/missing-verification-id',
  MODULE_DESTROYED: 'auth/app-deleted',
  NEED_CONFIRMATION: 'auth/account-exists-with-different-credential',
  OPERATION_NOT_SUPPORTED: 'auth/operation-not-supported-in-this-environment',
  SECOND_FACTOR_ALREADY_ENROLLED: 'auth/second-factor-already-in-use',
  SECOND_FACTOR_LIMIT_EXCEEDED: 'auth/maximum-second-factor-count-exceeded',
  TOKEN_EXPIRED: 'auth/user-token-expired',
  TOO_MANY_ATTEMPTS_TRY_LATER: 'auth/too-many-requests',
  UNAUTHORIZED_DOMAIN: 'auth/unauthorized-continue-uri',
  UNSUPPORTED_PERSISTENCE: 'auth/unsupported-persistence-type',
  USER_DELETED: 'auth/user-not-found',
});

export const AuthErrorCodes = /* @__PURE__ */ errorCodes();

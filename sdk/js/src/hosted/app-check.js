// `firebase/app-check`. A pod needs no attestation, so there are no tokens.

import { failures, handleGetter } from './service.js';

export { ignore as setTokenAutoRefreshEnabled } from './service.js';

const { rejecting, subscribing } = failures('app-check', 'an attestation server');

export class CustomProvider {}
export class ReCaptchaEnterpriseProvider {}
export class ReCaptchaV3Provider {}

export const initializeAppCheck = handleGetter('initializeAppCheck');
export const getToken = rejecting('getToken');
export const getLimitedUseToken = rejecting('getLimitedUseToken');
export const onTokenChanged = subscribing('onTokenChanged');

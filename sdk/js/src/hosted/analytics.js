// `firebase/analytics`. Nothing is collected or sent.

import { handleGetter, needsServer, warnOnce } from './service.js';

export {
  ignore as setAnalyticsCollectionEnabled,
  ignore as setConsent,
  ignore as setCurrentScreen,
  ignore as setDefaultEventParameters,
  ignore as setUserId,
  ignore as setUserProperties,
  ignore as settings,
  isSupported,
} from './service.js';

/** @param {string} caller */
const failure = (caller) => needsServer('analytics/unimplemented', caller, 'an analytics server');

export const getAnalytics = handleGetter('getAnalytics');
export const initializeAnalytics = getAnalytics;
export const logEvent = () => warnOnce(failure('logEvent'));

export async function getGoogleAnalyticsClientId() {
  throw failure('getGoogleAnalyticsClientId');
}

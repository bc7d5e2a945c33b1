// `firebase/messaging` and `firebase/messaging/sw`. There are no tokens, so no message arrives.

import { handleGetter, ignore, needsServer, warnOnce } from './service.js';

export { isSupported } from './service.js';

/** @param {string} caller */
const failure = (caller) => needsServer('messaging/unimplemented', caller, 'a push server');

/** @param {string} caller */
const subscribe = (caller) => () => {
  warnOnce(failure(caller));
  return ignore;
};

export const getMessaging = handleGetter('getMessaging');
export const getToken = () => Promise.reject(failure('getToken'));
export const deleteToken = () => Promise.reject(failure('deleteToken'));
export const onMessage = subscribe('onMessage');
export const onBackgroundMessage = subscribe('onBackgroundMessage');

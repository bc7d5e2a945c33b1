// `firebase/messaging` and `firebase/messaging/sw`. There are no tokens, so no message arrives.

import { failures, handleGetter } from './service.js';

export {
  ignore as experimentalSetDeliveryMetricsExportedToBigQueryEnabled,
  isSupported,
} from './service.js';

const { rejecting, subscribing } = failures('messaging', 'a push server');

export const getMessaging = handleGetter('getMessaging');
export const getToken = rejecting('getToken');
export const deleteToken = rejecting('deleteToken');
export const register = rejecting('register');
export const unregister = rejecting('unregister');
export const onMessage = subscribing('onMessage');
export const onBackgroundMessage = subscribing('onBackgroundMessage');
export const onRegistered = subscribing('onRegistered');
export const onUnregistered = subscribing('onUnregistered');

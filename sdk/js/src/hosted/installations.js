// `firebase/installations`. No server registers this installation.

import { failures, handleGetter } from './service.js';

const { rejecting, subscribing } = failures('installations', 'an installations server');

export const getInstallations = handleGetter('getInstallations');
export const getId = rejecting('getId');
export const getToken = rejecting('getToken');
export const deleteInstallations = rejecting('deleteInstallations');
export const onIdChange = subscribing('onIdChange');

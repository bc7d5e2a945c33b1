// `firebase/functions`. Apps create callables at start-up, so only calling one fails.

import { defaultApp } from '../firestore/instance.js';
import { needsServer } from './service.js';

export { FirebaseError as FunctionsError } from '../firestore/error.js';
export { ignore as connectFunctionsEmulator } from './service.js';

const DEFAULT_REGION = 'us-central1';

/** @type {typeof import('./functions.js').getFunctions} */
export const getFunctions = (app = defaultApp('getFunctions'), location = DEFAULT_REGION) => {
  const customDomain = location.includes('://') ? location : null;
  return { app, region: customDomain ? DEFAULT_REGION : location, customDomain };
};

/** @type {(caller: string) => typeof import('./functions.js').httpsCallable} */
const callable = (caller) => (_functions, name) => {
  const call = async () => {
    throw needsServer('functions/unimplemented', caller, `a server that runs '${name}'`);
  };
  return Object.assign(call, { stream: call });
};

export const httpsCallable = callable('httpsCallable');
export const httpsCallableFromURL = callable('httpsCallableFromURL');

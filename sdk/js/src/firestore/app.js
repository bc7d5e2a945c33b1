// What `firebase/app` gives an app that only wants documents. Objects of the real module do as well.

import { endAll } from './deletion.js';
import { FirebaseError } from './error.js';

export { FirebaseError };

/** The version of Firebase whose API this package follows. Libraries compare it. */
export const SDK_VERSION = '12.19.0';

const DEFAULT_NAME = '[DEFAULT]';
const apps = new Map();

const failure = (code, message) => new FirebaseError(`app/${code}`, message);

/** An app: its `projectId` says whose documents it has. */
export function initializeApp(options, given = {}) {
  const { name = DEFAULT_NAME } = typeof given === 'string' ? { name: given } : given;
  const known = apps.get(name);
  if (known && JSON.stringify(known.options) !== JSON.stringify(options)) {
    throw failure('duplicate-app', `initializeApp(): app '${name}' already exists with other options`);
  }
  const app = known ?? { name, options: { ...options }, automaticDataCollectionEnabled: false };
  apps.set(name, app);
  return app;
}

/** Server apps by their options, each with the number of requests that use it. */
const serverApps = new Map();

/** An app for one request on a server. It is not listed, and has the server's own documents. */
export function initializeServerApp(source, settings) {
  const isSettings = source && ['authIdToken', 'appCheckToken', 'releaseOnDeref'].some((key) => key in source);
  const { options = source } = source && !isSettings ? source : getApp();
  // Every request would get the same documents, whoever the token names.
  if ((isSettings ? source : settings)?.authIdToken) {
    throw failure('unimplemented', 'initializeServerApp(): `authIdToken` needs an authentication server, which Rhizome does not provide');
  }
  const name = `[SERVER] ${JSON.stringify(options)}`;
  const known = serverApps.get(name) ?? { users: 0, app: { name, options: { ...options }, automaticDataCollectionEnabled: false, settings: {} } };
  known.users += 1;
  serverApps.set(name, known);
  return known.app;
}

export function getApp(name = DEFAULT_NAME) {
  const app = apps.get(name);
  if (app) return app;
  throw failure('no-app', `getApp(): app '${name}' does not exist; create it with initializeApp()`);
}

export const getApps = () => [...apps.values()];

/** Its instances are terminated when this resolves. */
export async function deleteApp(app) {
  const shared = serverApps.get(app.name);
  if (shared && (shared.users -= 1) > 0) return;
  serverApps.delete(app.name);
  apps.delete(app.name);
  await endAll(app);
}

/** What is told to nobody here: which libraries there are, and what they log. */
export { setLogLevel, setLogLevel as onLog, setLogLevel as registerVersion } from './accepted.js';

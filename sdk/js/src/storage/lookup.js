// Finds the file that a short download URL names, among this program's open apps.

import { endWithApp } from '../firestore/deletion.js';
import { instanceOf, openApps } from '../firestore/instance.js';
import { isNode } from '../platform.js';
import { storageError } from './error.js';
import { Files } from './files.js';
import { Reference } from './reference.js';
import { PRIVATE } from './url.js';

/** @import { FirebaseApp } from '../firestore/app.js' */
/** @import { FileAddress } from './url.js' */

/**
 * Apps that use `storage`, possibly without Firestore.
 * @type {Set<FirebaseApp>}
 */
const storageApps = new Set();

const SOURCES = Symbol.for('@rhizome/sdk/storage sources');

/**
 * One entry per copy of this module: servers and test runners evaluate modules repeatedly.
 * @type {(typeof candidates)[]}
 */
const sources = (Object(globalThis)[SOURCES] ??= []);
sources.push(candidates);

/** @param {FirebaseApp} app */
export function addApp(app) {
  if (!storageApps.has(app)) endWithApp(app, () => storageApps.delete(app));
  storageApps.add(app);
}

/**
 * @param {FileAddress} address
 * @returns {{ pod: string | undefined, files: Files }[]}
 */
function candidates({ project, space, bucket, path }) {
  const isPrivate = space === PRIVATE;
  return [...new Set([...openApps(), ...(isPrivate ? storageApps : [])])]
    .filter((app) => (app.options?.projectId ?? 'default') === project)
    .map(instanceOf)
    .filter((db) => isPrivate === (db._settings.space === undefined))
    .map(({ app, _storage: pod }) => {
      return { pod, files: new Files(new Reference({ app, bucket }, path)) };
    });
}

/** @type {import('./response.js').Read} */
export async function readFile(address, token) {
  const found = sources.flatMap((source) => source(address));
  // A private URL names no identity, and two users' pods can hold different files at one path.
  const isAmbiguous = address.space === PRIVATE && new Set(found.map(({ pod }) => pod)).size > 1;
  // A server may fetch URLs that its visitors supply, and a path is easy to guess.
  const needsToken = isNode || isAmbiguous;
  const missing = storageError('object-not-found', `no open app has the file '${address.path}'`);
  const reads = found.map(async ({ files }) => {
    if ((await files.address()).space !== address.space) throw missing;
    if (needsToken && (await files.awaitMetadata()).generation !== token) throw missing;
    return files.read();
  });
  return Promise.any(reads).catch((/** @type {AggregateError} */ { errors }) => {
    throw errors.find(({ code }) => code !== missing.code) ?? missing;
  });
}

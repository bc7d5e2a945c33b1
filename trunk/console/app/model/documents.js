// Reads that several screens share.

/** @import { Api, Backend, Ref } from '../types.js' */
import { hasCode } from './error.js';

/** The app that owns notes and imports. */
export const OWN_APP = 'org.rhizome.pod';

/** Holds the versions of synced files, which are not collections to the user. */
export const FILES_APP = 'org.rhizome.files';

/** The pod's own records, which it neither counts nor searches. */
const INTERNAL = /^(imports|quarantine)(\/|$)/;

/** @param {Ref} ref */
export const isUserData = ({ app, path }) =>
  app !== FILES_APP && (app !== OWN_APP || !INTERNAL.test(path));

/** @param {string} app */
export const appName = (app) => (app === OWN_APP ? 'Personal' : app === FILES_APP ? 'Files' : app);

export const newId = () => crypto.randomUUID().replaceAll('-', '').slice(-20);

/** @type {(backend: Backend, ref: Ref) => Promise<Api['Document'] | null>} */
export async function findDocument(backend, ref) {
  try {
    return (await backend.call('data.get', ref)).document;
  } catch (error) {
    if (hasCode(error, 'not-found')) return null;
    throw error;
  }
}

/** @param {Backend} backend */
export async function listCollections(backend) {
  const own = await backend.call('data.ls', {});
  const apps = (own.apps ?? []).filter((app) => app !== FILES_APP);
  const others = await Promise.all(
    apps.map(async (app) => ({ app, ...(await backend.call('data.ls', { app })) })),
  );
  return [{ app: OWN_APP, ...own }, ...others]
    .flatMap(({ app, collections = [] }) => collections.map((collection) => ({ app, ...collection })))
    .filter(isUserData);
}

/** @param {Backend} backend */
export async function listConflicts(backend) {
  const { apps = [] } = await backend.call('data.ls', { limit: 1 });
  const found = [];
  for (const app of [OWN_APP, ...apps]) {
    const { documents } = await backend.call('conflict.list', { app });
    found.push(...documents.map((document) => ({ app, ...document })));
  }
  return found;
}

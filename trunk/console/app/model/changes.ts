// Entries of the pod's log.

import type { Api, Backend } from '../types.js';
import { OWN_APP, findDocument } from './documents.js';
import { hasCode } from './error.js';

const LATEST_ENTRIES = 20;

/** A document's path in a summary. */
export const PATH = /[^\s,`]+\/[^\s,`]+/g;

const PLAIN_WORDS: [RegExp, string][] = [
  [/^\w+ folders\/\w{32}\/derived\/.*/, 'update thumbnails and text'],
  [/^(\w+ \S+), \1(?!\S)/, '$1'],
  [/(^|, )set /g, '$1save '],
  [/(^|, )merge (?=\S+\/)/g, '$1change '],
  [/^voters changed to /, 'changes are now confirmed by '],
  [/^keys were rotated/, 'encryption keys were renewed'],
  [/^the cluster was reformed/, 'syncing continues without the lost devices'],
];

/** An entry's summary without the command line's technical terms. */
export const plainSummary = ({ summary }: Api['Entry']) =>
  PLAIN_WORDS.reduce((text, [term, plain]) => text.replace(term, plain), summary);

/** The first document that an entry's summary names. */
export function documentOf({ app, summary }: Api['Entry']) {
  const path = summary.match(PATH)?.[0];
  return app && path ? { app, path } : undefined;
}

/** The user's documents that the latest entries name, newest first. A batch names only two. */
export async function latestChanges(backend: Backend) {
  const changes: { path: string; key: string }[] = [];
  const onEvent = ({ app, summary, at_ms, id }: Api['Entry']) => {
    const paths = (app === OWN_APP && summary.match(PATH)) || [];
    changes.unshift(...paths.map((path) => ({ path, key: `${id} ${at_ms} ${path}` })));
  };
  await backend.call('log.tail', { limit: LATEST_ENTRIES }, { onEvent });
  return changes;
}

/** Reads a document of `latestChanges`, whose path may be cut short. */
export const findChanged = (backend: Backend, path: string) =>
  findDocument(backend, { app: OWN_APP, path }).catch((error) => {
    if (hasCode(error, 'invalid-argument')) return null;
    throw error;
  });

// Entries of the pod's log.

import type { Api } from '../types.js';

const PLAIN_WORDS: [RegExp, string][] = [
  [/^set /, 'save '],
  [/^voters changed to /, 'changes are now confirmed by '],
  [/^keys were rotated/, 'encryption keys were renewed'],
  [/^the cluster was reformed/, 'syncing continues without the lost devices'],
];

/** An entry's summary without the command line's technical terms. */
export const plainSummary = ({ summary }: Api['Entry']) =>
  PLAIN_WORDS.reduce((text, [term, plain]) => text.replace(term, plain), summary);

/** The first document that an entry's summary names. */
export function documentOf({ app, summary }: Api['Entry']) {
  const path = /[^\s,`]+\/[^\s,`]+/.exec(summary)?.[0];
  return app && path ? { app, path } : undefined;
}

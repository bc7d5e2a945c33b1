// What a backup, a recovery or a recovery test did with each space and folder.

/** @import { Api } from '../types.js' */
/** @import { Tone } from '../model/safety.js' */
import { adviceFor } from '../home/advice.ts';
import { capitalize } from '../model/format.js';
import { notice } from '../ui/blocks.js';
import { h } from '../ui/dom.js';

/** @type {Record<Api['HoldingReport']['state'], [Tone, string]>} */
const STATES = {
  included: ['good', 'is included'],
  available: ['good', 'can be restored'],
  synced: ['good', 'is restored'],
  syncing: ['plain', 'is still syncing'],
  'read-only': ['warn', 'is restored read-only'],
  excluded: ['plain', 'is not included'],
  incomplete: ['warn', 'is incomplete'],
  missing: ['warn', 'is missing'],
  damaged: ['bad', 'is damaged'],
};

/** @param {Api['HoldingReport'][]} holdings */
export const holdingNotices = (holdings = []) =>
  holdings.map(({ kind, name, state, detail, hint }) => {
    const [tone, outcome] = STATES[state];
    // A folder is listed only if it lacks something, so its detail is a warning.
    const isFolder = kind === 'folder';
    return notice(
      isFolder && tone === 'good' ? 'warn' : tone,
      `${capitalize(kind)} ${name} ${outcome}.`,
      hint && h('div', h('small', adviceFor(hint).text)),
      (detail || hint) &&
        h('details', { open: isFolder }, h('summary', 'Details'), h('small', capitalize(detail ?? ''), hint && ` · Try: ${hint}`)),
    );
  });

/**
 * Throws an error that names what a new backup lacks, if it lacks anything.
 * @param {{ left_out?: number, holdings?: Api['HoldingReport'][] }} backup
 */
export function requireComplete({ left_out: missing = 0, holdings = [] }) {
  const lacks = lacksOf(holdings);
  if (lacks.length === 0 && missing === 0) return;
  throw new Error(['The backup was saved, but it is incomplete.', ...lacks].join(' '));
}

/** @param {Api['HoldingReport'][]} holdings */
export const lacksOf = (holdings = []) =>
  holdings
    .filter(({ state }) => ['incomplete', 'missing', 'damaged'].includes(state))
    .map(({ kind, name, state, detail }) => `${capitalize(kind)} ${name} is ${state}${detail ? `: ${detail}` : ''}.`);

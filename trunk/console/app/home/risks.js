// The files that are lost, unsaved or have one copy.

/** @import { Context, Status } from '../types.js' */
import { abandonLost } from '../flows/abandon.js';
import { count } from '../model/format.js';
import { card, row } from '../ui/blocks.js';
import { button, linkButton } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { href } from '../ui/route.js';

const STATES = {
  lost: 'lost',
  unsaved: 'not saved',
  unavailable: 'unavailable',
  'directory-only': 'only in synced directories',
  'one-copy': 'with one copy',
};

/**
 * Leads from Home to the list of lost files.
 * @param {Status} status
 */
export function lostRow({ safety }) {
  const lost = (safety?.risks ?? []).filter(({ kind }) => kind === 'lost');
  const total = lost.reduce((sum, risk) => sum + risk.count, 0);
  const review = linkButton('Review lost files', href('status'), 'primary');
  const advice = 'Lost files can be copied back from a backup, or abandoned.';
  return total > 0 && row('bad', count(total, 'lost file'), advice, review);
}

/**
 * @param {Context} context
 * @param {Status} status
 */
export function risksCard(context, { safety }) {
  const rows = (safety?.risks ?? []).map(({ kind, holding, count: total, paths, hint }) => {
    const more = total > paths.length ? [`and ${total - paths.length} more`] : [];
    const lines = [...paths, ...more, ...(hint ? [`Try: ${hint}`] : [])];
    const title = `${holding}: ${count(total, 'file')} ${STATES[kind]}`;
    const abandon = kind === 'lost' && button('Abandon', () => abandonLost(context, holding, total));
    const detail = lines.map((line) => h('span.risk-line', line));
    return row(kind === 'lost' ? 'bad' : 'warn', title, detail, abandon);
  });
  return rows.length > 0 && card('Files at risk', rows);
}

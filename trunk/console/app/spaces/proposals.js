// Proposed changes to a space, and their review.

/** @import { Api, Context, Methods } from '../types.js' */
import { compare, diffView } from '../data/diff.js';
import { capitalize, count } from '../model/format.js';
import { fieldNames, fieldsOf, valueAt, valueText } from '../model/values.js';
import { badge, empty, notice, row, time } from '../ui/blocks.js';
import { button, field, form, select } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';

/** @typedef {Methods['proposal.show']['answer']} Proposal */

const PREFERENCES = [
  ['', 'Choose…'],
  ['current', 'Keep the current value'],
  ['proposed', 'Use the proposed value'],
];

/** @param {Context} context */
export function proposals(context) {
  /** @param {Proposal} proposal */
  const proposalRow = ({ id, app, title, author, paths, status, created_ms: created, decided_by: by }) =>
    row(
      'edit',
      title,
      [`${author} · ${count(paths.length, 'document')} · `, time(created)],
      status === 'open'
        ? button('Review', () => review(context, { app, id }), { label: `Review ${title}` })
        : badge(capitalize(by ? `${status} by ${by}` : status), status === 'accepted' ? 'good' : 'plain'),
    );
  const none = empty('edit', 'No proposals', 'Changes that members suggest appear here for review.');
  return live(
    context,
    () => context.backend.call('proposal.list', { all: true }),
    ({ proposals: all }) => h('div.card', all.length > 0 ? all.map(proposalRow).reverse() : none),
  );
}

/** @type {(context: Context, ref: { app: string, id: string }) => Promise<void>} */
async function review(context, ref) {
  const { backend, monitor } = context;
  const { title, author, changes = [] } = await backend.call('proposal.show', ref);
  const diffs = await Promise.all(changes.map((change) => changeView(context, change)));
  const boxes = changes.map(() => h('input', { type: 'checkbox', checked: true }));
  const preference = select(PREFERENCES);
  const modal = dialog(title, { shape: 'wide' });
  const close = () => monitor.refresh().then(modal.close);
  const accept = async () => {
    const only = changes.filter((_, index) => boxes[index].checked).map(({ path }) => path);
    if (only.length === 0) throw new Error('Select at least one document, or reject the proposal.');
    const prefer = /** @type {Api['Prefer'] | null} */ (preference.value || null);
    await backend.call('proposal.accept', { ...ref, only, prefer }).then(close);
  };
  const body = [
    h('p.muted', `Proposed by ${author}`),
    changes.map(({ path }, index) => h('div.stack', h('label.check', boxes[index], path), diffs[index])),
    changes.some(({ collisions }) => collisions?.length) && field('Where both changed', preference),
  ];
  const extra = button('Reject', () => backend.call('proposal.reject', ref).then(close));
  modal.show(form({ submit: 'Accept selected', extra }, body, accept));
}

/** @type {(context: Context, change: Api['ProposedChange']) => Promise<import('../ui/dom.js').Child>} */
async function changeView({ backend }, { base, proposed, current, collisions = [] }) {
  const [before, after] = [fieldsOf(base), fieldsOf(proposed)];
  const names = fieldNames(before, after).filter(
    (name) => JSON.stringify(before[name]) !== JSON.stringify(after[name]),
  );
  const diffs = await Promise.all(names.map((name) => compare(backend, before[name], after[name])));
  return [
    proposed === null && notice('warn', 'This deletes the document.'),
    names.map((name, index) => h('div', h('small', name), diffView(diffs[index]))),
    collisions.map((path) => {
      const now = path ? valueAt(current, path) : (current ?? undefined);
      const shown = h('p.diff', now === undefined ? 'Deleted' : valueText(now));
      return notice('warn', `${path ? `“${path}”` : 'The document'} has changed since. It is now:`, shown);
    }),
  ];
}

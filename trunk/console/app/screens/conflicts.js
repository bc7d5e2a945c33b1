// Conflicting edits side by side, and changes from removed devices.

/** @import { Api, Context } from '../types.js' */
import { compare, diffView } from '../data/diff.js';
import { openDocument } from '../data/drawer.js';
import { quarantine } from '../data/quarantine.js';
import { appName, listConflicts } from '../model/documents.js';
import { enterSpace, spaceConflicts } from '../model/spaces.js';
import { titleOf, valueAt } from '../model/values.js';
import { card, empty, notice, page, time } from '../ui/blocks.js';
import { button } from '../ui/controls.js';
import { toast } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { deferred, live } from '../ui/live.js';

/** @param {Context} context */
export function conflicts(context) {
  return page(
    'Conflicts',
    'When two devices change the same field, both versions are kept until you choose.',
    conflictList(context),
  );
}

/** @param {Context} context */
export function conflictList(context) {
  const none = h('div.card', empty('good', 'No conflicts', 'Edits from your devices have merged.'));
  const { backend } = context;
  const load = async () => ({
    own: await listConflicts(backend),
    spaces: context.space ? [] : await spaceConflicts(backend),
  });
  return [
    live(context, load, ({ own, spaces }) => {
      // The pod lists a bound document's conflicts both for the identity and for its space.
      const shared = new Set(spaces.flatMap((space) => space.conflicts ?? []).map(keyOf));
      const cards = [
        ...own.filter((one) => !shared.has(keyOf(one))).map((one) => conflictCard(context, one)),
        ...spaces.flatMap(
          ({ id, name, conflicts: found }) =>
            found?.map((one) => conflictCard(enterSpace(context, id), one, `Space ${name}`)) ??
            notice('warn', `Space ${name} is not available on this device, so its conflicts are not listed.`),
        ),
      ];
      return cards.length > 0 ? cards : none;
    }),
    quarantine(context),
  ];
}

/** @param {Api['Contested']} conflict */
const keyOf = ({ path, lost }) => `${path} ${lost[0]?.id}`;

/** @type {(context: Context, conflict: Api['Contested'] & { app: string }, place?: string) => Node} */
function conflictCard(context, { app, path, fields, lost }, place = appName(app)) {
  const { backend, monitor } = context;
  /** @param {string} [take] */
  const resolve = async (take) => {
    await backend.call('conflict.resolve', { app, path, take });
    await monitor.refresh();
    toast('Conflict resolved');
  };
  /** @param {Api['Lost']} other */
  const sides = async (other) => {
    const current = other.field ? valueAt(fields, other.field) : (fields ?? undefined);
    const parts = await compare(backend, current, other.value);
    /** @type {(value: unknown, omit: string) => Node} */
    const side = (value, omit) =>
      value === undefined
        ? h('p.diff.muted', 'Deleted')
        : diffView(parts.filter((part) => part.change !== omit));
    return h(
      'div.columns.versions',
      h(
        'div',
        h('small', 'Current version'),
        side(current, 'insert'),
        button(lost.length > 1 ? 'Keep all current values' : 'Keep current', () => resolve(), {
          kind: 'primary',
        }),
      ),
      h(
        'div',
        h('small', `From ${other.device}, `, time(other.at_ms)),
        side(other.value, 'delete'),
        button('Use this version', () => resolve(other.id)),
      ),
    );
  };
  const body = h(
    'div.padded.stack',
    lost.map((other) => [
      h(
        'div',
        h('h3', other.field ? `Field “${other.field}”` : 'Whole document'),
        h('small', `${place} · ${path}`),
      ),
      deferred(() => sides(other)),
    ]),
  );
  return card(
    titleOf(fields, path),
    body,
    button('Edit', () => openDocument(context, { app, path }), { icon: 'edit' }),
  );
}

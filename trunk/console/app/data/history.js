// A document's versions: what each changed, and restoring one.

/** @import { Api, Context, Ref } from '../types.js' */
import { count, dateTime } from '../model/format.js';
import { isHistoryPending } from '../model/safety.js';
import { fieldNames, fieldsOf } from '../model/values.js';
import { badge, durabilityBadge } from '../ui/blocks.js';
import { button } from '../ui/controls.js';
import { toast } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { deferred } from '../ui/live.js';
import { compare, diffView } from './diff.js';

const PAGE = 30;

/** @type {(context: Context, ref: Ref, onRestored: () => void, before?: string) => Node} */
export function versions(context, ref, onRestored, before) {
  const { backend, monitor } = context;
  /** @param {string} event */
  const restore = async (event) => {
    await backend.call('data.restore', { ...ref, event });
    await monitor.refresh();
    onRestored();
    toast('Version restored');
  };
  return deferred(async () => {
    const { entries, earlier = 0 } = await backend.call('data.history', { ...ref, limit: PAGE + 1, before });
    const items = entries.slice(0, PAGE).map((entry, index) => {
      const previous = entries.at(index + 1)?.event ?? (earlier > 0 ? 'checkpoint' : undefined);
      const isLatest = index === 0 && !before;
      const mayRestore = (!isLatest || entry.yielded) && entry.kind !== 'delete';
      const item = h('details.version', { open: isLatest }, heading(context, entry, !previous));
      const expand = () =>
        item.append(
          h(
            'div.stack',
            deferred(() => changes(context, ref, previous, entry.event)),
            mayRestore &&
              h(
                'div',
                button('Restore this version', () => restore(entry.event)),
              ),
          ),
        );
      item.addEventListener('toggle', expand, { once: true });
      return item;
    });
    if (entries.length <= PAGE) return [items, earlier > 0 && h('small', whyMissing(context, earlier))];
    const older = button('Show older', () =>
      older.replaceWith(versions(context, ref, onRestored, entries[PAGE - 1].event)),
    );
    return [items, older];
  });
}

/** @type {(context: Context, earlier: number) => string} */
function whyMissing({ monitor, space }, earlier) {
  return !space && isHistoryPending(monitor.status)
    ? 'Older versions are still being copied to this device.'
    : `This device does not keep the ${count(earlier, 'earlier change')}.`;
}

/** @type {(context: Context, entry: Api['HistoryEntry'], isFirst: boolean) => Node} */
function heading({ space }, entry, isFirst) {
  const verb = entry.kind === 'delete' ? 'Deleted' : isFirst ? 'Created' : 'Edited';
  const author = `${space ? 'by' : 'on'} ${entry.device}`;
  return h(
    'summary',
    h('span.grow', h('strong', `${verb} ${author}`), h('small', dateTime(entry.at_ms))),
    entry.yielded && badge('Conflict', 'warn'),
    durabilityBadge(entry.durability),
  );
}

/** @type {(context: Context, ref: Ref, from: string | undefined, to: string) => Promise<Node[]>} */
async function changes({ backend }, ref, from, to) {
  /** @param {string} [event] */
  const read = async (event) =>
    fieldsOf(event && (await backend.call('data.version', { ...ref, event })).fields);
  const [before, after] = await Promise.all([read(from), read(to)]);
  const names = fieldNames(before, after).filter(
    (name) => JSON.stringify(before[name]) !== JSON.stringify(after[name]),
  );
  if (names.length === 0) return [h('small', 'No field changed.')];
  return Promise.all(
    names.map(async (name) =>
      h('div', h('small', name), diffView(await compare(backend, before[name], after[name]))),
    ),
  );
}

// The timeline: recent changes from all devices and apps.

/** @import { Api, Context, Ref } from '../types.js' */
import { openDocument } from '../data/drawer.js';
import { PATH, documentOf, plainSummary } from '../model/changes.ts';
import { FILES_APP, appName, findDocument } from '../model/documents.js';
import { capitalize, dateTime, size } from '../model/format.js';
import { fieldsOf, titleOf } from '../model/values.js';
import { byPlace } from '../spaces/place-picker.tsx';
import { durabilityBadge, empty, facts, page, row, time } from '../ui/blocks.js';
import { button, searchBox } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';

const PAGE = 50;

/** The most that `log.tail` returns. */
const ENTRIES_MAX = 1000;

/** @param {Context} context */
export const timeline = (context) =>
  page('Timeline', 'What changed, where and when.', byPlace(context, changes));

/** @param {Context} context */
function changes(context) {
  let [limit, filter] = [PAGE, ''];
  /** @type {Map<string, Promise<string>>} */
  const titles = new Map();
  /** @param {Api['Entry']} entry */
  const withTitle = async (entry) => {
    const [{ app }, summary] = [entry, plainSummary(entry)];
    if (!app) return { entry, text: summary };
    const names = new Map();
    for (const path of summary.match(PATH) ?? []) {
      const key = `${app} ${path}`;
      if (!titles.has(key)) titles.set(key, nameOf(context, { app, path }));
      names.set(path, await titles.get(key));
    }
    return { entry, text: summary.replace(PATH, (path) => names.get(path)) };
  };
  const load = async () => {
    /** @type {Api['Entry'][]} */
    const all = [];
    await context.backend.call(
      'log.tail',
      { limit: filter ? ENTRIES_MAX : limit + 1, ...(context.space && { space: context.space }) },
      { onEvent: (entry) => all.unshift(entry) },
    );
    const matches = all.filter((entry) => `${plainSummary(entry)} ${source(entry)}`.toLowerCase().includes(filter));
    return {
      entries: await Promise.all(matches.slice(0, limit).map(withTitle)),
      more: matches.length > limit,
    };
  };
  const older = () => {
    limit += 2 * PAGE;
    list.reload();
  };
  const list = live(context, load, ({ entries, more }) => [
    entries.length > 0
      ? entries.map(({ entry, text }) => entryRow(context, entry, text))
      : empty('timeline', 'No changes found', 'The timeline covers the latest 1,000 changes.'),
    more && h('div.padded', button('Show older', older)),
  ]);
  const search = searchBox('Filter by device, app or collection', (words) => {
    filter = words.toLowerCase();
    list.reload();
  });
  return [search, h('div.card', list)];
}

/**
 * A document's title or a file's path in quotes, or else the document's path.
 * @type {(context: Context, ref: Ref) => Promise<string>}
 */
async function nameOf({ backend }, ref) {
  const fields = fieldsOf((await findDocument(backend, ref).catch(() => null))?.fields);
  const name = ref.app === FILES_APP && fields.path ? String(fields.path) : titleOf(fields, '');
  return name ? `“${name.slice(0, 80)}”` : ref.path;
}

/** @param {Api['Entry']} entry */
const source = ({ device, app }) => (app ? `${device} · ${appName(app)}` : device);

/** @type {(context: Context, entry: Api['Entry'], text: string) => Node} */
function entryRow(context, entry, text) {
  const ref = documentOf(entry);
  const { at_ms: at, position } = entry;
  const details = () =>
    dialog('Change details').finish(
      facts({
        Change: entry.summary,
        Device: entry.device,
        App: entry.app,
        Time: at > 0 && dateTime(at),
        Size: entry.bytes > 0 && size(entry.bytes),
        Position: position && `Generation ${position.g}, index ${position.i}`,
        Event: entry.id,
      }),
      ref && button('Show the document’s history', () => openDocument(context, ref, 'History')),
    );
  const title = h('button.text', { onclick: details }, capitalize(text));
  return row(
    entry.app ? 'edit' : 'devices',
    title,
    [source(entry), at > 0 && [' · ', time(at)]],
    durabilityBadge(entry.durability),
  );
}

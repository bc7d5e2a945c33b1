// One import: upload, preview, progress and report.

/** @import { Api, Context, Transfer } from '../types.js' */
/** @import { Dialog } from '../ui/dialog.js' */
/** @import { Picked } from '../ui/files.js' */
import { chooseDestination } from '../files/upload.tsx';
import { OWN_APP } from '../model/documents.js';
import { capitalize, count, size } from '../model/format.js';
import { fieldsOf, summary as valueSummary, titleOf } from '../model/values.js';
import { errorNotice, notice, progress, row, stats, warningNotices } from '../ui/blocks.js';
import { button, field, form, select } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { fill, h } from '../ui/dom.js';
import { deferred } from '../ui/live.js';
import { href } from '../ui/route.js';
import { importOptions } from './import-options.js';

/** Leaves some of the browser's six connections for the rest of the page. */
const PARALLEL_UPLOADS = 4;

const CELLS_SHOWN = 8;

/** The collections that have a screen of their own. */
const SCREENS = new Map([
  ['notes', 'notes'],
  ['contacts', 'contacts'],
  ['events', 'calendar'],
  ['bookmarks', 'bookmarks'],
]);

/** @type {Record<string, string>} */
const KIND_NAMES = {
  auto: 'Detect automatically',
  keep: 'Google Keep',
  csv: 'CSV',
  json: 'JSON',
  mbox: 'Mail',
  takeout: 'Google Takeout',
};

/** @param {string} kind */
export const kindName = (kind) => KIND_NAMES[kind] ?? capitalize(kind);

/** @type {(context: Context, picked: Picked[]) => Promise<void>} */
export async function importFiles(context, picked) {
  if (picked.length === 0) return;
  const { backend } = context;
  const roots = new Set(picked.map(({ path }) => path.split('/')[0]));
  const [root, prefix] = roots.size === 1 ? [[...roots][0], ''] : ['files', 'files/'];
  const files = picked
    .filter(({ path }) => !path.includes('/.git/'))
    .map(({ path, file }) => ({ path: prefix + path, file }));
  // The pod recognizes a repeated import only if the earlier copy is gone; the label ensures that.
  const transfer = await backend.transfer(`import ${root}`);
  const modal = dialog(`Import ${root}`, { shape: 'wide' });
  modal.signal.addEventListener('abort', transfer.discard);
  try {
    await upload(modal, transfer, files);
    configure(context, modal, `${transfer.id}/${root}`, picked);
  } catch (error) {
    modal.finish(errorNotice(error));
  }
}

/**
 * Shows the format and options, and a preview that follows them.
 * @type {(context: Context, modal: Dialog, path: string, picked: Picked[]) => void}
 */
function configure(context, modal, path, picked) {
  const kinds = context.backend.importKinds;
  const format = select(
    kinds.map((kind) => [kind, kindName(kind)]),
    'auto',
  );
  const options = importOptions();
  const settings = h('div.stack', field('Format', format), options.element);
  const body = h('div');
  let running = new AbortController();
  const plan = async () => {
    running.abort();
    running = new AbortController();
    const signal = AbortSignal.any([modal.signal, running.signal]);
    options.showFor(kinds[format.selectedIndex]);
    const request = options.request(kinds[format.selectedIndex], path);
    const planning = context.backend.call('import.plan', request, { signal });
    const planned = await planning.catch((error) => {
      if (request.kind !== 'auto' || !/no supported format/.test(error.message)) throw error;
    });
    if (!planned) return offerFiles(context, modal, picked);
    format.value = request.kind = planned.kind;
    options.showFor(planned.kind, planned.sample);
    return preview(context, modal, request, planned);
  };
  const refresh = () => fill(body, deferred(plan));
  settings.onchange = refresh;
  body.onsubmit = () => (settings.inert = true);
  modal.show(settings, body);
  format.focus();
  refresh();
}

/** @type {(context: Context, modal: Dialog, picked: Picked[]) => Node} */
const offerFiles = (context, modal, picked) =>
  h(
    'div.stack',
    notice('plain', 'No format to import was found. Photos and other documents belong in Files.'),
    button('Add to Files', () => chooseDestination(context, picked).then(modal.close), {
      kind: 'primary',
    }),
  );

/** @type {(modal: Dialog, transfer: Transfer, files: Picked[]) => Promise<void>} */
async function upload(modal, transfer, files) {
  const [queue, label] = [[...files], `Reading ${count(files.length, 'file')}…`];
  const bar = h('div', progress(label));
  modal.show(bar);
  const work = async () => {
    for (let next = queue.pop(); next; next = queue.pop()) {
      await transfer.upload(next.path, next.file, modal.signal);
      fill(bar, progress(label, files.length - queue.length, files.length));
    }
  };
  await Promise.all(Array.from({ length: PARALLEL_UPLOADS }, work)).finally(() => queue.splice(0));
}

/** @type {(context: Context, modal: Dialog, request: Api['ImportPlanRequest'], plan: Api['ImportPlanAnswer']) => Node} */
function preview({ backend, monitor }, modal, request, plan) {
  const total = plan.new + plan.updated;
  const noun = plan.takeout ? 'item' : 'document';
  const summary = [
    ...sourceFailures(plan),
    stats({
      New: plan.new,
      Changed: plan.updated,
      'Already here': plan.unchanged,
      Attachments: plan.attachments,
      Size: size(plan.bytes),
    }),
    ...takeoutLines(plan),
    plan.sample.length > 0 &&
      h(
        'div.card',
        plan.sample.slice(0, 3).map((one) => sampleRow(plan.kind, one)),
      ),
    problems(plan),
  ];
  if (total === 0) {
    return h(
      'div.stack',
      summary,
      notice(
        'plain',
        plan.unchanged > 0 ? 'Everything is already here.' : 'Nothing to import in this format.',
        plan.other_kind && ` Try ${kindName(plan.other_kind)}.`,
      ),
    );
  }
  const extra = button('Cancel', modal.close, { kind: 'quiet' });
  return form({ submit: `Import ${count(total, noun)}`, extra }, summary, async (report) => {
    const result = await backend.call(
      'import.apply',
      request,
      {
        signal: modal.signal,
        onEvent: (event) =>
          report(
            event.event === 'progress'
              ? progress('Importing…', event.done, event.total)
              : progress('Preparing…'),
          ),
      },
    );
    const collection = result.takeout ? 'Files' : result.collection;
    const screen = result.takeout ? 'files' : SCREENS.get(collection);
    const target = screen ? href(screen) : href('data', { app: OWN_APP, collection });
    await monitor.refresh();
    modal.finish(
      ...sourceFailures(result),
      notice(
        result.failed.length > 0 ? 'warn' : 'good',
        `Imported ${count(result.imported + result.updated, noun)}. Open `,
        h('a', { href: target, onclick: modal.close }, collection),
        '.',
      ),
      ...takeoutLines(result),
      problems(result),
    );
  });
}

/**
 * A table's row shows its values, so that the effect of the options is visible.
 * @type {(kind: Api['ImportKind'], sample: Api['SampleDocument']) => Node}
 */
function sampleRow(kind, { path, source, fields }) {
  if (kind !== 'csv' && kind !== 'json') return row('notes', titleOf(fields, path), source);
  const cells = Object.entries(fieldsOf(fields)).map(([name, value]) => `${name}: ${valueSummary(value)}`);
  return row('data', titleOf(fields, source), cells.slice(0, CELLS_SHOWN).join(' · '));
}

/**
 * Accounts for the photos and Drive files of a Takeout.
 * @param {Api['ImportPlanAnswer'] | Api['ImportApplyAnswer']} report
 */
function takeoutLines({ takeout }) {
  const products = Object.entries({ 'Google Photos': takeout?.photos, 'Google Drive': takeout?.drive });
  return products.flatMap(([product, files]) => {
    if (!files) return [];
    const counts = Object.entries({
      new: files.stored,
      moved: files.moved,
      'already here': files.unchanged,
      duplicated: files.duplicates,
      'with details of photos or albums': files.metadata,
      skipped: files.skipped,
      'not imported': files.failed,
    });
    const fates = counts.filter(([, number]) => number > 0).map(([fate, number]) => `${number} ${fate}`);
    const text = `${product} has ${count(files.found, 'file')} for the folder ${files.folder}: ${fates.join(', ')}.`;
    return [notice(files.failed > 0 ? 'warn' : 'plain', text)];
  });
}

/**
 * A failure without a path concerns the whole source, such as a missing archive of a Takeout.
 * @param {Api['ImportPlanAnswer'] | Api['ImportApplyAnswer']} report
 */
const sourceFailures = ({ failed }) => warningNotices(failed.filter(({ path }) => !path).map(({ reason }) => reason));

/** @param {Api['ImportPlanAnswer'] | Api['ImportApplyAnswer']} report */
function problems({ failed, skipped = [], losses = [], unlisted }) {
  const files = failed.filter(({ path }) => path);
  return [
    itemList('Could not be read', files, unlisted?.failed),
    itemList('Skipped', skipped, unlisted?.skipped),
    itemList(
      'Imported with differences',
      losses.map((loss) => ({ path: loss.path || 'Other files', reason: `${loss.what} (${loss.count}×)` })),
    ),
  ];
}

/** @type {(title: string, items: Api['Item'][], unlisted?: number) => Node | false} */
export const itemList = (title, items, unlisted = 0) =>
  items.length > 0 &&
  h(
    'details',
    h('summary', `${title} (${items.length + unlisted})`),
    h(
      'ul',
      items.map((item) => h('li', h('strong', item.path), `: ${item.reason}`)),
    ),
  );

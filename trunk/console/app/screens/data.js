// The data browser: the collections of every app.

/** @import { Context } from '../types.js' */
import { createDocument } from '../data/drawer.js';
import { collectionTable } from '../data/table.js';
import { OWN_APP, appName, listCollections } from '../model/documents.js';
import { enterSpace } from '../model/spaces.js';
import { fromPlaces } from '../share/places.ts';
import { empty, notice } from '../ui/blocks.js';
import { button, linkButton } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { icon } from '../ui/icons.js';
import { live } from '../ui/live.js';
import { href } from '../ui/route.js';
import { backLink, splitView } from '../ui/split.js';

/** @param {Context} context */
export function data(context) {
  const list = live(
    context,
    () => listEverywhere(context.backend),
    ({ all, warnings }) => {
      if (all.length + warnings.length === 0)
        return empty(
          'folder',
          'No collections',
          'Import files or connect an app.',
          context.backend.methods.has('import.apply') && linkButton('Import files', href('import')),
        );
      const items = all.map(({ app, path, documents, group, space }, index) => [
        group !== all[index - 1]?.group && h('h2.group.clip', group),
        h(
          'a.item.inline',
          { href: href('data', { app, collection: path, ...(space && { space }) }) },
          icon('folder'),
          h('span.clip.grow', path),
          h('small', documents.toLocaleString()),
        ),
      ]);
      return [items, warnings.map((text) => notice('warn', text))];
    },
  );
  const head = h(
    'div.toolbar',
    h('h1.grow', 'Data'),
    button('', () => createDocument(context, OWN_APP), { icon: 'plus', label: 'New collection' }),
  );
  return splitView(
    context,
    'collections',
    [head, h('nav.items', { 'aria-label': 'Collections' }, list)],
    detail,
  );
}

/** @param {Context['backend']} backend */
async function listEverywhere(backend) {
  const { items, warnings } = await fromPlaces(backend, (place) => listCollections(place.backend));
  const all = items
    .filter(({ place, path }) => !place.space || !path.startsWith('rhizome.'))
    .map(({ place: { space }, ...one }) => {
      const app = one.app === OWN_APP ? '' : ` · ${one.app}`;
      const group = space ? `Shared · ${space.name}${app}` : appName(one.app);
      return { ...one, group, space: space?.id };
    });
  return { all, warnings };
}

/** @type {(context: Context, params: URLSearchParams) => Node} */
function detail(root, params) {
  const space = params.get('space');
  const context = space ? enterSpace(root, space) : root;
  const [app, collection] = [params.get('app') ?? OWN_APP, params.get('collection')];
  if (!collection)
    return empty('data', 'Choose a collection', 'Browse and edit what any app has stored in your pod.');
  return h(
    'div.stack',
    h(
      'div.toolbar',
      backLink('data', 'All collections'),
      h('h2.title.grow', h('span.muted', `${space ? 'Shared' : appName(app)} / `), collection),
      linkButton('Deleted', href('trash', { app, collection }), 'quiet'),
      button('New', () => createDocument(context, app, collection), {
        kind: 'primary',
        icon: 'plus',
        label: 'New document',
      }),
    ),
    collectionTable(context, app, collection),
  );
}

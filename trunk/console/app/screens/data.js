// The data browser: the collections of every app.

/** @import { Context } from '../types.js' */
import { createDocument, showDeleted } from '../data/drawer.js';
import { collectionTable } from '../data/table.js';
import { OWN_APP, appName, listCollections } from '../model/documents.js';
import { empty } from '../ui/blocks.js';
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
    () => listCollections(context.backend),
    (all) => {
      if (all.length === 0)
        return empty(
          'folder',
          'No collections',
          'Import files or connect an app.',
          context.backend.methods.has('import.apply') && linkButton('Import files', href('import')),
        );
      return all.map(({ app, path, documents }, index) => [
        app !== all[index - 1]?.app && h('h2.group.clip', appName(app)),
        h(
          'a.item.inline',
          { href: href('data', { app, collection: path }) },
          icon('folder'),
          h('span.clip.grow', path),
          h('small', documents.toLocaleString()),
        ),
      ]);
    },
  );
  const head = h(
    'div.toolbar',
    h('h1.grow', 'Data'),
    button('', () => createDocument(context, OWN_APP), { icon: 'plus', label: 'New collection' }),
  );
  const deleted = button('Recently deleted', () => showDeleted(context, OWN_APP), {
    kind: 'quiet',
    icon: 'restore',
  });
  return splitView(
    context,
    'collections',
    [head, h('nav.items', { 'aria-label': 'Collections' }, list), deleted],
    detail,
  );
}

/** @type {(context: Context, params: URLSearchParams) => Node} */
function detail(context, params) {
  const [app, collection] = [params.get('app') ?? OWN_APP, params.get('collection')];
  if (!collection)
    return empty('data', 'Choose a collection', 'Browse and edit what any app has stored in your pod.');
  return h(
    'div.stack',
    h(
      'div.toolbar',
      backLink('data', 'All collections'),
      h('h2.title.grow', h('span.muted', `${appName(app)} / `), collection),
      button('Deleted', () => showDeleted(context, app, collection), {
        kind: 'quiet',
        icon: 'restore',
        label: `Recently deleted in ${collection}`,
      }),
      button('New', () => createDocument(context, app, collection), {
        kind: 'primary',
        icon: 'plus',
        label: 'New document',
      }),
    ),
    collectionTable(context, app, collection),
  );
}

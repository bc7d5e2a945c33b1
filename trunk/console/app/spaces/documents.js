// The collections of a space.

/** @import { Context } from '../types.js' */
import { createDocument } from '../data/drawer.js';
import { collectionTable } from '../data/table.js';
import { OWN_APP, listCollections } from '../model/documents.js';
import { count } from '../model/format.js';
import { card, empty, row } from '../ui/blocks.js';
import { button, linkButton } from '../ui/controls.js';
import { fill, h } from '../ui/dom.js';
import { live } from '../ui/live.js';
import { href } from '../ui/route.js';

/** @param {Context} context */
export function documents(context) {
  const table = h('div.region');
  let visit = new AbortController();
  /** @type {(app: string, collection: string) => void} */
  const open = (app, collection) => {
    visit.abort();
    visit = new AbortController();
    const signal = AbortSignal.any([visit.signal, context.signal]);
    const head = h(
      'div.toolbar',
      h('h2.grow.clip', collection),
      linkButton('Deleted', href('trash', { app, collection }), 'quiet'),
      button('New', () => createDocument(context, app, collection), { icon: 'plus', label: 'New document' }),
    );
    fill(table, h('div.stack', head, collectionTable({ ...context, signal }, app, collection)));
  };
  const list = live(
    context,
    async () => (await listCollections(context.backend)).filter(({ path }) => !path.startsWith('rhizome.')),
    (all) => {
      if (all.length === 0) return empty('folder', 'No documents', 'Add one, or share some of your own.');
      return all.map(({ app, path, documents: total }) =>
        row(
          'folder',
          path,
          [count(total, 'document'), app !== OWN_APP && ` · ${app}`],
          button('Open', () => open(app, path), { label: `Open ${path}` }),
        ),
      );
    },
  );
  const actions = h(
    'div.actions',
    button('', () => createDocument(context, OWN_APP), { icon: 'plus', label: 'New collection' }),
  );
  return [card('Collections', list, actions), table];
}

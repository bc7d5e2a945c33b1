// Notes: the list and its search, beside the open note.

/** @import { Api, Context } from '../types.js' */
/** @import { Page } from '../data/query.js' */
import { PAGE, PagedQuery } from '../data/query.js';
import { pager } from '../data/table.js';
import { OWN_APP, newId } from '../model/documents.js';
import { baseName } from '../model/format.js';
import { fieldsOf, titleOf } from '../model/values.js';
import { noteEditor } from '../notes/editor.js';
import { noteReader } from '../notes/reader.js';
import { empty, warningNotices } from '../ui/blocks.js';
import { button, linkButton, searchBox } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { deferred, live } from '../ui/live.js';
import { href } from '../ui/route.js';
import { splitView } from '../ui/split.js';

/** @param {Context} context */
export function notes(context) {
  const { backend, monitor } = context;
  const query = new PagedQuery(backend, { app: OWN_APP, collection: 'notes' });
  query.select({ sort: { field: 'title', dir: 'asc' } });
  const load = async () => {
    const page = await query.load();
    if (page.more || page.selection.words) return page;
    // Ordering by title omits documents that a script stored without one.
    const { documents = [] } = await backend.call('data.ls', { collection: 'notes', limit: PAGE });
    return {
      ...page,
      documents: [...page.documents, ...documents.filter(({ fields }) => !('title' in fieldsOf(fields)))],
    };
  };
  /** @param {Page} page */
  const items = (page) => {
    if (page.documents.length + page.offset > 0)
      return [page.documents.map(item), pager(query, page, list.reload)];
    if (page.selection.words) return empty('search', 'No notes found', 'Try other words.');
    return empty(
      'notes',
      'No notes yet',
      'Write one, or bring in the notes you have.',
      backend.methods.has('import.apply') && linkButton('Import notes', href('import')),
    );
  };
  /** @type {ReturnType<typeof live>} */
  const list = live(context, load, (page) => [warningNotices(page.warnings), items(page)]);
  const search = searchBox('Search notes', (words) => {
    query.select({ words });
    list.reload();
  });
  const create = async () => {
    const id = newId();
    await backend.call('data.set', {
      path: `notes/${id}`,
      fields: { title: '', body: '', createdAt: { $timestamp: new Date().toISOString() } },
    });
    location.hash = href('notes', { id, mode: 'edit' });
    await monitor.refresh();
  };
  const head = h(
    'div.toolbar',
    h('h1.grow', 'Notes'),
    button('New', create, { kind: 'primary', icon: 'plus', label: 'New note' }),
  );
  return splitView(
    context,
    'notes',
    [head, search, h('nav.items', { 'aria-label': 'Notes' }, list)],
    detail,
  );
}

/** @param {Api['Document']} note */
function item({ path, fields }) {
  const { body } = fieldsOf(fields);
  const start = typeof body === 'string' ? body.slice(0, 500) : '';
  const excerpt = start.replace(/^#+ .*|^\s*[-*] (\[.\])?|\]\(.*?\)|!?\[|-{3,}|[\]*_`>|]/gm, '').trim();
  return h(
    'a.item',
    { href: href('notes', { id: baseName(path) }) },
    h('strong.clip', titleOf(fields, 'Untitled')),
    h('small.clip', excerpt.slice(0, 80)),
  );
}

/** @type {(context: Context, params: URLSearchParams) => Node} */
function detail(context, params) {
  const id = params.get('id');
  if (!id) return empty('notes', 'No note open', 'Choose a note from the list, or write a new one.');
  const ref = { app: OWN_APP, path: `notes/${id}` };
  return h(
    'div.note.stack',
    params.get('mode') === 'edit' ? deferred(() => noteEditor(context, ref)) : noteReader(context, ref),
  );
}

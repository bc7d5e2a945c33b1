// One collection as a table.

/** @import { Api, Context } from '../types.js' */
/** @import { Page, Selection } from './query.js' */
import { baseName } from '../model/format.js';
import { fieldNames, fieldPath, fieldsOf, parseExact, summary } from '../model/values.js';
import { badge, durabilityBadge, empty, warningNotices } from '../ui/blocks.js';
import { button, field, formDialog, input, searchBox, select, showError } from '../ui/controls.js';
import { fill, h } from '../ui/dom.js';
import { live } from '../ui/live.js';
import { openDocument } from './drawer.js';
import { PagedQuery } from './query.js';

const COLUMNS_MAX = 30;

/** @type {[Api['CompareOp'], string][]} */
const OPERATORS = [
  ['==', 'is'],
  ['!=', 'is not'],
  ['>', 'is more than'],
  ['>=', 'is at least'],
  ['<', 'is less than'],
  ['<=', 'is at most'],
  ['array-contains', 'has the item'],
];

/** @type {(context: Context, app: string, collection: string) => Node[]} */
export function collectionTable(context, app, collection) {
  const query = new PagedQuery(context.backend, { app, collection });
  const chips = h('div.actions');
  /** @type {string[]} */
  let columns = [];
  /** @param {Partial<Selection>} change */
  const choose = (change) => {
    query.select(change);
    const { filters, words } = query.selection;
    // The pod's search takes neither filters nor an order.
    filter.disabled = words !== '';
    fill(
      chips,
      !words &&
        filters.map((one) => {
          const text = `${one.field} ${new Map(OPERATORS).get(one.op)} ${summary(one.value)}`;
          return button(text, () => choose({ filters: filters.filter((other) => other !== one) }), {
            icon: 'close',
            label: `Remove filter ${text}`,
          });
        }),
    );
    body.reload();
  };
  const filter = button(
    'Filter',
    () => askForFilter(columns, (added) => choose({ filters: [...query.selection.filters, added] })),
    { icon: 'filter' },
  );
  /** @type {ReturnType<typeof live>} */
  const body = live(
    context,
    () => query.load(),
    (page) => {
      if (page.documents.length === 0)
        return [
          warningNotices(page.warnings),
          empty('search', 'No documents found', 'Change the search or filters, or add a document.'),
          pager(query, page, body.reload),
        ];
      columns = fieldNames(...page.documents.map((document) => document.fields)).slice(0, COLUMNS_MAX);
      const head = h(
        'tr',
        h('th', 'ID'),
        columns.map((name) => header(name, page.selection, choose)),
        h('th', 'Status'),
      );
      const rows = page.documents.map((document) => documentRow(context, app, document, columns));
      return [
        warningNotices(page.warnings),
        h('div.table', { 'data-scrolls': true }, h('table', h('thead', head), h('tbody', rows))),
        pager(query, page, body.reload),
      ];
    },
  );
  return [
    h(
      'div.toolbar',
      searchBox('Search this collection', (words) => choose({ words })),
      filter,
    ),
    chips,
    h('div.card', body),
  ];
}

/** @type {(query: PagedQuery, page: Page, reload: () => unknown) => Node | false} */
export function pager(query, page, reload) {
  const { offset, more, documents } = page;
  /** @param {'before' | 'after'} direction */
  const turn = (direction) => {
    query[direction](page);
    return reload();
  };
  return (
    (more || offset > 0) &&
    h(
      'div.pager',
      h('small.grow', `${offset + 1}–${offset + documents.length}`),
      button('Previous', () => turn('before'), { disabled: offset === 0 }),
      button('Next', () => turn('after'), { disabled: !more }),
    )
  );
}

/** @type {(name: string, selection: Selection, choose: (change: Partial<Selection>) => void) => Node} */
function header(name, { sort, words }, choose) {
  if (words) return h('th', name);
  const path = fieldPath(name);
  const dir = sort?.field === path ? sort.dir : undefined;
  const onclick = () =>
    choose({ sort: dir === 'desc' ? undefined : { field: path, dir: dir ? 'desc' : 'asc' } });
  return h(
    'th',
    { 'aria-sort': dir && `${dir}ending` },
    h('button.text', { onclick, title: 'Sort. Documents without this field are hidden.' }, name),
  );
}

/** @type {(context: Context, app: string, document: Api['Document'], columns: string[]) => Node} */
function documentRow(context, app, { path, fields, durability, conflicts }, columns) {
  const values = fieldsOf(fields);
  // The second click of a double click would open a second drawer.
  /** @param {Event} event */
  const onclick = (event) =>
    event instanceof MouseEvent && event.detail < 2 && openDocument(context, { app, path }).catch(showError);
  return h(
    'tr',
    { onclick },
    h('td', h('button.id.clip', baseName(path))),
    columns.map((name) => h('td.clip', cell(values[name]))),
    h('td', conflicts ? badge('Conflict', 'warn') : durabilityBadge(durability)),
  );
}

/** @param {unknown} value */
function cell(value) {
  if (typeof value === 'boolean') return value ? badge('Yes', 'good') : badge('No');
  return value === null || value === undefined ? h('span.muted', '–') : summary(value);
}

/** @type {(columns: string[], add: (filter: Api['Filter']) => void) => void} */
function askForFilter(columns, add) {
  const [name, operator, value] = [
    input({ list: 'filter-fields' }),
    select(OPERATORS),
    input({ required: false }),
  ];
  const fields = [
    h('div.columns', field('Field', name), field('Condition', operator)),
    h(
      'datalist',
      { id: 'filter-fields' },
      columns.map((column) => h('option', { value: column })),
    ),
    field('Value', value, 'Text, a number, true or false. Put digits in "quotes" to match them as text.'),
  ];
  formDialog('Add a filter', { submit: 'Apply' }, fields, () =>
    add({
      field: columns.includes(name.value) ? fieldPath(name.value) : name.value,
      op: OPERATORS[operator.selectedIndex][0],
      value: jsonOrText(value.value),
    }),
  );
}

/** @param {string} text */
function jsonOrText(text) {
  try {
    return parseExact(text);
  } catch {
    return text;
  }
}

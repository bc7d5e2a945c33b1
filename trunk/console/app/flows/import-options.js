// The fields that override what an import detects.

/** @import { Api } from '../types.js' */
import { field, input, select } from '../ui/controls.js';
import { fill, h } from '../ui/dom.js';

/** @param {Record<string, string>} choices */
const choice = (choices) => select([['', 'Automatic'], ...Object.entries(choices)]);

const optional = (attributes = {}) => input({ required: false, placeholder: 'Automatic', ...attributes });

/** @type {Record<Api['ColumnType'], string>} */
const COLUMN_TYPES = {
  text: 'Text',
  number: 'Number (1,234.5)',
  'decimal-comma': 'Number (1.234,5)',
  boolean: 'Yes or no',
  date: 'Date',
};

export function importOptions() {
  const [collection, encoding, idColumn] = [optional(), optional(), optional()];
  const headerRow = optional({ type: 'number', min: 0 });
  const separator = choice({ ',': 'Comma', ';': 'Semicolon', tab: 'Tab', '|': 'Vertical bar' });
  const dateOrder = choice({ dmy: 'Day first', mdy: 'Month first', ymd: 'Year first' });
  /** @type {Map<string, HTMLSelectElement>} */
  const types = new Map();
  const [general, table, columns] = [h('div.options'), h('div.options'), h('div.options')];
  fill(general, [
    field('Collection', collection),
    field('Date order', dateOrder),
    field('Text encoding', encoding, 'Such as windows-1252'),
  ]);
  const idField = field('Identify rows by', idColumn, 'A column with unique values');
  const layout = [field('Header line', headerRow, '0 if there is none'), field('Separator', separator)];
  const forgetColumns = () => {
    types.clear();
    fill(columns, null);
  };
  // These change the names of the columns.
  for (const control of [encoding, headerRow, separator]) control.onchange = forgetColumns;
  /** @param {HTMLInputElement | HTMLSelectElement} control */
  const given = (control) => (control.isConnected && control.value.trim()) || undefined;
  let shownKind = '';

  return {
    element: h('details', h('summary', 'Options'), general, table, columns),

    /** @type {(kind: Api['ImportKind'], sample?: Api['SampleDocument'][]) => void} */
    showFor(kind, sample = []) {
      if (kind !== shownKind) {
        forgetColumns();
        fill(table, [kind === 'csv' && layout, ['csv', 'json'].includes(kind) && idField]);
      }
      shownKind = kind;
      for (const name of kind === 'csv' ? sample.flatMap(({ fields }) => Object.keys(fields ?? {})) : []) {
        if (types.has(name)) continue;
        const type = choice(COLUMN_TYPES);
        types.set(name, type);
        columns.append(field(`Type of “${name}”`, type));
      }
    },

    /** @type {(kind: Api['ImportKind'], path: string) => Api['ImportPlanRequest']} */
    request(kind, path) {
      const chosen = [...types].filter(([, type]) => type.value).map(([name, type]) => [name, type.value]);
      const options = {
        encoding: given(encoding),
        date_order: /** @type {Api['DateOrder'] | undefined} */ (given(dateOrder)),
        header_row: given(headerRow) ? headerRow.valueAsNumber : undefined,
        separator: given(separator),
        id_column: given(idColumn),
        column_types: Object.fromEntries(chosen),
      };
      return { kind, path, collection: given(collection), options };
    },
  };
}

// A form with one control per field. It reports only the fields that the user changed.

/** @import { Fields } from '../types.js' */
import { attachmentsOf, fieldNames, fieldsOf, isNumber, parseExact, summary, withLineBreaksOf } from '../model/values.js';
import { VERBATIM, button, field, formDialog, input, select } from '../ui/controls.js';
import { h } from '../ui/dom.js';

/** @typedef {{ type: string, box: HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement, parse(text: string): unknown }} Control */

/** @type {Record<string, () => unknown>} */
const NEW_VALUES = {
  Text: () => '',
  Number: () => 0,
  'Yes or no': () => false,
  Time: () => ({ $timestamp: new Date().toISOString() }),
  JSON: () => null,
};

/** @param {Fields} original */
export function fieldEditor(original) {
  /** @type {Map<string, Control & { initial?: string }>} */
  const controls = new Map();
  const list = h('div.stack');
  /** @type {(name: string, value: unknown, isNew: boolean) => void} */
  const add = (name, value, isNew) => {
    const control = controlFor(value);
    controls.set(name, { ...control, initial: isNew ? undefined : control.box.value });
    const remove = () => {
      controls.delete(name);
      item.remove();
    };
    const item = h(
      'div.field-row',
      field(name, control.box),
      h(
        'div.actions',
        h('small', control.type),
        button('', remove, { kind: 'quiet', icon: 'close', label: `Remove field ${name}` }),
      ),
    );
    list.append(item);
  };
  const askForField = () => {
    const [name, type] = [input(), select(Object.keys(NEW_VALUES).map((one) => [one]))];
    formDialog('Add a field', { submit: 'Add' }, [field('Field name', name), field('Type', type)], () => {
      if (controls.has(name.value)) throw new Error(`There is already a field “${name.value}”.`);
      add(name.value, NEW_VALUES[type.value](), true);
    });
  };
  for (const name of fieldNames(original)) add(name, original[name], false);
  const edited = () => [...controls].filter(([, { box, initial }]) => box.value !== initial);
  const removed = () => Object.keys(original).filter((name) => !controls.has(name));
  return {
    element: [list, h('div', button('Add a field', askForField, { icon: 'plus' }))],
    removed,
    hasEdits: () => edited().length + removed().length > 0,
    /** @returns {[string, unknown][]} */
    changed: () => edited().map(([name, control]) => [name, read(name, control)]),
  };
}

/** @type {(name: string, control: Control) => unknown} */
function read(name, { box, parse, type }) {
  try {
    return parse(box.value);
  } catch (cause) {
    box.focus();
    throw new Error(`The field “${name}” is not a valid ${type} value.`, { cause });
  }
}

/** @type {(value: unknown) => Control} */
function controlFor(value) {
  /** @param {string} text */
  const rows = (text) => Math.min(text.split('\n').length, 10);
  const [json, { $timestamp: time }] = [JSON.stringify(value, null, 2), fieldsOf(value)];
  if (typeof value === 'string')
    return {
      type: 'text',
      box: h('textarea', { rows: rows(value), dir: 'auto' }, value),
      parse: (text) => withLineBreaksOf(text, value),
    };
  if (typeof value === 'boolean')
    return {
      type: 'yes or no',
      box: select(
        [
          ['true', 'Yes'],
          ['false', 'No'],
        ],
        json,
      ),
      parse: parseExact,
    };
  if (isNumber(value)) return { type: 'number', box: input({ value: json }), parse: parseExact };
  if (typeof time === 'string')
    return { type: 'time', box: input({ value: time }), parse: ($timestamp) => ({ $timestamp }) };
  if (attachmentsOf(value).length > 0)
    return { type: 'files', box: input({ value: summary(value), readonly: true }), parse: () => value };
  return {
    type: 'JSON',
    box: h('textarea.mono', { rows: rows(json), ...VERBATIM }, json),
    parse: parseExact,
  };
}

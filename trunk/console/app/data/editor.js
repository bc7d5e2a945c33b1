// A form with one control per field. It reports only the fields that the user changed.

/** @import { Fields } from '../types.js' */
/** @import { StoredDraft } from '../records/drafts.ts' */
import { attachmentsOf, fieldNames, fieldsOf, isNumber, parseExact, summary, withLineBreaksOf } from '../model/values.js';
import { notice } from '../ui/blocks.js';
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

/**
 * @typedef {object} Draft
 * @property {Fields} base The document as it was loaded. A save merges against it.
 * @property {[string, unknown][]} added New fields, each with a value of its type.
 * @property {string[]} removed
 * @property {[string, string][]} form The text of each edited field.
 */

/**
 * @param {Fields} loaded
 * @param {StoredDraft<Draft>} stored
 */
export function fieldEditor(loaded, stored) {
  const restored = stored.restore();
  const [original, added] = [restored?.base ?? loaded, new Map(restored?.added)];
  /** @type {Map<string, Control & { initial?: string }>} */
  const controls = new Map();
  const list = h('div.stack', { oninput: () => keep() });
  /** @type {(name: string, value: unknown, isNew: boolean) => void} */
  const add = (name, value, isNew) => {
    const control = controlFor(value);
    controls.set(name, { ...control, initial: isNew ? undefined : control.box.value });
    const remove = () => {
      controls.delete(name);
      added.delete(name);
      item.remove();
      keep();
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
      added.set(name.value, NEW_VALUES[type.value]());
      add(name.value, added.get(name.value), true);
      keep();
    });
  };
  for (const name of fieldNames(original)) {
    if (!added.has(name) && !restored?.removed.includes(name)) add(name, original[name], false);
  }
  for (const [name, value] of added) add(name, value, true);
  const typed = new Map(restored?.form);
  for (const [name, { box }] of controls) box.value = typed.get(name) ?? box.value;
  const edited = () => [...controls].filter(([, { box, initial }]) => box.value !== initial);
  const removed = () => Object.keys(original).filter((name) => !controls.has(name));
  const hasEdits = () => edited().length + removed().length > 0;
  const keep = () => {
    /** @type {Draft['form']} */
    const form = edited().map(([name, { box }]) => [name, box.value]);
    const draft = { base: original, added: [...added], removed: removed(), form };
    stored.keep(hasEdits() ? draft : null);
  };
  const note = restored && notice('plain', 'Your unsaved changes were restored.');
  return {
    original,
    element: [note, list, h('div', button('Add a field', askForField, { icon: 'plus' }))],
    removed,
    hasEdits,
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

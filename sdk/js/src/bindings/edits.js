// Finds the strings and numbers that a write request changes, and applies them to a copy.

/** @typedef {{ op: string, path: string, fields?: Record<string, unknown> }} Write */
/** @typedef {{ field: string[], value: string | number }} Edit */
import { isMap } from '../values.js';

/** @type {(method: string, body: string) => Write[]} */
export function writesOf(method, body) {
  if (!body.includes('"fields":{')) return [];
  const request = JSON.parse(body);
  return method === 'data.batch' ? request.ops : [{ ...request, op: method.split('.')[1] }];
}

/** @type {(write: Write, data: unknown) => Edit[]} */
export function editsOf({ op, fields = {} }, data) {
  return Object.entries(fields).flatMap(([name, value]) => {
    return differences(op === 'update' ? splitPath(name) : [name], value, data);
  });
}

/** @type {(data: unknown, field: string[]) => unknown} */
export const valueAt = (data, field) => field.reduce((value, name) => Object(value)[name], data);

/** @type {(data: unknown, edit: Edit) => unknown} */
export function applyEdit(data, { field: [name, ...field], value }) {
  if (name === undefined) return value;
  const edited = applyEdit(Object(data)[name], { field, value });
  if (Array.isArray(data)) return data.map((item, at) => (String(at) === name ? edited : item));
  return data == null || isMap(data) ? { ...Object(data), [name]: edited } : data;
}

/** @type {(field: string[], value: unknown, data: unknown) => Edit[]} */
function differences(field, value, data) {
  const shown = valueAt(data, field);
  if (typeof value === 'string' || typeof value === 'number') {
    return value === shown ? [] : [{ field, value }];
  }
  const entries = Object.entries(value ?? {});
  // Transforms and changes of structure are left to the replica.
  const isTagged = entries.length === 1 && entries[0][0].startsWith('$');
  const isSameShape = Array.isArray(value)
    ? Array.isArray(shown) && shown.length === value.length
    : isMap(shown);
  if (isTagged || !isSameShape) return [];
  return entries.flatMap(([name, inner]) => differences([...field, name], inner, data));
}

/** @param {string} path Dotted, with backticks around special names. */
function splitPath(path) {
  const names = path.matchAll(/`((?:\\.|[^`\\])*)`|[^.]+/g);
  return Array.from(names, ([plain, quoted]) => quoted?.replace(/\\(.)/g, '$1') ?? plain);
}

// Document values in the pod's JSON form.

/** @import { Fields } from '../types.js' */
import { count, dateTime } from './format.js';

/** @typedef {{ link: string, name: string, type: string, bytes: number, field: string, target?: unknown, reference: unknown }} Attachment */

const RAW = /** @type {{ rawJSON?(text: string): unknown, isRawJSON?(value: unknown): boolean }} */ (JSON);

/**
 * Parses JSON. Numbers that JavaScript would change, such as 64-bit integers and the double `1.0`,
 * become raw JSON, which `JSON.stringify` writes back unchanged.
 * @param {string} text
 */
export function parseExact(text) {
  /** @type {(key: string, value: unknown, context?: { source: string }) => unknown} */
  const revive = (_, value, context) =>
    typeof value === 'number' && context && RAW.rawJSON && context.source !== String(value)
      ? RAW.rawJSON(context.source)
      : value;
  return JSON.parse(text, revive);
}

/** @param {unknown} value */
export const isNumber = (value) => typeof value === 'number' || Boolean(RAW.isRawJSON?.(value));

/** @type {(value: unknown) => Fields} */
export const fieldsOf = (value) =>
  Object.assign(Object.create(null), typeof value === 'object' && !isNumber(value) ? value : null);

/**
 * Quotes a field name so that the pod does not read its dots as nesting.
 * @param {string} name
 */
export const fieldPath = (name) =>
  /^[A-Za-z_]\w*$/.test(name) ? name : `\`${name.replace(/[`\\]/g, '\\$&')}\``;

/** @type {(fields: unknown, path: string) => unknown} */
export function valueAt(fields, path) {
  const names = [...path.matchAll(/`((?:\\.|[^`\\])*)`|[^.]+/gs)].map(
    ([plain, quoted]) => quoted?.replace(/\\(.)/gs, '$1') ?? plain,
  );
  return names.reduce((value, name) => fieldsOf(value)[name], fields);
}

/**
 * The whole value, for reading and comparing.
 * @param {unknown} value
 */
export function valueText(value) {
  if (typeof value === 'string') return value;
  return JSON.stringify(value, (_, inner) => (inner?.__blob__ ? summary(inner) : inner), 2) ?? '';
}

/**
 * One short line, for a table cell.
 * @param {unknown} value
 * @returns {string}
 */
export function summary(value) {
  if (typeof value === 'string') return value.slice(0, 200);
  const { $timestamp } = fieldsOf(value);
  if (typeof $timestamp === 'string') return dateTime($timestamp);
  const files = attachmentsOf(value);
  if (files.length > 0) return files.length === 1 ? files[0].name : count(files.length, 'file');
  if (Array.isArray(value)) return value.slice(0, 20).map(summary).join(', ');
  return JSON.stringify(value)?.slice(0, 200) ?? '';
}

/** @type {(fields: unknown, fallback: string) => string} */
export function titleOf(fields, fallback) {
  const { title, name, subject } = fieldsOf(fields);
  return String([title, name, subject].find((text) => typeof text === 'string' && text.trim()) ?? fallback);
}

/**
 * Field names with the title first.
 * @param {unknown[]} documents the fields of each document
 */
export function fieldNames(...documents) {
  const names = [...new Set(documents.flatMap((fields) => Object.keys(fieldsOf(fields))))].sort();
  return [...new Set([...['title', 'name', 'subject'].filter((name) => names.includes(name)), ...names])];
}

/** @type {(value: unknown, path?: string[], parent?: Fields) => Attachment[]} */
export function attachmentsOf(value, path = [], parent = {}) {
  const fields = fieldsOf(value);
  if (!fields.__blob__) {
    return Object.entries(fields).flatMap(([name, inner]) => attachmentsOf(inner, [...path, name], fields));
  }
  const { link, name, media_type: type, bytes } = fieldsOf(fields.__blob__);
  const field = path.join('.');
  return [
    {
      link: JSON.stringify(link),
      name: String(name ?? (field || 'file')),
      type: String(type),
      bytes: Number(bytes),
      field,
      target: parent.target,
      reference: value,
    },
  ];
}

/**
 * Gives `typed` the line breaks of `original`. A textarea reports every line break as LF.
 * @type {(typed: string, original: string) => string}
 */
export const withLineBreaksOf = (typed, original) =>
  original.includes('\r\n') ? typed.replaceAll('\n', '\r\n') : typed;

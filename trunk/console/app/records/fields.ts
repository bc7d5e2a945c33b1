// Reads and compares the fields of contacts, events and bookmarks, which may hold any value.

import { fieldsOf } from '../model/values.js';
import type { Fields } from '../types.js';

export const textOf = (value: unknown) => (typeof value === 'string' ? value : '');

/** Like the export, this reads a single value as a list of one. */
export const listOf = (value: unknown): unknown[] => [value ?? []].flat();

export const textsOf = (value: unknown) => listOf(value).map(textOf).filter(Boolean);

export function timeOf(value: unknown): number | undefined {
  const ms = Date.parse(textOf(fieldsOf(value).$timestamp));
  return Number.isNaN(ms) ? undefined : ms;
}

export const timestamp = (ms: number) => ({ $timestamp: new Date(ms).toISOString() });

export const split = (text: string, separator: string) =>
  text
    .split(separator)
    .map((part) => part.trim())
    .filter(Boolean);

export const isSame = (left: unknown, right: unknown) =>
  JSON.stringify(left) === JSON.stringify(right);

const isBlank = (value: unknown) => [undefined, '', [], {}].some((blank) => isSame(value, blank));

export const withoutBlanks = (fields: Fields): Fields =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => !isBlank(value)));

/** The fields of `after` that differ from `before`. */
export const changedFields = (before: Fields, after: Fields): Fields =>
  Object.fromEntries(Object.entries(after).filter(([name, value]) => !isSame(value, before[name])));

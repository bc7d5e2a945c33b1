// JavaScript's values as JSON without loss, and back: `trunk/documents/schema/src/json.rs` says
// which.
//
// A number without a fraction is an integer, as in Firestore; integers beyond 2^53 are bigints.

import { RhizomeError } from './error.js';

/** Under this name, a class of values has the method that writes one as JSON, in every copy of this package. */
export const TO_TEXT = Symbol.for('@rhizome/sdk to text');

/** A date that knows its microseconds, which pods keep. */
export class Timestamp extends Date {
  /** @param {string | number | Date} date @param {number} [microseconds] those behind the milliseconds */
  constructor(date, microseconds = 0) {
    super(date);
    if (!Number.isInteger(microseconds) || microseconds < 0 || microseconds > 999) {
      throw RhizomeError.invalid(`Timestamp(): microseconds must be an integer from 0 to 999, got ${microseconds}`);
    }
    this.microseconds = microseconds;
  }

  /** Reads RFC 3339. */
  static parse(text) {
    const fraction = /\.(\d+)/.exec(text)?.[1] ?? '';
    return new Timestamp(text, Number(fraction.padEnd(6, '0').slice(3, 6)));
  }

  toISOString() {
    const micros = String(this.microseconds).padStart(3, '0');
    return super.toISOString().replace('Z', `${micros}Z`);
  }
}

/** A place on Earth, in degrees. */
export class GeoPoint {
  constructor(latitude, longitude) {
    this.latitude = latitude;
    this.longitude = longitude;
  }

  [TO_TEXT]() {
    return tagged('$geo', doubles([this.latitude, this.longitude]));
  }
}

/** Numbers that belong together, ordered by how many they are before what they are. */
export class Vector {
  constructor(values) {
    if (typeof values !== 'object') throw RhizomeError.invalid('Vector(): values must be an array, as in new Vector([1, 2, 3])');
    this.values = Array.from(values);
  }

  [TO_TEXT]() {
    return tagged('$vector', doubles(this.values));
  }
}

/** The objects that are being written, each within the one before. */
const entered = new Set();

/** The JSON text of a document's fields, or of a value. */
export function encode(value, at = '') {
  if (value === null || typeof value === 'boolean') return String(value);
  if (typeof value === 'string') return text(value, at);
  if (typeof value === 'number') return number(value);
  if (typeof value === 'bigint') return integer(value, at);
  if (typeof value !== 'object') throw refused(value, at);
  if (entered.has(value)) throw RhizomeError.invalid(`${named(at)} contains a circular reference`);
  entered.add(value);
  try {
    return special(value, at) ?? (Array.isArray(value) ? array(value, at) : map(value, at));
  } finally {
    entered.delete(value);
  }
}

/** The JSON text of a document's fields, which are a map and nothing else. */
export function encodeFields(fields) {
  if (fields === null || typeof fields !== 'object' || Array.isArray(fields)) throw refused(fields, '');
  return map(fields, '');
}

/** The members of a request that writes a document whole, or merges fields into it. */
export function encodeSet(fields, merge) {
  return `"fields":${encodeFields(fields)},"merge":${merge}`;
}

/** Short ASCII text that needs no escaping, such as most field names. */
const VERBATIM = /^[ !#-[\]-~]{0,32}$/;

function text(value, at) {
  if (VERBATIM.test(value)) return `"${value}"`;
  if (value.isWellFormed()) return JSON.stringify(value);
  throw RhizomeError.invalid(`${named(at)} contains an unpaired surrogate; repair the string with toWellFormed()`);
}

function number(value) {
  if (Number.isSafeInteger(value) && value !== 0) return String(value);
  if (Number.isNaN(value)) return '{"$double":"NaN"}';
  if (!Number.isFinite(value)) return `{"$double":"${value}"}`;
  if (Object.is(value, -0)) return '{"$double":"-0"}';
  const text = String(value);
  return Number.isSafeInteger(value) || /[.e]/.test(text) ? text : `${text}.0`;
}

function integer(value, at) {
  if (BigInt.asIntN(64, value) === value) return String(value);
  throw RhizomeError.invalid(`${named(at)} is outside the signed 64-bit integer range`);
}

/** A value with a name for what it is. */
export const tagged = (tag, text) => `{"${tag}":${text}}`;

/** Whatever is one value and not a map of its own. */
function special(value, at) {
  if (typeof value[TO_TEXT] === 'function') return value[TO_TEXT](at);
  // `instanceof` misses those of another realm: a frame, or the sandbox of a test runner.
  const kind = Object.prototype.toString.call(value);
  if (value instanceof Date || kind === '[object Date]') {
    if (Number.isNaN(value.getTime())) throw RhizomeError.invalid(`${named(at)} is an invalid Date`);
    return tagged('$timestamp', JSON.stringify(value.toISOString()));
  }
  if (kind === '[object Uint8Array]') return tagged('$bytes', JSON.stringify(value.toBase64()));
  return undefined;
}

function array(values, at) {
  let [items, n] = ['', 0];
  for (const value of values) items += `${items && ','}${encode(value, `${at}[${n++}]`)}`;
  return `[${items}]`;
}

/** Whether a value is a map, and no object of some class. */
export function isMap(value) {
  if (value === null || typeof value !== 'object') return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function map(fields, at) {
  if (!isMap(fields)) throw refused(fields, at);
  const names = Object.keys(fields);
  let members = '';
  for (const name of names) {
    const path = at ? `${at}.${name}` : name;
    members += `${members && ','}${text(name, path)}:${encode(fields[name], path)}`;
  }
  const all = `{${members}}`;
  // A document is never taken for a tag; a map in it would be.
  return at && names.length === 1 && names[0].startsWith('$') ? `{"$map":${all}}` : all;
}

/** Numbers as doubles, whole or not. */
export function doubles(values) {
  return `[${values.map((value) => number(value).replace(/^-?\d+$/, '$&.0')).join()}]`;
}

const named = (at) => (at ? `field \`${at}\`` : 'the document');

function refused(value, at) {
  const what = value === undefined ? 'is undefined' : `has type ${value === null ? 'null' : (value.constructor?.name ?? typeof value)}`;
  return RhizomeError.invalid(`${named(at)} ${what}, which cannot be stored`);
}

/** Stands before a long integer while JSON is parsed: no text in a document can begin with it. */
const INTEGER = `${crypto.getRandomValues(new Uint32Array(4))} `;

/** Parses JSON; integers that a number cannot hold become bigints. */
export function parse(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const long = /"(?:[^"\\]|\\.)*"|(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;
  const marked = text.replace(long, (found) => (found[0] === '"' ? found : `"${INTEGER}${found}"`));
  return JSON.parse(marked, (_, value) => {
    if (typeof value !== 'string' || !value.startsWith(INTEGER)) return value;
    const exact = BigInt(value.slice(INTEGER.length));
    return BigInt(Number(exact)) === exact && Number.isSafeInteger(Number(exact)) ? Number(exact) : exact;
  });
}

/** A value as apps have it; `tags` reads those that have a name for what they are. */
export function decode(json, tags) {
  if (json === null || typeof json !== 'object') return tags.plain ? tags.plain(json) : json;
  if (Array.isArray(json)) return json.map((value) => decode(value, tags));
  const names = Object.keys(json);
  const read = names.length === 1 && names[0][0] === '$' && tags[names[0]];
  return read ? read(json[names[0]], tags) : decodeFields(json, tags);
}

/** The fields of a document, which is never a tag itself. */
export function decodeFields(json, tags) {
  return Object.fromEntries(Object.entries(json).map(([name, value]) => [name, decode(value, tags)]));
}

/** How values are read that are the same for everybody. */
export const TAGS = {
  $timestamp: (text) => Timestamp.parse(text),
  $bytes: (text) => Uint8Array.fromBase64(text),
  $geo: (place) => new GeoPoint(...place.map(toDouble)),
  $vector: (values) => new Vector(values.map(toDouble)),
  $double: (text) => Number(text),
  $map: (fields, tags) => decodeFields(fields, tags),
};

/** A number of a place or a vector. */
export const toDouble = (json) => (typeof json === 'number' ? json : Number(json.$double ?? json));

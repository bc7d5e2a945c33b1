// Values that JavaScript has no type for. They have no private fields, which whatever compares or copies
// objects of any class would miss.

import { shared } from '../copies.js';
import { opaque } from '../opaque.js';
import { TO_TEXT, base64, doubles, tagged } from '../values.js';
import { FirestoreError, invalid } from './error.js';

const SECONDS_MIN = -62_135_596_800; // The year 1.
const SECONDS_MAX = 253_402_300_800; // The year 10,000, which is out.
const NANOS = 1_000_000_000;
const NANOS_WHOLE = BigInt(NANOS);

/** An instant. Documents keep microseconds of it. */
export class Timestamp {
  static {
    shared(this, 'Timestamp');
  }

  constructor(seconds, nanoseconds) {
    if (!(nanoseconds >= 0 && nanoseconds < NANOS)) {
      throw invalid(`Timestamp nanoseconds out of range: ${nanoseconds}`);
    }
    if (!(seconds >= SECONDS_MIN && seconds < SECONDS_MAX)) {
      throw invalid(`Timestamp seconds out of range: ${seconds}`);
    }
    this.seconds = seconds;
    this.nanoseconds = nanoseconds;
  }

  static now() {
    return Timestamp.fromMillis(Date.now());
  }

  static fromDate(date) {
    return Timestamp.fromMillis(date.getTime());
  }

  static fromMillis(milliseconds) {
    const seconds = Math.floor(milliseconds / 1000);
    return new Timestamp(seconds, Math.floor((milliseconds - seconds * 1000) * 1_000_000));
  }

  /** Of a `Temporal.Instant`. */
  static fromInstant(instant) {
    const nanos = instant?.epochNanoseconds;
    if (typeof nanos !== 'bigint') throw invalid('Invalid Temporal.Instant object provided.');
    const rest = ((nanos % NANOS_WHOLE) + NANOS_WHOLE) % NANOS_WHOLE;
    return new Timestamp(Number((nanos - rest) / NANOS_WHOLE), Number(rest));
  }

  /** Reads RFC 3339. */
  static _parse(text) {
    const [, whole, fraction = ''] = /^(.*?)(?:\.(\d+))?Z$/.exec(text);
    return new Timestamp(Date.parse(`${whole}Z`) / 1000, Number(fraction.padEnd(9, '0')));
  }

  toDate() {
    return new Date(this.toMillis());
  }

  toMillis() {
    return this.seconds * 1000 + this.nanoseconds / 1_000_000;
  }

  /** As a `Temporal.Instant`, where there is such a thing. */
  toInstant() {
    if (!globalThis.Temporal) {
      const message = 'The Temporal object is not available in the current environment.';
      throw new FirestoreError('failed-precondition', message);
    }
    const nanos = BigInt(this.seconds) * NANOS_WHOLE + BigInt(this.nanoseconds);
    return Temporal.Instant.fromEpochNanoseconds(nanos);
  }

  isEqual(other) {
    return other.seconds === this.seconds && other.nanoseconds === this.nanoseconds;
  }

  toString() {
    return `Timestamp(seconds=${this.seconds}, nanoseconds=${this.nanoseconds})`;
  }

  toJSON() {
    return { type: 'firestore/timestamp/1.0', seconds: this.seconds, nanoseconds: this.nanoseconds };
  }

  static fromJSON({ seconds, nanoseconds }) {
    return new Timestamp(seconds, nanoseconds);
  }

  /** Sorts as the instants do. */
  valueOf() {
    const seconds = String(this.seconds - SECONDS_MIN).padStart(12, '0');
    return `${seconds}.${String(this.nanoseconds).padStart(9, '0')}`;
  }

  [TO_TEXT]() {
    const whole = new Date(this.seconds * 1000).toISOString().slice(0, 19);
    const micros = String(Math.floor(this.nanoseconds)).padStart(9, '0').slice(0, 6).replace(/0+$/, '');
    return tagged('$timestamp', `"${whole}${micros && `.${micros}`}Z"`);
  }
}

/** Apps pass on a number as a form gave it, as a text. */
export function numeric(given) {
  const isNumber = typeof given === 'string' && given.trim() !== '' && Number.isFinite(Number(given));
  return isNumber ? Number(given) : given;
}

/** A place on Earth, in degrees. */
export class GeoPoint {
  static {
    shared(this, 'GeoPoint');
  }

  constructor(...degrees) {
    const [latitude, longitude] = degrees.map(numeric);
    const within = (value, limit) => Number.isFinite(value) && Math.abs(value) <= limit;
    if (!within(latitude, 90)) {
      throw invalid(`Latitude must be a number between -90 and 90, but was: ${latitude}`);
    }
    if (!within(longitude, 180)) {
      throw invalid(`Longitude must be a number between -180 and 180, but was: ${longitude}`);
    }
    this.latitude = latitude;
    this.longitude = longitude;
  }

  isEqual(other) {
    return this.latitude === other.latitude && this.longitude === other.longitude;
  }

  toJSON() {
    return { latitude: this.latitude, longitude: this.longitude, type: 'firestore/geoPoint/1.0' };
  }

  static fromJSON({ latitude, longitude }) {
    return new GeoPoint(latitude, longitude);
  }

  [TO_TEXT]() {
    return tagged('$geo', doubles([this.latitude, this.longitude]));
  }
}

/** Bytes that nobody changes. */
export class Bytes {
  static {
    opaque(this);
    shared(this, 'Bytes');
  }

  constructor(bytes) {
    this._bytes = bytes;
  }

  static fromBase64String(text) {
    try {
      return new Bytes(Uint8Array.from(atob(text), (one) => one.charCodeAt(0)));
    } catch (error) {
      throw invalid(`Failed to construct data from Base64 string: ${error}`);
    }
  }

  static fromUint8Array(bytes) {
    return new Bytes(new Uint8Array(bytes));
  }

  toBase64() {
    return base64(this._bytes);
  }

  toUint8Array() {
    return this._bytes.slice();
  }

  toString() {
    return `Bytes(base64: ${this.toBase64()})`;
  }

  isEqual(other) {
    return this.toBase64() === other.toBase64();
  }

  toJSON() {
    return { type: 'firestore/bytes/1.0', bytes: this.toBase64() };
  }

  static fromJSON({ bytes }) {
    return Bytes.fromBase64String(bytes);
  }

  [TO_TEXT]() {
    return tagged('$bytes', `"${this.toBase64()}"`);
  }
}

/** Numbers that belong together. */
export class VectorValue {
  static {
    opaque(this);
    shared(this, 'VectorValue');
  }

  constructor(values = []) {
    this._values = [...values];
  }

  toArray() {
    return [...this._values];
  }

  isEqual(other) {
    const values = other.toArray();
    return values.length === this._values.length && values.every((one, at) => one === this._values[at]);
  }

  toJSON() {
    return { type: 'firestore/vectorValue/1.0', vectorValues: this.toArray() };
  }

  static fromJSON({ vectorValues }) {
    return new VectorValue(vectorValues);
  }

  [TO_TEXT]() {
    return tagged('$vector', doubles(this._values));
  }
}

export const vector = (values) => new VectorValue(values);

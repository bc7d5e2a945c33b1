// Values that JavaScript has no type for. They have no private fields, which whatever compares or copies
// objects of any class would miss.

import { shared } from '../copies.js';
import { opaque } from '../opaque.js';
import { TO_TEXT, doubles, tagged } from '../values.js';
import { FirestoreError, checkedJson, invalid, mustBe } from './error.js';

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
      throw mustBe('Timestamp(): nanoseconds', 'from 0 to 999,999,999', nanoseconds);
    }
    if (!(seconds >= SECONDS_MIN && seconds < SECONDS_MAX)) {
      throw mustBe('Timestamp(): seconds', 'within the years 1 to 9999', seconds);
    }
    this.seconds = seconds;
    this.nanoseconds = nanoseconds;
  }

  static now() {
    return Timestamp.fromMillis(Date.now());
  }

  static fromDate(date) {
    if (typeof date?.getTime !== 'function') throw mustBe('Timestamp.fromDate(): date', 'a Date', date);
    return Timestamp.fromMillis(date.getTime());
  }

  static fromMillis(milliseconds) {
    const seconds = Math.floor(milliseconds / 1000);
    return new Timestamp(seconds, Math.floor((milliseconds - seconds * 1000) * 1_000_000));
  }

  /** Of a `Temporal.Instant`. */
  static fromInstant(instant) {
    const nanos = instant?.epochNanoseconds;
    if (typeof nanos !== 'bigint') throw mustBe('Timestamp.fromInstant(): instant', 'a Temporal.Instant', instant);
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
      const message = 'Timestamp.toInstant(): this runtime has no Temporal; use toDate() or a polyfill';
      throw new FirestoreError('failed-precondition', message);
    }
    const nanos = BigInt(this.seconds) * NANOS_WHOLE + BigInt(this.nanoseconds);
    return Temporal.Instant.fromEpochNanoseconds(nanos);
  }

  isEqual(other) {
    return other?.seconds === this.seconds && other.nanoseconds === this.nanoseconds;
  }

  toString() {
    return `Timestamp(seconds=${this.seconds}, nanoseconds=${this.nanoseconds})`;
  }

  toJSON() {
    return { type: 'firestore/timestamp/1.0', seconds: this.seconds, nanoseconds: this.nanoseconds };
  }

  static fromJSON(json) {
    const { seconds, nanoseconds } = checkedJson('Timestamp', json, { seconds: 'number', nanoseconds: 'number' });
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
      throw mustBe('GeoPoint(): latitude', 'a number from -90 to 90', latitude);
    }
    if (!within(longitude, 180)) {
      throw mustBe('GeoPoint(): longitude', 'a number from -180 to 180', longitude);
    }
    this.latitude = latitude;
    this.longitude = longitude;
  }

  isEqual(other) {
    return this.latitude === other?.latitude && this.longitude === other.longitude;
  }

  toJSON() {
    return { latitude: this.latitude, longitude: this.longitude, type: 'firestore/geoPoint/1.0' };
  }

  static fromJSON(json) {
    const { latitude, longitude } = checkedJson('GeoPoint', json, { latitude: 'number', longitude: 'number' });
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
      return new Bytes(Uint8Array.fromBase64(text));
    } catch (error) {
      throw invalid(`Bytes.fromBase64String(): the argument is not valid Base64: ${error.message}`);
    }
  }

  static fromUint8Array(bytes) {
    return new Bytes(new Uint8Array(bytes));
  }

  toBase64() {
    return this._bytes.toBase64();
  }

  toUint8Array() {
    return this._bytes.slice();
  }

  toString() {
    return `Bytes(base64: ${this.toBase64()})`;
  }

  isEqual(other) {
    return this.toBase64() === other?.toBase64?.();
  }

  toJSON() {
    return { type: 'firestore/bytes/1.0', bytes: this.toBase64() };
  }

  static fromJSON(json) {
    const { bytes } = checkedJson('Bytes', json, { bytes: 'string' });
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
    const values = other?.toArray?.();
    return values?.length === this._values.length && values.every((one, at) => one === this._values[at]);
  }

  toJSON() {
    return { type: 'firestore/vectorValue/1.0', vectorValues: this.toArray() };
  }

  static fromJSON(json) {
    const { vectorValues } = checkedJson('VectorValue', json, { vectorValues: 'array' });
    return new VectorValue(vectorValues);
  }

  [TO_TEXT]() {
    return tagged('$vector', doubles(this._values));
  }
}

export const vector = (values) => new VectorValue(values);

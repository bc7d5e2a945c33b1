// A reducer written in JavaScript. States are JSON text, so a handler cannot change an earlier one.

/** @import { Reducer } from './index.js' */
/** @import { Machine } from './internal.js' */
import { RhizomeError } from '../error.js';
import { decode, encode, parse } from '../values.js';
import { STATE_BYTES_MAX } from './fold.js';

class Rejection {
  /** @param {unknown} reason */
  constructor(reason) {
    this.rejected = String(reason);
  }
}

/** @param {unknown} reason */
const reject = (reason = 'rejected') => new Rejection(reason);

/** @param {unknown} state */
function store(state) {
  if (state === undefined) throw new TypeError('the handler must return the state');
  const text = encode(state, 'state');
  if (text.length > STATE_BYTES_MAX / 3 && new Blob([text]).size > STATE_BYTES_MAX) {
    throw new RangeError(`its state exceeds ${STATE_BYTES_MAX} bytes`);
  }
  return text;
}

/** @type {(reducer: Reducer<unknown, Record<string, unknown>>, tags: object) => Machine} */
export function scriptMachine({ name, version, init, on, migrate }, tags) {
  if (typeof name !== 'string' || !name || !Number.isSafeInteger(version) || init === undefined) {
    throw RhizomeError.invalid('reduce(): a reducer needs a `name`, an integer `version` and `init`');
  }
  const handlers = new Map(Object.entries(on ?? {}));
  if (handlers.size === 0 || [...handlers.values()].some((handler) => typeof handler !== 'function')) {
    throw RhizomeError.invalid('reduce(): `on` must map event types to functions');
  }
  /** @param {string} state */
  const load = (state) => decode(parse(state), tags);
  return {
    name,
    version: String(version),
    cbor: false,
    init: store(init),
    handles: (type) => handlers.has(type),
    async step(state, { app, stream, id, type, key, author, data, time }) {
      const handler = handlers.get(type);
      if (!handler) return reject(`unknown event type \`${type}\``);
      const event = { app, stream, id, type, key, author, data: decode(data, tags), time: new Date(time), reject };
      const next = handler(load(state), event);
      return next instanceof Rejection ? next : store(next);
    },
    async migrate(state, from) {
      const next = Number.isInteger(Number(from)) ? migrate?.(load(state), Number(from)) : undefined;
      return next === undefined ? undefined : store(next);
    },
    decode: async (states) => states.map(load),
    close() {},
  };
}

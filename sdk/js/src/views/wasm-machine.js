// A WebAssembly reducer, run in a worker that is terminated at a deadline (`docs/format/stream.md`).

/** @import { WasmReducer } from './index.js' */
/** @import { Machine } from './internal.js' */
/** @import { Stream } from './stream.js' */
/** @typedef {{ output?: Uint8Array, error?: string }} Reply */
import { RhizomeError } from '../error.js';
import { platform } from '../platform.js';
import { TAGS, decode } from '../values.js';
import { STATE_BYTES_MAX, stopped } from './fold.js';
import { cidOf } from './hash.js';

const MODULE_BYTES_MAX = 1_000_000;
const PAGES_MAX = 1024;

/** The worker's message handler. It is text, so that bundlers need no configuration. */
const HANDLER = `({ module, name, inputs }) => {
  try {
    const { exports } = new WebAssembly.Instance(module);
    const view = (at, length) => new Uint8Array(exports.memory.buffer, at >>> 0, length);
    const packed = exports[name]?.(...inputs.flatMap((input) => {
      const at = exports.alloc(input.length);
      view(at, input.length).set(input);
      return [at, input.length];
    }));
    if (packed === undefined || packed < 0n) return {};
    const length = Number(packed & 0xffffffffn);
    if (length > ${STATE_BYTES_MAX}) return { error: 'its state exceeds ${STATE_BYTES_MAX} bytes' };
    return { output: view(Number(packed >> 32n), length).slice() };
  } catch (error) {
    return { error: 'it trapped: ' + error.message };
  }
}`;

/** @type {(reducer: WasmReducer<unknown>, first: Stream, tags: object) => Promise<Machine>} */
export async function wasmMachine({ wasm, name: given, timeoutMs = 5_000 }, first, tags) {
  const found = typeof wasm === 'string' ? await installed(first, wasm) : { id: undefined, bytes: new Uint8Array(wasm) };
  const version = await cidOf(found.bytes);
  const name = given ?? found.id ?? version;
  const sandbox = new Sandbox(await compile(found.bytes), timeoutMs);
  const init = await sandbox.call('init').catch((error) => error);
  if (typeof init !== 'string') {
    sandbox.close();
    throw stopped(name, 'in `init`', init ?? 'it returned no state');
  }
  return {
    name,
    version,
    cbor: true,
    init,
    step: async (state, event) => (await sandbox.call('step', state, event.cbor)) ?? { rejected: 'rejected by the module' },
    migrate: (state, from) => sandbox.call('migrate', state, new TextEncoder().encode(from).toBase64()),
    async decode(states) {
      const decoded = [];
      for (let [start, end] = [0, 0]; start < states.length; start = end) {
        for (let length = 0; end < states.length && length < STATE_BYTES_MAX; end += 1) length += states[end].length + 3;
        /** @type {{ values: unknown[] }} */
        const { values } = await first._ask('reducer.decode', { states: states.slice(start, end) });
        for (const value of values) decoded.push(decode(value, tags));
      }
      return decoded;
    },
    close: () => sandbox.close(),
  };
}

class Sandbox {
  /** @type {{ postMessage(message: object): void, terminate(): unknown } | undefined} */
  #worker;
  /** @type {(reply: Reply) => void} */
  #settle = () => {};

  /**
   * @param {WebAssembly.Module} module
   * @param {number} timeoutMs
   */
  constructor(module, timeoutMs) {
    this.module = module;
    this.timeoutMs = timeoutMs;
  }

  /** @type {(name: string, ...inputs: string[]) => Promise<string | undefined>} */
  async call(name, ...inputs) {
    if (!this.#worker) {
      const { startWorker } = /** @type {typeof import('../platform/browser.js')} */ (await platform());
      const worker = startWorker(HANDLER, (/** @type {Reply} */ reply) => this.#worker === worker && this.#settle(reply));
      this.#worker = worker;
      // Starting a worker does not count towards the module's deadline.
      await this.#reply(60_000);
    }
    this.#worker?.postMessage({ module: this.module, name, inputs: inputs.map(TAGS.$bytes) });
    const output = await this.#reply(this.timeoutMs);
    return output?.toBase64();
  }

  close() {
    this.#worker?.terminate();
    this.#worker = undefined;
  }

  /** @param {number} ms */
  async #reply(ms) {
    const timer = setTimeout(() => this.#settle({ error: `it ran for more than ${ms} ms` }), ms);
    /** @type {Reply} */
    const { output, error } = await new Promise((resolve) => (this.#settle = resolve));
    clearTimeout(timer);
    if (!error) return output;
    this.close();
    throw new Error(error);
  }
}

/** @type {(stream: Stream, cid: string) => Promise<{ id: string, bytes: Uint8Array }>} */
async function installed({ _db: db }, cid) {
  for (const { id, data } of await db.collection('rhizome.reducers').where('cid', '==', cid).get()) {
    if (data.module instanceof Uint8Array && (await cidOf(data.module)) === cid) return { id, bytes: data.module };
  }
  const message = `reduce(): module ${cid} is not installed in ${db.app}`;
  throw new RhizomeError({ code: 'not-found', id: 'RZ-0110', message, hint: 'rhizome reducer add, or pass the bytes' });
}

/** @param {Uint8Array} bytes */
async function compile(bytes) {
  /** @param {string} why */
  const invalid = (why) => RhizomeError.invalid(`invalid reducer module: ${why}`);
  if (bytes.length > MODULE_BYTES_MAX) throw invalid(`it exceeds ${MODULE_BYTES_MAX} bytes`);
  const module = await WebAssembly.compile(new Uint8Array(bytes)).catch((error) => Promise.reject(invalid(error.message)));
  if (WebAssembly.Module.imports(module).length > 0) throw invalid('reducers cannot have imports');
  const exported = WebAssembly.Module.exports(module).map(({ name }) => name);
  const missing = ['memory', 'alloc', 'init', 'step'].find((name) => !exported.includes(name));
  if (missing) throw invalid(`it must export \`${missing}\``);
  if (!hasBoundedMemory(bytes)) throw invalid('its `memory` must declare a maximum of at most 64 MiB');
  return module;
}

/**
 * Engines do not report a memory's limits, so they are read from the already validated module.
 * @param {Uint8Array} bytes
 */
function hasBoundedMemory(bytes) {
  const MEMORY_SECTION = 5;
  let at = 8;
  /** @type {() => number} */
  const leb128 = () => (bytes[at] < 0x80 ? bytes[at++] : bytes[at++] - 0x80 + 0x80 * leb128());
  while (bytes[at++] !== MEMORY_SECTION) {
    if (at >= bytes.length) return false;
    at = leb128() + at;
  }
  const [, count, flags] = [leb128(), leb128(), leb128(), leb128()];
  return count === 1 && flags === 1 && leb128() <= PAGES_MAX;
}

// A reducer as apps hold it: decoded states, listeners, and one operation at a time.

/** @import { Reduced, Reducer, WasmReducer } from './index.js' */
/** @import { Machine } from './internal.js' */
/** @typedef {{ listener: (result: Reduced<unknown>) => void, fail: (error: unknown) => void, last?: object }} Watcher */
import { checkFunction } from '../arguments.js';
import { RhizomeError } from '../error.js';
import { isolated, unheard } from '../isolated.js';
import { opaque } from '../opaque.js';
import { TAGS } from '../values.js';
import { compact } from './compact.js';
import { Run } from './run.js';
import { scriptMachine } from './script-machine.js';
import { Stream } from './stream.js';
import { wasmMachine } from './wasm-machine.js';

/** @param {Reducer<unknown, Record<string, unknown>> | WasmReducer<unknown>} reducer */
export function reduce(reducer) {
  /** @type {unknown[]} */
  const from = Array.isArray(reducer?.from) ? [...reducer.from] : [];
  if (from.length === 0 || !from.every((stream) => stream instanceof Stream)) {
    throw RhizomeError.invalid('reduce(): `from` must be a non-empty array of `db.stream(name)`');
  }
  const tags = { ...TAGS, $reference: (/** @type {string} */ path) => from[0]._db.doc(path) };
  if ('wasm' in reducer) return new Reduction(from, () => wasmMachine(reducer, from[0], tags));
  const machine = scriptMachine(reducer, tags);
  return new Reduction(from, async () => machine);
}

class Reduction {
  static {
    opaque(this);
  }

  #from;
  #load;
  /** @type {Machine | undefined} */
  #machine;
  /** @type {Run | undefined} */
  #run;
  /** @type {Promise<unknown>} */
  #queue = Promise.resolve();
  /** @type {Map<string, unknown>} */
  #states = new Map();
  /** @type {Reduced<unknown> | undefined} */
  #result;
  /** @type {Set<Watcher>} */
  #watchers = new Set();
  /** @type {(() => void)[]} */
  #signals = [];
  #isScheduled = false;

  /**
   * @param {Stream[]} from
   * @param {() => Promise<Machine>} load
   */
  constructor(from, load) {
    this.#from = from;
    this.#load = load;
  }

  get() {
    return this.#enqueue((run) => this.#refresh(run));
  }

  /** @type {(listener: Watcher['listener'], fail?: Watcher['fail']) => () => void} */
  watch(listener, fail = unheard) {
    checkFunction('watch(): listener', listener);
    const watcher = { listener, fail };
    const [changed, failed] = [this.#schedule.bind(this), this.#fail.bind(this)];
    if (this.#watchers.add(watcher).size > 1) changed();
    else this.#signals = this.#from.map((stream) => stream._watch(changed, failed));
    return () => {
      if (this.#watchers.delete(watcher) && this.#watchers.size === 0) this.#stop();
    };
  }

  verify() {
    return this.#enqueue(async (run) => {
      const verified = await run.verify();
      await this.#refresh(run);
      return verified;
    });
  }

  compact() {
    // States that cannot be decoded must not replace the events.
    return this.#enqueue((run) => this.#refresh(run).then(() => compact(run)));
  }

  async close() {
    this.#stop();
    await (this.#queue = this.#queue.then(() => this.#machine?.close()));
  }

  /** @type {<T>(work: (run: Run) => Promise<T>) => Promise<T>} */
  #enqueue(work) {
    const done = this.#queue.then(async () => {
      this.#machine ??= await this.#load();
      return work((this.#run ??= await Run.open(this.#machine, this.#from)));
    });
    this.#queue = done.catch(() => {});
    return done;
  }

  /** Any number of signals during one refresh cause one more. */
  #schedule() {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#queue.then(() => (this.#isScheduled = false));
    this.get().catch((error) => this.#fail(error));
  }

  /** @param {Run} run */
  async #refresh(run) {
    await run.refresh();
    const { machine, changed, pending, applied } = run;
    if (!this.#result || changed.size > 0 || pending !== this.#result.pending) {
      const keys = [...changed];
      const [init, ...values] = await machine.decode([machine.init, ...keys.map((key) => run.state(key) ?? machine.init)]);
      const states = this.#states;
      keys.forEach((key, at) => (run.state(key) === undefined ? states.delete(key) : states.set(key, values[at])));
      changed.clear();
      const skipped = [...run.committed.cursor.skipped, ...run.overlay.cursor.skipped];
      this.#result = { state: states.has('') ? states.get('') : init, states, pending, skipped, applied };
    }
    const result = this.#result;
    for (const watcher of this.#watchers) {
      if (watcher.last !== result) isolated(() => watcher.listener((watcher.last = result)));
    }
    return result;
  }

  /** @param {unknown} error */
  #fail(error) {
    const watchers = [...this.#watchers];
    this.#stop();
    // Closing a pod ends its listeners silently.
    if (error instanceof RhizomeError && error.message.endsWith('pod was closed')) return;
    for (const { fail } of watchers) isolated(() => fail(error));
  }

  #stop() {
    this.#watchers.clear();
    for (const stop of this.#signals.splice(0)) stop();
  }
}

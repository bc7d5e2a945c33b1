// The leading tab's side of the worker (`main.js`): a `Router` whose replicas run there.

/** @import { Methods } from './main.js' */
import { cacheLimit } from '../disks/blocks.js';
import { RhizomeError, closed } from '../error.js';
import { isolated } from '../isolated.js';
import { devServer } from '../neighbours.js';
import { compiledReplica } from '../wasm.js';
import { connectPort } from './port.js';

const START_TIMEOUT_MS = 30_000;

/** The page does not try again once the browser, its policy or the bundler has refused the worker. */
let isUnavailable = false;

/** Bundlers copy the file. With the URL inside `new Worker()`, they would build it again. */
let scriptUrl = () => /** @type {string | URL} */ (new URL('../../wasm/rhizome_worker.js', import.meta.url));

/**
 * For a page that requires Trusted Types.
 * @param {() => string} url
 */
export function setWorkerUrl(url) {
  scriptUrl = url;
}

/** @typedef {{ hear(event: never): void, fail?(error: RhizomeError): void }} Listener */

export class RemoteRouter {
  #worker;
  #send;
  #lastId = 0;
  /** @type {Map<number, { resolve(value: never): void, reject(error: Error): void }>} */
  #calls = new Map();
  /** @type {Map<number, Listener>} */
  #listeners = new Map();
  /** @type {Map<string, string | undefined>} The stored responses. Only earlier leaders' have their text. */
  #answers = new Map();
  #ended = new AbortController();

  /** What `Tabs` needs of the identity's disk. */
  disk = {
    behind: '',
    doubted() {},
    answer: (/** @type {string} */ key) => this.#answers.get(key),
    answered: () => [...this.#answers.keys()],
    note: (/** @type {string} */ name) => this.#call('note', name),
    keepNote: (/** @type {string} */ name, /** @type {string} */ text) => this.#call('keepNote', name, text),
  };

  /** @param {Worker} worker */
  constructor(worker) {
    this.#worker = worker;
    this.#send = connectPort(worker, this.#receive);
    // A worker in the back/forward cache would keep its files locked.
    globalThis.addEventListener('pagehide', () => this.terminate(), { signal: this.#ended.signal });
  }

  /** Starts a worker. Resolves with `undefined` where that, or its file system, is not available. */
  static async start() {
    if (isUnavailable || !globalThis.Worker || !navigator.storage?.getDirectory || devServer()) return undefined;
    /** @type {RemoteRouter | undefined} */
    let remote;
    const timer = setTimeout(() => remote?.terminate(), START_TIMEOUT_MS);
    try {
      const worker = new Worker(scriptUrl(), { type: 'module', name: 'rhizome' });
      remote = new RemoteRouter(worker);
      worker.onerror = () => remote?.terminate();
      await remote.#call('start', await compiledReplica(), cacheLimit.bytes);
      worker.onerror = null;
      return remote;
    } catch {
      remote?.terminate();
      isUnavailable = true;
      console.warn('Rhizome: cannot start the storage worker, so this large pod stays in memory.');
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Resolves with the mark of the pod's storage. Ends the worker if it fails.
   * @param {Parameters<Methods['open']>[0]} options
   */
  async open(options) {
    try {
      const { mark, behind, answers } = await this.#call('open', options);
      this.disk.behind = behind;
      for (const [key, answer] of answers) this.#answers.set(key, answer);
      return mark;
    } catch (error) {
      this.terminate();
      throw error;
    }
  }

  /**
   * Brings a newly linked disk up to date, and ends the worker.
   * @param {string} name
   */
  download(name) {
    return this.#call('download', name).finally(() => this.terminate());
  }

  /** @param {string} method @param {string} request @param {string} key @param {boolean} store */
  ask(method, request, key, store) {
    if (store && !this.#answers.has(key)) this.#answers.set(key, undefined);
    return this.#call('ask', method, request, key, store);
  }

  /** @param {string} request @param {Listener['hear']} hear @param {Listener['fail']} fail @param {string} [method] */
  watch(request, hear, fail, method) {
    return this.#listen({ hear, fail }, (id) => this.#call('watch', id, request, method));
  }

  /** @param {Listener['hear']} hear */
  watchStanding(hear) {
    return this.#listen({ hear }, (id) => this.#call('watchStanding', id));
  }

  /** @param {Listener} listener @param {(id: number) => Promise<unknown>} start */
  #listen(listener, start) {
    const id = (this.#lastId += 1);
    this.#listeners.set(id, listener);
    start(id).catch((error) => this.#listeners.has(id) && !this.#ended.signal.aborted && listener.fail?.(error));
    return () => void (this.#listeners.delete(id) && this.#call('unwatch', id).catch(() => {}));
  }

  /** @param {(key: string) => boolean} isOver */
  forgetAnswers(isOver) {
    const keys = [...this.#answers.keys()].filter((key) => isOver(key) && this.#answers.delete(key));
    if (keys.length > 0) this.#call('forgetAnswers', keys).catch(() => {});
  }

  /** @param {boolean} isOnline */
  setOnline(isOnline) {
    this.#call('setOnline', isOnline).catch(() => {});
  }

  standing() {
    return this.#call('standing');
  }

  genesis() {
    return this.#call('genesis');
  }

  async close() {
    if (!this.#ended.signal.aborted) await this.#call('close').finally(() => this.terminate());
  }

  /** Ends the worker at once. Its acknowledged writes are durable. */
  terminate() {
    this.#ended.abort();
    this.#worker.terminate();
    this.#listeners.clear();
    for (const { reject } of this.#calls.values()) reject(interrupted());
    this.#calls.clear();
  }

  /**
   * @template {keyof Methods} Name
   * @param {Name} method @param {Parameters<Methods[Name]>} values
   * @returns {Promise<Awaited<ReturnType<Methods[Name]>>>}
   */
  #call(method, ...values) {
    if (this.#ended.signal.aborted) return Promise.reject(closed());
    const id = (this.#lastId += 1);
    this.#send(id, method, values);
    return new Promise((resolve, reject) => this.#calls.set(id, { resolve, reject }));
  }

  /** @param {string} kind @param {number} id @param {never} value */
  #receive = (kind, id, value) => {
    const [call, listener] = [this.#calls.get(id), this.#listeners.get(id)];
    this.#calls.delete(id);
    if (kind === 'result') call?.resolve(value);
    else if (kind === 'error') call?.reject(new RhizomeError(value));
    else if (kind === 'event') isolated(() => listener?.hear(value));
    else if (kind === 'failure') isolated(() => listener?.fail?.(new RhizomeError(value)));
    else this.disk.doubted();
  };
}

const interrupted = () => closed('request interrupted: the pod was closed; a write in flight may have been saved');

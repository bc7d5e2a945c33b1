// An identity's replica together with those of its spaces, behind the interface of one `Pod`.
// `sdk/wasm/src/spaces/routing.rs` chooses the replica for each request.

/** @import { Pod } from '../../pod.js' */
/** @import { LocalNetwork, Storage } from './types.js' */
import { Upkeep } from '../../account/upkeep.js';
import { dataOf, refusal } from '../../error.js';
import { flushAll } from '../../group-commit.js';
import { SpaceHost } from './host.js';
import { memoryStorage } from './memory-storage.js';
import { RoutedWatch } from './routed-watch.js';

export class Router {
  #identity;
  #host;
  #upkeep;
  #hasBindings = false;
  /** @type {Set<string>} */
  #spaceMethods;
  /** @type {Map<string | null, Promise<unknown>>} The last request that waits for each replica. */
  #waiting = new Map();
  /** @type {Set<RoutedWatch>} */
  #watches = new Set();

  /** @param {Pod} identity @param {Storage} storage @param {LocalNetwork} [local] */
  constructor(identity, storage = memoryStorage(), local = undefined) {
    this.#identity = identity;
    this.#host = new SpaceHost(identity, storage, local, () => this.#reroute());
    this.#spaceMethods = new Set(identity.read('spaces.start', { isLocal: local !== undefined }));
    this.#upkeep = new Upkeep(identity);
    identity.onMembership = () => this.#refresh();
    this.#refresh();
  }

  #refresh() {
    try {
      this.#hasBindings = this.#identity.step('spaces.refresh');
      this.#upkeep.schedule();
    } catch (error) {
      console.error('Rhizome: cannot read the list of spaces.', error);
    }
    this.#reroute();
  }

  #reroute() {
    for (const watch of this.#watches) watch.reroute();
  }

  /**
   * As `Pod.ask`. With the `key` of another tab's request, the response is stored with the write,
   * so that a retry after a failover does not apply it twice.
   * @type {(method: string, request: string, key?: string, store?: boolean) => Promise<string>}
   */
  ask(method, request, key, store = false) {
    /** @param {Pod} pod */
    const forward = (pod) => {
      const keep = store ? (/** @type {string} */ answer) => pod.disk.keepAnswer(key, answer) : undefined;
      const known = key && pod.disk.answer(key);
      return known ? Promise.resolve(known) : pod.ask(method, request, keep);
    };
    if (method === 'account.peers') {
      return Promise.resolve(JSON.stringify({ ok: true, data: this.#identity.peers }));
    }
    const isSpaceMethod = this.#spaceMethods.has(method);
    if (!isSpaceMethod && !this.#mayBeRouted(request)) return forward(this.#identity);
    return this.#route(method, request, (space, warnings) => {
      const pod = this.#host.pod(space);
      if (method === 'replica.status') return pod.standing().then((status) => `{"ok":true,"data":${status}}`);
      if (warnings.length > 0) return forward(pod).then((/** @type {string} */ answer) => pod.read('spaces.markStale', { answer, warnings }));
      if (!isSpaceMethod) return forward(pod);
      // These span several replicas, and resume when they are repeated.
      flushAll();
      return pod.ask(method, request);
    }).catch(refusal);
  }

  /** @type {(request: string, hear: (event: object) => void, fail: (error: unknown) => void, method?: string) => () => void} */
  watch(request, hear, fail, method = 'data.watch') {
    const watch = new RoutedWatch(this.#host, { method, request, hear, fail }, async (start) => {
      return this.#mayBeRouted(request) ? this.#route(method, request, start) : start(null);
    });
    this.#watches.add(watch);
    return () => {
      this.#watches.delete(watch);
      watch.end();
    };
  }

  /**
   * Spares most requests a second copy into WebAssembly.
   * @param {string} request
   */
  #mayBeRouted(request) {
    return typeof request === 'string' && (this.#hasBindings || request.includes('"space"'));
  }

  /**
   * Calls `run` with the request's space, or `null` for the identity: at once if its replica is ready,
   * or else after the earlier requests for it.
   * @template T @param {string} method @param {string} request
   * @param {(space: string | null, warnings: string[]) => T | Promise<T>} run @returns {Promise<T>}
   */
  async #route(method, request, run) {
    const { space, warnings, isReady } = this.#identity.route(method, request);
    const earlier = this.#waiting.get(space);
    if (isReady && !earlier) return run(space, warnings);
    const routing = this.#identity.ask('replica.route', JSON.stringify({ method, request }));
    const started = Promise.all([routing, earlier]).then(([answer]) => {
      const data = dataOf(JSON.parse(answer));
      return { result: run(data.space, data.warnings) };
    });
    /** @type {Promise<unknown>} */
    const turn = Promise.allSettled([started, earlier]).then(() => this.#waiting.get(space) === turn && this.#waiting.delete(space));
    this.#waiting.set(space, turn);
    return (await started).result;
  }

  /** @param {(key: string) => boolean} isOver */
  forgetAnswers(isOver) {
    for (const { disk } of this.#host.pods) disk.forgetAnswers(isOver);
  }

  /** @param {boolean} isOnline */
  setOnline(isOnline) {
    this.#host.setOnline(isOnline);
  }

  standing() {
    return this.#identity.standing();
  }

  /** @param {(status: object) => void} hear @param {boolean} [keepsAlive] */
  watchStanding(hear, keepsAlive) {
    return this.#identity.watchStanding(hear, keepsAlive);
  }

  genesis() {
    return this.#identity.genesis();
  }

  async close() {
    this.#upkeep.stop();
    for (const watch of this.#watches) watch.end();
    const [isUsed, closing] = [this.#host.isUsed, this.#host.close()];
    // The identity holds the lock that keeps other programs and tabs out of the spaces.
    if (isUsed) await closing.catch(() => {});
    await this.#identity.close();
    await closing;
  }
}

// An identity's replica together with those of its spaces, behind the interface of one `Pod`.

/** @import { Pod } from '../../pod.js' */
/** @import { Membership } from './membership.js' */
/** @import { Context, LocalNetwork, Storage } from './types.js' */
import { RhizomeError, told } from '../../error.js';
import { notReady } from './errors.js';
import { Keyring } from './keyring.js';
import { manage } from './manage.js';
import { isListed } from './membership.js';
import { memoryStorage } from './memory-storage.js';
import { review } from './review.js';
import { RoutedWatch } from './routed-watch.js';

/** Methods outside the local API that also take a `space`. */
const PRIVATE_METHODS = /^(attachment|replica)\./;
const SPACE_METHODS = /^(presence|proposal)\./;

export class Router {
  #identity;
  /** @type {Context} */
  #context;
  #keyring;
  #online = new AbortController();
  /** @type {Set<RoutedWatch>} */
  #watches = new Set();

  /** @param {Pod} identity @param {Storage} storage @param {LocalNetwork} [local] */
  constructor(identity, storage = memoryStorage(), local = undefined) {
    this.#identity = identity;
    this.#context = { identity, storage, local, online: this.#online.signal, isClosed: false };
    this.#keyring = new Keyring(this.#context);
    identity.onMembership = () => this.#refresh();
    this.#refresh();
  }

  #refresh() {
    try {
      this.#keyring.refresh();
    } catch (error) {
      console.error('Rhizome: cannot read the list of spaces.', error);
    }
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
    try {
      if (method.startsWith('space.')) {
        return manage(this.#keyring, method.slice('space.'.length), request).then((it) => success(JSON.stringify(it)), failure);
      }
      if (this.#unread(method, request).length > 0) return this.#askPrivateCopy(method, request).catch(failure);
      const space = this.#route(method, request);
      if (space) return space.use((pod) => this.#askSpace(space, method, request) ?? forward(pod)).catch(failure);
      if (SPACE_METHODS.test(method)) throw RhizomeError.invalid(`\`${method}\` needs a space`);
    } catch (error) {
      return Promise.resolve(failure(error));
    }
    return forward(this.#identity);
  }

  /** The ids of the spaces that have bound paths, but no open replica. */
  get #unavailable() {
    return this.#keyring.bindings.map(({ space }) => space).filter((id) => !this.#keyring.of(id).replica.pod);
  }

  /**
   * One warning for each unavailable space that a read covers, if it accepts stale documents.
   * @type {(method: string, request: string) => string[]}
   */
  #unread(method, request) {
    const unavailable = this.#unavailable;
    if (unavailable.length === 0 || spaceOf(request) != null) return [];
    return this.#identity.read('keyring.unread', { method, request, unavailable });
  }

  /** @type {(method: string, request: string) => Promise<string>} */
  async #askPrivateCopy(method, request) {
    await Promise.all(this.#unavailable.map((id) => this.#keyring.of(id).settle()));
    const warnings = this.#unread(method, request);
    if (warnings.length === 0) return this.ask(method, request);
    const answer = await this.#identity.ask(method, request);
    // The document may exist in the space.
    if (JSON.parse(answer).error?.code === 'not-found') throw notReady();
    // Encoding the parsed response again would round large integers.
    return answer.replace(/\[\]}$/, () => `${JSON.stringify(warnings)}}`);
  }

  /**
   * Answers the methods that only spaces have, and prepares the replica for any other.
   * @type {(space: Membership, method: string, request: string) => Promise<string> | undefined}
   */
  #askSpace(space, method, request) {
    const pod = space.replica.ready;
    if (method === 'replica.status') return pod.standing().then(success);
    if (method === 'presence.set') return pod.write(method, { request }).then(() => success('{}'));
    if (method.startsWith('proposal.')) return review(space, method.slice('proposal.'.length), request).then(success);
    pod.shareSchema(this.#identity, method, request);
    return undefined;
  }

  /** @type {(request: string, hear: (event: object) => void, fail: (error: unknown) => void, method?: string) => () => void} */
  watch(request, hear, fail, method = 'data.watch') {
    const watch = new RoutedWatch(this.#identity, { method, request, hear, fail }, () => this.#route(method, request));
    this.#watches.add(watch);
    return () => {
      this.#watches.delete(watch);
      watch.end();
    };
  }

  /**
   * The space that a request names, or that its paths are bound to.
   * @param {string} method @param {string} request
   */
  #route(method, request) {
    const space = spaceOf(request);
    if (space != null) {
      if (PRIVATE_METHODS.test(method) || this.#identity.read('keyring.isRouted', { method })) return this.#keyring.find(space);
      throw RhizomeError.invalid(`\`${method}\` does not take a space`);
    }
    const bound = this.#keyring.bindings.length > 0 && this.#identity.read('keyring.route', { method, request });
    if (!bound) return undefined;
    if (isListed(this.#keyring.of(bound).stored)) return this.#keyring.of(bound);
    throw RhizomeError.precondition('the path is bound to a space that you left', 'rhizome space unbind SPACE PATH --no-merge');
  }

  get #pods() {
    return [this.#identity, ...this.#keyring.all.flatMap(({ replica }) => replica.pod ?? [])];
  }

  /** @param {(key: string) => boolean} isOver */
  forgetAnswers(isOver) {
    for (const { disk } of this.#pods) disk.forgetAnswers(isOver);
  }

  /** @param {boolean} isOnline */
  setOnline(isOnline) {
    if (this.#context.isClosed || isOnline !== this.#online.signal.aborted) return;
    if (isOnline) this.#context.online = (this.#online = new AbortController()).signal;
    else this.#online.abort();
    for (const pod of this.#pods) pod.setOnline(isOnline);
    if (isOnline) this.#refresh();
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
    this.#context.isClosed = true;
    this.#online.abort();
    const closing = this.#keyring.all.map((membership) => membership.close());
    // The identity holds the lock that keeps other programs and tabs out of the spaces.
    if (closing.length > 0) await Promise.allSettled(closing);
    await this.#identity.close();
    await Promise.all(closing);
  }
}

/**
 * Most requests are not parsed here. The replica reports malformed ones.
 * @type {(request: string) => string | undefined}
 */
function spaceOf(request) {
  try {
    return request.includes('"space"') ? (/^{"space":"([^"\\]*)"/.exec(request)?.[1] ?? JSON.parse(request).space) : undefined;
  } catch {
    return undefined;
  }
}

/** @param {string} data */
const success = (data) => `{"ok":true,"data":${data}}`;

/** @param {unknown} error */
function failure(error) {
  const { code = 'internal', id, message, hint } = told(error);
  return JSON.stringify({ ok: false, error: { code, id, message, hint } });
}

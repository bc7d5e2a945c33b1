// The identity's membership in one space: its keyring entry, and the task that reconciles it.

/** @import { Pod } from '../../pod.js' */
/** @import { Context, ControlLog, Entry } from './types.js' */
import { told } from '../../error.js';
import { petition } from './conversation.js';
import { NOT_PERMITTED, closed, hasId, keyRefused, notReady, unreachable } from './errors.js';
import { reconcile } from './reconcile.js';
import { SpaceReplica } from './space-replica.js';

const RETRY_MIN_MS = 1_000;
const RETRY_MAX_MS = 60_000;

/** How long a read that can use the private copy waits for this device's first enrollment. */
const ENROLLMENT_WAIT_MS = 3_000;

/** @param {Entry} [entry] */
export const isListed = (entry) => entry !== undefined && !entry.left && Object.keys(entry.devices).length > 0;

export class Membership {
  /** @type {Entry | undefined} */
  stored;
  /** @type {string | undefined} The keys of an unfinished enrollment, so that retries add one device. */
  candidate;
  /** Whether the replica has yet to receive its documents. */
  #isInstalling = false;
  /** @type {string | undefined} */
  #failure;
  /** @type {Promise<unknown>} */
  #turn = Promise.resolve();
  #isDue = false;
  #retryMs = RETRY_MIN_MS;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** @type {(() => void)[]} Requests that wait for the replica, in order. */
  #waiting = [];
  /** @type {Promise<void> | undefined} */
  #loading;
  #isBroken = false;

  /** @param {Context} context @param {string} id */
  constructor(context, id) {
    this.context = context;
    this.identity = context.identity;
    this.id = id;
    this.replica = new SpaceReplica(context, id, () => this.wake());
  }

  get entry() {
    if (!this.stored) throw closed();
    return this.stored;
  }

  /** @param {Partial<Entry>} change */
  update(change) {
    return this.identity.write('keyring.save', { entry: { ...this.entry, ...change }, before: this.entry });
  }

  /** @param {string} peer @param {string[]} addresses */
  noteVoter(peer, addresses) {
    return this.update(this.identity.read('keyring.noteVoter', { entry: this.entry, peer, addresses }));
  }

  /** The current voter and its addresses, newest first. */
  get voter() {
    const [pod, peer] = [this.replica.ready, this.replica.status.voter];
    const known = [pod.read('control.addresses', { peer }), this.entry.voters[peer] ?? [], pod.addressesOf(peer)];
    return { space: this.id, peer, addresses: [...new Set(known.flat())] };
  }

  /**
   * Runs `change` after all earlier changes of the membership.
   * @template T @param {() => Promise<T>} change
   */
  exclusively(change) {
    const result = this.#turn.then(() => (this.context.isClosed ? Promise.reject(closed()) : change()));
    this.#turn = result.catch(() => {});
    return result;
  }

  /** Reconciles in the background. */
  wake() {
    if (this.#isDue || this.context.isClosed) return;
    this.#isDue = true;
    this.exclusively(() => {
      this.#isDue = false;
      return this.reconcile();
    }).catch(() => {});
  }

  /** Performs all due steps, and schedules a retry if one fails. Call it within `exclusively`. */
  async reconcile() {
    clearTimeout(this.#timer);
    try {
      if (this.stored && !this.stored.left) await this.load();
      await reconcile(this);
      [this.#failure, this.#retryMs] = [undefined, RETRY_MIN_MS];
    } catch (error) {
      this.#failure = told(error).message;
      this.#timer = setTimeout(() => this.wake(), this.#retryMs);
      this.#timer.unref?.();
      this.#retryMs = Math.min(this.#retryMs * 2, RETRY_MAX_MS);
      throw error;
    } finally {
      this.#release();
    }
  }

  /** Opens the local copy, which needs no network. Call it within `exclusively`. */
  async load() {
    if (this.replica.pod) return;
    this.#isBroken = true;
    await (this.#loading = this.replica.load());
    this.#isBroken = false;
    if (this.replica.pod) this.#release();
  }

  /** @param {ControlLog} log @param {string} device */
  async install(log, device) {
    const hasDocuments = this.replica.pod !== undefined;
    this.#isInstalling = true;
    try {
      await this.replica.install(log, device);
      this.candidate = undefined;
      if (hasDocuments) this.#release();
      await this.context.local?.attach(this.replica.ready);
      await this.replica.connect(this.voter.peer, this.voter.addresses);
      await this.replica.until(({ current }) => current);
    } finally {
      this.#release();
    }
  }

  /**
   * Calls `action` with the replica: at once if it is open, or else after one attempt to enroll.
   * @template T @param {(pod: Pod) => T | Promise<T>} action @returns {Promise<T>}
   */
  use(action) {
    const run = async () => (this.replica.pod ? action(this.replica.pod) : Promise.reject(notReady(this.#failure)));
    if (this.context.isClosed || (this.replica.pod && !this.#isInstalling && this.#waiting.length === 0)) return run();
    this.wake();
    return new Promise((resolve) => this.#waiting.push(() => resolve(run())));
  }

  /** Waits briefly for the replica, unless opening it has failed before. */
  settle() {
    if (this.#failure) return undefined;
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ENROLLMENT_WAIT_MS);
      this.use(resolve).catch(resolve).finally(() => clearTimeout(timer));
    });
  }

  /** What exists only on this device, and the replica's `sync` status if it is open. */
  async holding() {
    const { id, name, state } = await this.describe();
    const known = { id, name, state, reason: this.#failure };
    try {
      return { ...known, ...(await this.replica.unsent()), sync: JSON.parse(await this.replica.ready.standing()) };
    } catch (error) {
      return { ...known, reason: this.#failure ?? told(error).message };
    }
  }

  #release() {
    this.#isInstalling = false;
    for (const run of this.#waiting.splice(0)) run();
  }

  /** The `Space` of the local API. */
  async describe() {
    await this.#loading?.catch(() => {});
    const { pod } = this.replica;
    const info = (pod ?? this.identity).read('control.describe', { entry: this.entry });
    if (this.#failure) info.warnings.push(this.#failure);
    if (this.#isBroken && !pod) info.state = 'unavailable';
    return { ...info, connected: pod !== undefined && this.replica.status.connected };
  }

  /**
   * Petitions each known voter, because a former one may refuse or lag behind.
   * @param {string} key @param {object} intent
   */
  async petition(key, intent) {
    const current = this.replica.pod ? [this.voter] : [];
    const noted = Object.entries(this.entry.voters).map(([peer, addresses]) => ({ space: this.id, peer, addresses }));
    let failure;
    for (const voter of [...current, ...noted.filter(({ peer }) => peer !== current[0]?.peer)]) {
      try {
        return await petition(this.context, { ...voter, key }, intent);
      } catch (error) {
        if (!failure || failure.code === 'unavailable') failure = told(error);
      }
    }
    throw failure ?? unreachable('its address is not known yet');
  }

  /** @param {object} intent */
  async petitionAsMember(intent) {
    for (const key of this.identity.read('keyring.keys', { entry: this.entry })) {
      try {
        return await this.petition(key, intent);
      } catch (error) {
        if (!hasId(error, NOT_PERMITTED)) throw error;
      }
    }
    throw keyRefused();
  }

  async close() {
    this.replica.wakeWaiters();
    await this.#turn;
    clearTimeout(this.#timer);
    this.#release();
    await this.replica.close();
  }
}

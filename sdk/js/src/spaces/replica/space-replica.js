// This device's replica of one space. Listeners survive when it reopens with new keys.

/** @import { Context, ControlLog, ControlStatus } from './types.js' */
import { RhizomeError } from '../../error.js';
import { soon } from '../../isolated.js';
import { Pod } from '../../pod.js';
import { isWebSocket } from './conversation.js';
import { closed, notReady } from './errors.js';
import { fromHex } from './hex.js';
import { PresenceTable } from './presence-table.js';

/** How long a request waits for the voter before it continues without it. */
const SYNC_TIMEOUT_MS = 15_000;

const UPLOAD_POLL_MS = 100;

/** After the member left on another device, the copy stays this long, in case that was a thief. */
const LEFT_KEPT_MS = 14 * 24 * 60 * 60 * 1000;

export class SpaceReplica {
  #context;
  #id;
  #onControlChange;
  /** @type {Pod | undefined} */
  pod;
  /** @type {PresenceTable | undefined} */
  presence;
  /** @type {Set<() => void>} */
  #waiters = new Set();
  /** @type {Set<{ restart(): void, fail(error: unknown): void }>} */
  listeners = new Set();

  /** @param {Context} context @param {string} id @param {() => void} onControlChange */
  constructor(context, id, onControlChange) {
    this.#context = context;
    this.#id = id;
    this.#onControlChange = onControlChange;
  }

  get ready() {
    if (!this.pod) throw notReady();
    return this.pod;
  }

  /** @returns {ControlStatus} */
  get status() {
    return this.ready.read('control.status');
  }

  /** Opens the stored replica, if there is one. */
  async load() {
    const { storage, local } = this.#context;
    if (this.pod || !(await this.#withDisk((disk) => disk.identity(), false))) return;
    const pod = await Pod.open(await storage.open(this.#id));
    const presence = new PresenceTable(pod, !local);
    [this.pod, this.presence] = [pod, presence];
    if (local) pod.fairness = undefined;
    pod.setOnline(!this.#context.online.aborted);
    pod.disk.doubted = () => this.#context.identity.disk.doubted?.();
    pod.onPresence = presence.update;
    pod.onMembership = () => {
      this.wakeWaiters();
      presence.update();
      this.#onControlChange();
    };
    for (const listener of this.listeners) listener.restart();
    if (await pod.disk.note('left')) await pod.disk.keepNote('left', '');
  }

  /**
   * Makes this the `device` that the log admits. Existing documents are kept.
   * @param {ControlLog} log @param {string} device
   */
  async install({ genesis, records }, device) {
    if (this.pod?.read('control.key') !== device) {
      await this.close();
      const keys = fromHex(this.#context.identity.read('keyring.keyFile', { device }));
      await this.#withDisk((disk) => disk.keepIdentity(fromHex(genesis), keys), true);
      await this.load();
    }
    await this.ready.write('control.take', { records });
  }

  /** @param {string} device @param {string[]} addresses */
  async connect(device, addresses) {
    if (device !== this.ready.device) await this.ready.addPeers(addresses.filter(isWebSocket).map((at) => [device, at]));
  }

  /**
   * Waits briefly for a condition, unless the voter is unreachable. Resolves with whether it holds.
   * @type {(holds: (status: ControlStatus) => unknown) => Promise<boolean>}
   */
  until(holds) {
    const pod = this.ready;
    return new Promise((resolve) => {
      let isOffline = false;
      const end = (result = false) => {
        stop();
        clearTimeout(timer);
        this.#waiters.delete(check);
        resolve(result);
      };
      const check = () => {
        if (this.pod !== pod || this.#context.isClosed) end();
        else if (holds(this.status)) end(true);
        else if (isOffline) end();
      };
      const stop = pod.watchStanding((/** @type {import('../../index.js').Status} */ status) => {
        isOffline = !status.connected && !status.connecting;
        check();
      });
      const timer = setTimeout(end, SYNC_TIMEOUT_MS);
      this.#waiters.add(check);
    });
  }

  wakeWaiters() {
    for (const check of this.#waiters) check();
  }

  async close() {
    const { pod, presence } = this;
    this.pod = this.presence = undefined;
    this.wakeWaiters();
    presence?.close();
    await pod?.close();
  }

  /** How many changes and attachments exist only in this replica, and its `revision`. */
  async unsent() {
    /** @param {string} method */
    const ask = async (method) => {
      const { data, error } = JSON.parse(await this.ready.ask(method, '{}'));
      if (error) throw new RhizomeError(error);
      return data;
    };
    const [{ devices, events, applied, unsent }, attachments] = await Promise.all(['replica.overview', 'attachment.pending'].map(ask));
    // Until a space is hosted, its only device confirms its own changes.
    const isAlone = devices.length === 1 && devices[0].this;
    return { changes: isAlone ? events : unsent, attachments, revision: `${events} ${applied}` };
  }

  /** Like `unsent`, after waiting briefly for uploads. No event reports their acknowledgement. */
  async upload() {
    for (let waited = 0; ; waited += UPLOAD_POLL_MS) {
      const unsent = await this.unsent();
      const { connected, removed } = this.status;
      if (!unsent.attachments || !connected || removed || this.#context.isClosed || waited >= SYNC_TIMEOUT_MS) return unsent;
      await new Promise((resolve) => setTimeout(resolve, UPLOAD_POLL_MS));
    }
  }

  /**
   * Closes a space that the member left, and erases it `now` or after the grace period. A copy with
   * unsent data is kept for another period, unless the member chose to `discard` it.
   */
  async retire(now = false, discard = false) {
    for (const { fail } of this.listeners) soon(() => fail(closed()));
    this.listeners.clear();
    if (!now) await this.close();
    const isDue = now || (await this.#withDisk(async (disk) => {
      const since = await disk.note('left');
      return since ? disk.now() - Number(since) > LEFT_KEPT_MS : disk.keepNote('left', String(disk.now()));
    }, false));
    if (!isDue) return;
    if (!discard) await this.load();
    const unsent = !discard && this.pod ? await this.unsent() : undefined;
    await this.close();
    if (!unsent?.changes && !unsent?.attachments) await this.#context.storage.erase(this.#id);
  }

  /** @type {(use: (disk: Pod['disk']) => unknown, create: boolean) => Promise<unknown>} */
  async #withDisk(use, create) {
    if (!create && !(await this.#context.storage.has(this.#id))) return undefined;
    const disk = await this.#context.storage.open(this.#id);
    try {
      return await use(disk);
    } finally {
      disk.close();
    }
  }
}

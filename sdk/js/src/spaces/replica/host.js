// Performs the requests of `sdk/wasm/src/spaces`: opens the replicas of spaces, connects, and sleeps.

/** @import { LocalNetwork, Operation, Storage } from './types.js' */
import { RhizomeError } from '../../error.js';
import { Pod } from '../../pod.js';
import { fetchBounded } from './fetch.js';
import { PresenceTable } from './presence-table.js';
import { PacketSocket } from './sockets.js';

const closed = () => RhizomeError.precondition('cannot use the space: it was closed');

export class SpaceHost {
  #identity;
  #storage;
  #local;
  #onChange;
  /** @type {Map<string, { pod: Pod, presence: PresenceTable }>} */
  #open = new Map();
  /** @type {Map<string, Promise<unknown>>} The latest operation on each space's storage. */
  #turns = new Map();
  /** @type {Map<number, PacketSocket>} */
  #sockets = new Map();
  /** @type {Set<() => void>} Called when a replica or this host closes. */
  #waiters = new Set();
  #isOnline = true;
  #isClosing = false;
  /** @type {Promise<void> | undefined} */
  #closing;
  #isClosed = false;

  /**
   * @param {Pod} identity @param {Storage} storage @param {LocalNetwork | undefined} local
   * @param {() => void} onChange Called after a replica opened or closed.
   */
  constructor(identity, storage, local, onChange) {
    this.#identity = identity;
    this.#storage = storage;
    this.#local = local;
    this.#onChange = onChange;
    Object.assign(identity.operations, this.#operations);
  }

  /** @type {Record<string, Operation>} */
  #operations = {
    openSpace: ({ space }) => this.#inTurn(space, () => this.#load(space)),
    storeSpace: ({ space, genesis, keys }) => this.#inTurn(space, async () => {
      await this.#unload(space);
      await this.#withDisk(space, (disk) => disk.keepIdentity(Uint8Array.fromHex(genesis), Uint8Array.fromHex(keys)));
    }),
    closeSpace: ({ space, erase }) => this.#inTurn(space, async () => {
      await this.#unload(space);
      if (erase) await this.#storage.erase(space);
    }),
    readNotes: ({ space, names }) => this.#inTurn(space, async () => {
      if (!(await this.#storage.has(space))) return null;
      return this.#withDisk(space, (disk) => Promise.all(Array.from(names, (name) => disk.note(name))));
    }),
    writeNote: ({ space, name, text }) => this.#inTurn(space, () => this.#withDisk(space, (disk) => disk.keepNote(name, text))),
    addresses: ({ space, device }) => this.pod(space).addressesOf(device),
    dial: ({ space, peers, voter }) => (this.#local ? this.#local.attach(this.pod(space), voter) : this.pod(space).addPeers(peers)),
    status: async ({ space }) => {
      // A request schedules saving the index, which alone records that an upload was acknowledged.
      await this.pod(space).ask('attachment.pending', '{}');
      return JSON.parse(await this.pod(space).standing());
    },
    offline: ({ space }, signal) => this.#untilOffline(space, signal),
    idle: ({ ms }, signal) => new Promise((resolve) => {
      const timer = setTimeout(resolve, ms);
      timer.unref?.();
      signal.addEventListener('abort', () => clearTimeout(timer));
    }),
    // Holds the socket until the replica cancels this request.
    socket: ({ socket, address }, signal) => new Promise(() => {
      if (this.#isOnline) this.#sockets.set(socket, new PacketSocket(address));
      signal.addEventListener('abort', () => {
        this.#sockets.get(socket)?.close();
        this.#sockets.delete(socket);
      });
    }),
    exchange: ({ socket, packets }) => this.#sockets.get(socket)?.exchange(packets),
    fetch: ({ url, body, bytesMax }, signal) => (this.#isOnline ? fetchBounded(url, body, bytesMax, signal) : {}),
    callLocal: ({ peer, caller, frame }) => (this.#isOnline ? this.#local?.call(peer, caller, frame) : undefined),
  };

  /** The identity's replica and those of its open spaces. */
  get pods() {
    return [this.#identity, ...[...this.#open.values()].map(({ pod }) => pod)];
  }

  /**
   * The replica of a space, or the identity's for `null`.
   * @param {string | null} space
   */
  pod(space) {
    const pod = space === null ? this.#identity : this.#open.get(space)?.pod;
    if (!pod) throw closed();
    return pod;
  }

  /** @param {string | null} space */
  presence(space) {
    return space === null ? undefined : this.#open.get(space)?.presence;
  }

  /** @param {boolean} isOnline */
  setOnline(isOnline) {
    if (this.#isClosing || isOnline === this.#isOnline) return;
    this.#isOnline = isOnline;
    if (!isOnline) for (const socket of this.#sockets.values()) socket.close();
    for (const pod of this.pods) pod.setOnline(isOnline);
    if (isOnline) this.#identity.onMembership();
  }

  /** Whether `close` has anything to wait for. */
  get isUsed() {
    return this.#turns.size + this.#sockets.size > 0;
  }

  /** Ends all waits for the network, lets the changes in progress finish, and closes the spaces. */
  close() {
    return (this.#closing ??= this.#close());
  }

  async #close() {
    [this.#isOnline, this.#isClosing] = [false, true];
    for (const socket of this.#sockets.values()) socket.close();
    for (const check of this.#waiters) check();
    if (this.isUsed) await this.#identity.ask('replica.stopSpaces', '{}').catch(() => {});
    const closing = [...this.#turns.keys()].map((space) => this.#inTurn(space, () => this.#unload(space)));
    this.#isClosed = true;
    await Promise.allSettled(closing);
    await Promise.all(closing);
  }

  /** @template T @param {string} space @param {() => Promise<T>} run */
  #inTurn(space, run) {
    if (this.#isClosed) return Promise.reject(closed());
    const result = Promise.resolve(this.#turns.get(space)).then(run);
    this.#turns.set(space, result.catch(() => {}));
    return result;
  }

  /** @param {string} space */
  async #load(space) {
    if (this.#open.has(space) || !(await this.#storage.has(space))) return;
    if (!(await this.#withDisk(space, (disk) => disk.identity()))) return;
    const pod = await Pod.open(await this.#storage.open(space));
    const presence = new PresenceTable(pod, !this.#local);
    this.#open.set(space, { pod, presence });
    if (this.#local) pod.fairness = undefined;
    pod.setOnline(this.#isOnline);
    pod.disk.doubted = () => this.#identity.disk.doubted?.();
    pod.onPresence = presence.update;
    pod.onMembership = () => {
      presence.update();
      if (!this.#isClosing) this.#identity.step('spaces.wake', { space });
    };
    this.#identity.attachSpace(pod);
    this.#onChange();
  }

  /** @param {string} space */
  async #unload(space) {
    const open = this.#open.get(space);
    if (!open) return;
    this.#open.delete(space);
    this.#identity.read('spaces.detach', { space });
    for (const check of this.#waiters) check();
    open.presence.close();
    if (!this.#isClosing) this.#onChange();
    await open.pod.close();
  }

  /** @template T @param {string} space @param {(disk: Pod['disk']) => T} use */
  async #withDisk(space, use) {
    const open = this.#open.get(space);
    const disk = open?.pod.disk ?? (await this.#storage.open(space));
    try {
      return await use(disk);
    } finally {
      if (!open) disk.close();
    }
  }

  /**
   * Resolves once a replica has no connection and expects none, or is closed.
   * @param {string | null} space @param {AbortSignal} signal
   */
  #untilOffline(space, signal) {
    const pod = this.pod(space);
    return new Promise((resolve) => {
      const end = () => {
        stop();
        this.#waiters.delete(check);
        resolve(undefined);
      };
      const check = () => (this.#isClosing || !this.pods.includes(pod)) && end();
      const stop = pod.watchStanding((/** @type {import('../../index.js').Status} */ status) => {
        if (!status.connected && !status.connecting) end();
      });
      this.#waiters.add(check);
      signal.addEventListener('abort', end);
      check();
    });
  }
}

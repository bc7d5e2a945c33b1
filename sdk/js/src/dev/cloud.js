// The dev server's cloud peer. It speaks a host's protocols and cannot decrypt what it stores.
// `sdk/wasm/src/spaces/cloud.rs` has the protocol; this module stores replicas and routes to them.

/**
 * @typedef {{ send(bytes: Uint8Array): void, close(): void }} Socket
 * @typedef {{ hear(bytes: Uint8Array): unknown, closed(): void }} Handler
 */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { openDisk } from '../disks/files.js';
import { Pod } from '../pod.js';
import { PresenceTable } from '../spaces/replica/presence-table.js';
import { loadReplica } from '../wasm.js';
import { Passkeys } from './passkeys.js';

/** It never resolves: pages send these connections through the dev server. */
export const CLOUD_ADDRESS = 'ws://cloud.rhizome.invalid';

export class Cloud {
  #folder;
  /** @type {Map<string, { pod: Pod, presence: PresenceTable }>} Identities and spaces, by id. */
  #hosted = new Map();
  /** @type {Record<string, string>} The same ids, by root key. */
  #identities = {};
  #passkeys;
  #lastSocket = 0;
  /** @type {Promise<unknown>} Requests run in turn, so that a retry cannot store a space twice. */
  #turn = Promise.resolve();

  /** @param {string} folder */
  constructor(folder) {
    this.#folder = folder;
    this.#passkeys = new Passkeys(join(folder, 'passkeys.json'));
  }

  async open() {
    for (const id of existsSync(this.#folder) ? readdirSync(this.#folder) : []) {
      const folder = join(this.#folder, id);
      if (existsSync(join(folder, 'genesis'))) await this.#serve(id, await openDisk(folder));
    }
  }

  /**
   * Hosts the identity of an admin, and returns the replica that is its cloud peer.
   * @param {Pod} admin
   */
  async host(admin) {
    const id = admin.read('cloud.id');
    let pod = this.#hosted.get(id)?.pod;
    if (!pod) {
      const { keys, ...log } = await admin.write('cloud.enroll', {});
      pod = await this.#store({ id, ...log }, Uint8Array.fromHex(keys));
    }
    admin.read('cloud.advertise', { device: pod.device, address: CLOUD_ADDRESS });
    return pod;
  }

  /** Creates accounts here. It is the same for every project. */
  get signupLink() {
    return `rhizome-signup:#signup=${this.#anyPod.read('cloud.transportKey')}.dev@${CLOUD_ADDRESS}`;
  }

  get #anyPod() {
    const [{ pod }] = this.#hosted.values();
    return pod;
  }

  /** @type {(socket: Socket) => Handler} */
  accept(socket) {
    /** @type {Handler | undefined} */
    let handler;
    return {
      hear: async (bytes) => {
        try {
          handler ??= this.#route(socket, bytes);
          await handler.hear(bytes);
        } catch {
          // Like a host, it drops a connection with a malformed packet or an unknown name.
          socket.close();
        }
      },
      closed: () => handler?.closed(),
    };
  }

  async close() {
    await this.#turn;
    for (const id of this.#hosted.keys()) await this.#unload(id);
  }

  /** @type {(socket: Socket, first: Uint8Array) => Handler} */
  #route(socket, first) {
    const labels = this.#anyPod.read('cloud.dialledName', { packet: first.toHex() }).split('.');
    const id = labels.at(-2);
    const isAccount = labels[0] === 'account';
    // Before sign-up, and while a sign-in looks for its account, any replica can respond.
    const pod = this.#hosted.get(id)?.pod ?? (isAccount ? this.#anyPod : undefined);
    if (!pod) throw new Error(`${id} is not hosted`);
    if (!isAccount && labels[0] !== 'space') return acceptSync(pod, socket);
    const conversation = { socket: (this.#lastSocket += 1) };
    return {
      hear: (bytes) => this.#inTurn(async () => {
        const known = isAccount && { identities: this.#identities, passkeys: this.#passkeys.of(id) };
        const input = { ...conversation, ...known, packet: bytes.toHex() };
        const result = await pod.write('cloud.receive', input);
        await this.#apply(pod, id, result).catch((error) => {
          console.error("Rhizome: the dev server's cloud peer cannot store a change.", error);
          throw error;
        });
        for (const packet of result.packets) socket.send(Uint8Array.fromHex(packet));
      }),
      closed: () => void this.#inTurn(async () => pod.read('cloud.receive', conversation)),
    };
  }

  /** @param {() => Promise<unknown>} run */
  #inTurn(run) {
    const result = this.#turn.then(run);
    this.#turn = result.catch(() => {});
    return result;
  }

  /**
   * @typedef {{ id: string, genesis: string, records: string[] }} ControlLog
   * @param {Pod} sponsor @param {string} id The identity or space that the caller dialled.
   * @param {{ host?: ControlLog, keys?: string, release?: string }
   *   & Parameters<Passkeys['apply']>[1]} result
   */
  async #apply(sponsor, id, { host, keys, release, ...passkeys }) {
    this.#passkeys.apply(id, passkeys);
    if (host && !this.#hosted.has(host.id)) {
      // A new account brings its own keys; a space uses its sponsor's.
      await this.#store(host, keys ? Uint8Array.fromHex(keys) : (await sponsor.disk.identity()).keys);
    }
    if (release && this.#hosted.get(release)?.pod.device === sponsor.device) {
      await this.#unload(release);
      rmSync(join(this.#folder, release), { recursive: true });
    }
  }

  /** @param {ControlLog} log @param {Uint8Array} keys */
  async #store({ id, genesis, records }, keys) {
    // An interrupted attempt may have left files.
    rmSync(join(this.#folder, id), { recursive: true, force: true });
    const disk = await openDisk(join(this.#folder, id));
    const replica = (await loadReplica()).Replica.open(disk, Uint8Array.fromHex(genesis), keys);
    replica.admitted(records.map(Uint8Array.fromHex));
    replica.free();
    await disk.keepIdentity(Uint8Array.fromHex(genesis), keys);
    return this.#serve(id, disk);
  }

  /** @param {string} id @param {Pod['disk']} disk */
  async #serve(id, disk) {
    const pod = await Pod.open(disk);
    const presence = new PresenceTable(pod, true);
    pod.onPresence = pod.onMembership = presence.update;
    pod.read('cloud.advertise', { device: pod.device, address: CLOUD_ADDRESS });
    this.#hosted.set(id, { pod, presence });
    this.#identities[pod.read('cloud.root')] = id;
    return pod;
  }

  /** @param {string} id */
  async #unload(id) {
    const hosted = this.#hosted.get(id);
    this.#hosted.delete(id);
    hosted?.presence.close();
    await hosted?.pod.close();
  }
}

/**
 * Has a replica accept a sync session.
 * @type {(pod: Pod, socket: Socket) => Handler}
 */
export function acceptSync(pod, socket) {
  const line = pod.line((/** @type {{ called(): number }} */ replica) => replica.called());
  line.opened(socket);
  return { hear: (bytes) => line.heard(socket, bytes), closed: () => line.closed(socket) };
}

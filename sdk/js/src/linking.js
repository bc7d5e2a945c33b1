// Becoming a device of an identity that exists: `rhizome device link` on the other device shows a
// code, this one shows six digits, and the person types them there.

import { OPEN, drop, openSocket } from './connection.js';
import { RhizomeError, told } from './error.js';
import { soon } from './isolated.js';
import { devServer } from './neighbours.js';
import { localNetworkCheck } from './platform/local-network.js';
import { otherProtocol, peerRefusal } from './protocol.js';
import { loadReplica } from './wasm.js';

/** Where a pod on this computer listens. */
const HERE = 'ws://127.0.0.1:7717';

/** How long to wait before a connection that ended is opened again. */
const AGAIN_MS = 1_000;

/** How long it is tried to reach the other device at all. */
const REACH_MS = 20_000;

/** A pod says something every 8 s. After so long without a word the line is dead. */
const SILENCE_MS = 20_000;

/** How long it is tried to reach again one that had answered: a pod that is done with its code listens no more. */
const REACH_AGAIN_MS = 120_000;

/**
 * Makes an empty disk that of a device of the identity; resolves once that is stored. `check` gets the
 * identity's genesis record before that, and rejects to refuse it.
 */
export async function become(disk, { code, as = 'Browser', address = addressIn(code) ?? HERE, showDigits, onApproved, signal, enroll }, check) {
  if (enroll) return settle(disk, await enroll(check));
  const wasm = await loadReplica();
  let joining;
  try {
    joining = wasm.Joining.begin(disk, code, as);
  } catch (error) {
    throw told(error);
  }
  const linking = new Linking(disk, joining, { address, showDigits, onApproved, check });
  const cancel = () => linking.cancel();
  signal?.addEventListener('abort', cancel);
  if (signal?.aborted) cancel();
  try {
    await linking.done;
  } finally {
    signal?.removeEventListener('abort', cancel);
    linking.end();
  }
}

/** The WebSocket address in a web link (`docs/format/linking.md`), if the code is one. */
function addressIn(code) {
  return /&at=(wss?:[^,\s]+)/.exec(code)?.[1];
}

/** While an app is developed, its pages are devices of the dev server's identity, except the signed-out ones. */
export async function joinDevServer(disk) {
  const server = devServer();
  if (!server || server.isSignedOut || (await disk.identity())) return;
  await settle(disk, { ...(await server.admission()), address: server.address });
}

/** Stores on an empty disk what a device needs that was let in by another one, `device`. */
async function settle(disk, { genesis, keys, records, device, address, others = '[]' }) {
  const { Replica } = await loadReplica();
  const replica = Replica.open(disk, genesis, keys);
  replica.admitted(records);
  await disk.kept();
  replica.free();
  const peers = JSON.parse(others).map(([device, address]) => ({ address, device }));
  // An address of another device was a relay, and does not lead to the admitter.
  if (!peers.some((peer) => peer.address === address)) peers.unshift({ address, device });
  await disk.keepNote('peers', JSON.stringify(peers));
  await disk.keepIdentity(genesis, keys);
}

class Linking {
  #socket;
  #timer;
  #silence;
  #isOver = false;
  #going = Promise.resolve();
  /** When it is given up, unless the other device says something. */
  #giveUpAt = Date.now() + REACH_MS;
  /** When a connection ended last. */
  #endedMs = Date.now();
  #finish;
  /** Explains a failed connection, until one has opened. */
  #checkPermission;

  constructor(disk, joining, { address, showDigits, onApproved, check }) {
    Object.assign(this, { disk, joining, address, showDigits, onApproved, check });
    this.#checkPermission = localNetworkCheck('Rhizome.join', address);
    this.done = new Promise((resolve, reject) => (this.#finish = { resolve, reject }));
    this.#open();
  }

  #open() {
    if (this.#isOver) return;
    let socket;
    try {
      socket = openSocket(this.address, (_, code) => {
        const protocol = otherProtocol(code);
        if (protocol) this.#finish.reject(peerRefusal(this.address, protocol));
        this.#checkPermission?.().catch(this.#finish.reject);
        // The time in which this computer slept does not count.
        const hasSlept = Date.now() - this.#endedMs > 3 * SILENCE_MS;
        this.#endedMs = Date.now();
        if (hasSlept || !this.#giveUpAt) this.#giveUpAt = Date.now() + REACH_AGAIN_MS;
        if (Date.now() > this.#giveUpAt) this.#finish.reject(unreached(this.address));
        this.#go(() => this.joining.hangUp());
        setTimeout(() => this.#open(), AGAIN_MS);
      });
    } catch (error) {
      this.#finish.reject(error);
      return;
    }
    this.#socket = socket;
    this.#listen();
    socket.onopen = () => this.#go(() => this.joining.dial());
    socket.onmessage = ({ data }) => {
      this.#giveUpAt = undefined;
      this.#checkPermission = undefined;
      this.#listen();
      this.#go(() => this.joining.hear(new Uint8Array(data)) || socket.close());
    };
  }

  #listen() {
    clearTimeout(this.#silence);
    if (!this.#isOver) this.#silence = setTimeout(drop, SILENCE_MS, this.#socket);
  }

  /** Lets the machine take one step after the other, and does what it says. */
  #go(take) {
    this.#going = this.#going.then(async () => {
      if (this.#isOver) return;
      take();
      for (let step; !this.#isOver && (step = this.joining.next()); ) await this.#do(step);
      clearTimeout(this.#timer);
      const deadline = this.#isOver ? undefined : this.joining.deadline();
      if (deadline === undefined) return;
      const wait = Math.max(0, deadline - Date.now());
      this.#timer = setTimeout(() => this.#go(() => this.joining.tick()), wait);
    });
    this.#going.catch((error) => this.#finish.reject(told(error)));
  }

  async #do(step) {
    const { say, digits, genesis, ended } = step;
    if (say && this.#socket.readyState === OPEN) this.#socket.send(say);
    if (digits) this.showDigits?.(digits);
    if (genesis) {
      await this.check?.(genesis);
      // What is stored precedes what is said.
      const { keys, records, device, others } = step;
      await settle(this.disk, { genesis, keys, records, device, others, address: this.address });
      this.joining.stored();
      soon(() => this.onApproved?.(step.name));
    }
    if (ended === undefined) return;
    if (ended) this.#finish.reject(told(ended));
    else this.#finish.resolve();
  }

  cancel() {
    this.#go(() => this.joining.cancel());
  }

  end() {
    this.#isOver = true;
    clearTimeout(this.#timer);
    clearTimeout(this.#silence);
    this.#socket?.close();
  }
}

function unreached(address) {
  const message = `Rhizome.join(): cannot reach a pod at ${address}`;
  const hint = 'use the address that `rhizome device link` prints on the other device';
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0003', message, hint });
}

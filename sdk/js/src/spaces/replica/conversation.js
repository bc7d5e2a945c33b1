// Carries the space conversation (`docs/format/sharing.md`) over a WebSocket.

/** @import { Context, ControlLog, Conversation, Target } from './types.js' */
import { openSocket } from '../../connection.js';
import { RhizomeError } from '../../error.js';
import { unreachable } from './errors.js';
import { fromHex, toHex } from './hex.js';

const CONNECT_TIMEOUT_MS = 15_000;
const RESPONSE_TIMEOUT_MS = 60_000;

/** Numbers the state that the replica keeps for each channel and petition. */
let lastId = 0;

/** @param {string} address */
export const isWebSocket = (address) => /^wss?:\/\//.test(address);

/** @type {<T>(context: Context, target: Target, run: (call: Conversation['call']) => Promise<T>) => Promise<T>} */
export const converse = async (context, target, run) => {
  if (context.online.aborted) throw unreachable('this device is offline');
  const conversation = await (context.local?.dial(target) ?? dial(context, target));
  try {
    return await run((frame) => conversation.call(frame));
  } finally {
    conversation.close();
  }
};

/**
 * Submits a signed request to a voter, and returns the control log that contains it.
 * @type {(context: Context, target: Target, intent: object, beforeSubmit?: () => Promise<unknown>) => Promise<ControlLog>}
 */
export function petition(context, target, intent, beforeSubmit) {
  const [{ identity }, id] = [context, (lastId += 1)];
  return converse(context, target, async (call) => {
    try {
      let next = identity.read('call.petition', { ...intent, ...target, id });
      while (next.frame) {
        if (next.submits) await beforeSubmit?.();
        next = identity.read('call.advance', { id, response: await call(next.frame) });
      }
      return next;
    } finally {
      identity.read('call.close', { id });
    }
  });
}

/** @type {(context: Context, target: Target) => Promise<Conversation>} */
async function dial(context, target) {
  const channels = target.addresses.filter(isWebSocket).map((address) => new Channel(context, address));
  if (channels.length === 0) {
    throw unreachable('it has no WebSocket address', 'host the space on a cloud peer that serves browsers');
  }
  let first;
  try {
    return (first = await Promise.any(channels.map((channel) => channel.open(target))));
  } catch (all) {
    const [error] = /** @type {AggregateError} */ (all).errors;
    throw error instanceof RhizomeError ? error : unreachable(error.message);
  } finally {
    for (const channel of channels) if (channel !== first) channel.close();
  }
}

class Channel {
  #id = (lastId += 1);
  #identity;
  #online;
  #address;
  /** @type {WebSocket | undefined} */
  #socket;
  #isClosed = false;
  #interrupt = () => {};

  /** @param {Context} context @param {string} address */
  constructor(context, address) {
    this.#identity = context.identity;
    this.#online = context.online;
    this.#address = address;
  }

  /** @param {Target} target */
  async open(target) {
    this.#online.addEventListener('abort', this.close);
    const [hello, socket] = [this.#step('dial', target), openSocket(this.#address, this.close)];
    this.#socket = socket;
    socket.onopen = () => socket.send(fromHex(hello));
    const proof = await this.#receive(CONNECT_TIMEOUT_MS, (packet) => this.#step('authenticate', { ...target, packet }));
    socket.send(fromHex(proof));
    return this;
  }

  /** @param {string} frame */
  call(frame) {
    if (!this.#isClosed) for (const packet of this.#step('encrypt', { frame })) this.#socket?.send(fromHex(packet));
    return this.#receive(RESPONSE_TIMEOUT_MS, (packet) => this.#step('decrypt', { packet }));
  }

  close = () => {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#online.removeEventListener('abort', this.close);
    this.#socket?.close();
    this.#interrupt();
    this.#step('close', {});
  };

  /** @param {string} verb @param {object} fields */
  #step(verb, fields) {
    return this.#identity.read(`call.${verb}`, { ...fields, id: this.#id });
  }

  /** @type {(timeoutMs: number, take: (packet: string) => string | null) => Promise<string>} */
  #receive(timeoutMs, take) {
    const timer = setTimeout(this.close, timeoutMs);
    return new Promise((resolve, reject) => {
      this.#interrupt = () => reject(unreachable(`no response from ${this.#address}`));
      if (this.#isClosed || !this.#socket) return this.#interrupt();
      this.#socket.onmessage = ({ data }) => {
        try {
          const result = !this.#isClosed && typeof data !== 'string' && take(toHex(new Uint8Array(data)));
          if (result) resolve(result);
        } catch (error) {
          reject(error);
        }
      };
    }).finally(() => clearTimeout(timer));
  }
}

// Encrypted calls, for a port that another program may hold. See docs/format/console.md.

import { type Call, unreachable } from './wire.ts';

const NONCE_BYTES = 12;
const NAME = 'AES-GCM';

const utf8 = (text: string) => new TextEncoder().encode(text);

export class Tunnel {
  #key: Promise<CryptoKey>;

  constructor(secret: number[]) {
    const bytes = Uint8Array.from(secret);
    this.#key = crypto.subtle.importKey('raw', bytes, NAME, false, ['encrypt', 'decrypt']);
  }

  /** The epoch of the process that serves the port, once it has proved that it is the pod. */
  async handshake() {
    const epoch = await fetch('/tunnel', { method: 'POST' })
      .then((response) => response.text())
      .catch(() => Promise.reject(unreachable()));
    await this.call(epoch, { method: 'console.ping', body: '{}' });
    return epoch;
  }

  /** Returns the decrypted response. One that is not authentic counts as no response. */
  async call(epoch: string, call: Call, signal?: AbortSignal) {
    const key = await this.#key;
    const nonce = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
    const outgoing = { name: NAME, iv: nonce, additionalData: utf8(epoch) };
    const request = await crypto.subtle.encrypt(outgoing, key, utf8(JSON.stringify(call)));
    try {
      const body = new Blob([nonce, request]);
      const bytes = await (await fetch('/tunnel', { method: 'POST', body, signal })).arrayBuffer();
      const incoming = { name: NAME, iv: bytes.slice(0, NONCE_BYTES), additionalData: nonce };
      return new Response(await crypto.subtle.decrypt(incoming, key, bytes.slice(NONCE_BYTES)));
    } catch (error) {
      throw signal?.aborted ? error : unreachable();
    }
  }
}

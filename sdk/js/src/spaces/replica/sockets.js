// WebSockets for the space and account conversations. The replica encrypts and decrypts their packets.

import { openSocket } from '../../connection.js';
import { otherProtocol, peerRefusal } from '../../protocol.js';

export class PacketSocket {
  #socket;
  /** @type {string[]} */
  #received = [];
  #isOpen = false;
  #isClosed = false;
  #wake = () => {};
  /** @type {unknown} The reason with which the peer closed the socket. */
  closeReason;
  /** @type {Error | undefined} */
  #refusal;

  /** @param {string} address */
  constructor(address) {
    this.#socket = openSocket(address, (/** @type {unknown[]} */ ...[, code, reason]) => {
      const protocol = otherProtocol(code);
      if (protocol) this.#refusal = peerRefusal(address, protocol);
      this.closeReason = reason;
      this.close();
    });
    this.#socket.onopen = () => {
      this.#isOpen = true;
      this.#wake();
    };
    this.#socket.onmessage = (/** @type {MessageEvent} */ { data }) => {
      if (typeof data !== 'string') this.#received.push(new Uint8Array(data).toHex());
      this.#wake();
    };
  }

  /**
   * Sends packets, and resolves with the next one that arrives, or with nothing if the socket closed.
   * Rejects if the peer speaks another protocol.
   * @param {string[]} packets
   */
  async exchange(packets) {
    await this.#until(() => this.#isOpen);
    if (!this.#isClosed) for (const packet of packets) this.#socket.send(Uint8Array.fromHex(packet));
    await this.#until(() => this.#received.length > 0);
    if (this.#refusal) throw this.#refusal;
    return this.#received.shift();
  }

  close() {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#socket.close();
    this.#wake();
  }

  /** @param {() => boolean} holds */
  async #until(holds) {
    while (!holds() && !this.#isClosed) await new Promise((resolve) => (this.#wake = () => resolve(undefined)));
  }
}

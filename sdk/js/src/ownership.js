// Keeps one user's documents and spaces out of another user's identity.

import { RhizomeError } from './error.js';
import { devServer } from './neighbours.js';

/**
 * The identity that a replica belongs to. A guest's replica has none: it never had a host or a
 * second device. Both leave a peer address, which stays after the device is removed.
 */
export class Owner {
  /** @type {string | undefined} */
  #genesis;

  /** @param {Uint8Array | number[]} genesis @param {{ address?: string }[]} peers */
  constructor(genesis, peers) {
    // The dev server links pages by itself. A signed-out one has peers only with an account.
    const dev = devServer();
    const isGuest = peers.every(({ address }) => dev?.reaches(address) && !dev.isSignedOut);
    if (!isGuest) this.#genesis = genesis.join();
  }

  /**
   * @param {{
   *   identity(): Promise<{ genesis: Uint8Array }>,
   *   note(name: string): Promise<string | undefined>,
   * }} disk
   */
  static async of(disk) {
    const [{ genesis }, peers] = [await disk.identity(), await disk.note('peers')];
    try {
      return new Owner(genesis, JSON.parse(peers ?? '[]'));
    } catch {
      // The addresses are corrupt, but there was a peer.
      return new Owner(genesis, [{}]);
    }
  }

  /**
   * Throws unless the replica's data may be copied into the identity with this genesis record.
   * @param {Uint8Array | number[]} genesis
   */
  check(genesis) {
    if (this.#genesis === undefined || this.#genesis === genesis.join()) return;
    throw RhizomeError.precondition(
      "this device holds another account's data; erase it first",
      'call erase(), or pass { merge: true } for the same user',
    );
  }
}

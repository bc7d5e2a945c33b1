// The encrypted recovery words that the dev server's cloud peer stores for passkeys.

/** @typedef {{ id: string, kit: string, label: string }} Passkey Bytes are in hex. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';

export class Passkeys {
  #file;
  /** @type {Record<string, Passkey & { account: string, created: number }>} */
  #all;

  /** @param {string} file */
  constructor(file) {
    this.#file = file;
    this.#all = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
  }

  /**
   * What `sdk/wasm/src/spaces/cloud/accounts.rs` needs for a request about an account.
   * @param {string} account
   */
  of(account) {
    const own = Object.values(this.#all).filter((passkey) => passkey.account === account);
    return { all: this.#all, own };
  }

  /** @param {string} account @param {{ add?: Passkey, remove?: string }} change */
  apply(account, { add, remove }) {
    if (add) this.#all[add.id] = { ...add, account, created: Date.now() };
    else if (remove && this.#all[remove]?.account === account) delete this.#all[remove];
    else return;
    writeFileSync(`${this.#file}.new`, JSON.stringify(this.#all));
    renameSync(`${this.#file}.new`, this.#file);
  }
}

// Transactions: what was read must still be so when the writes take effect.

import { backoff } from '../backoff.js';
import { during } from '../during.js';
import { wentOver } from '../error.js';
import { opaque } from '../opaque.js';
import { hasSameFields } from '../results.js';
import { adopt, isThenable } from '../thenable.js';
import { FirestoreError, invalid, mustBe, reworded } from './error.js';
import { withLiving } from './instance.js';
import { catchUp, readConfirmed } from './reading.js';
import { isSameData } from './same.js';
import { SnapshotMetadata } from './snapshots.js';
import { Writes } from './writing.js';

const ATTEMPTS = 5;

/** What another attempt may get past. */
const PASSING = ['aborted', 'failed-precondition'];

/** How often one attempt commits again after concurrent writes that changed no value. */
const RECOMMITS_MAX = 3;

const notPromise = () => invalid('runTransaction(): updateFunction must return a Promise');

const isUnchanged = (before, now) => (before && now ? hasSameFields(before, now) : before === now);

/** Reads, then writes. */
export class Transaction extends Writes {
  static {
    opaque(this);
  }

  _name = 'Transaction';
  /** The documents that were read, by path; `undefined` if there was no such document. */
  #reads = new Map();
  /** The last kind of write to each path. */
  #lastOps = new Map();
  /** An error that fails the commit even if the callback catches it. */
  #failure;
  #isOver = false;

  #fail(error) {
    this.#failure ??= error;
    throw error;
  }

  _add(op, ref, mutations) {
    if (this.#isOver) throw invalid('the transaction has ended; await every call in its callback');
    this._checkOwn(ref);
    const { path } = ref;
    const last = this.#lastOps.get(path);
    const isMissing = last ? last === 'delete' : this.#reads.has(path) && !this.#reads.get(path);
    if (op === 'update' && isMissing) this.#fail(invalid(`document ${path} does not exist; use set() to create it`));
    if (mutations.length > 0) this.#lastOps.set(path, op);
    return super._add(op, ref, mutations);
  }

  get(ref) {
    return during('Transaction.get', () => {
      this._checkOwn(ref);
      return this.#read(ref);
    });
  }

  async #read(ref) {
    const { path } = ref;
    if (this._ops.length > 0) this.#fail(invalid(`cannot read ${path} after a write; do all reads first`));
    const found = await readConfirmed(ref).catch((error) => this.#fail(error));
    if (this.#reads.has(path) && !isUnchanged(this.#reads.get(path), found._told)) {
      this.#fail(new FirestoreError('aborted', `document ${path} changed since the transaction first read it`));
    }
    this.#reads.set(path, found._told);
    found.metadata = new SnapshotMetadata(false, false);
    return found;
  }

  /** Does the writes, if all that was read is still so; `source` was that of the pod before. */
  async _commit(source) {
    this.#isOver = true;
    if (this.#failure) throw this.#failure;
    for (let recommits = 0; ; recommits += 1) {
      if (source !== (await this._firestore._open()).source) throw reworded(wentOver());
      try {
        return await this.#send();
      } catch (error) {
        if (error.code !== 'aborted' || recommits === RECOMMITS_MAX || !(await this.#renewReads())) throw error;
      }
    }
  }

  /** Adopts newer versions of the read set if all values are unchanged. Returns whether it did. */
  async #renewReads() {
    const reads = [...this.#reads];
    const now = await Promise.all(reads.map(([path]) => this._firestore._get(path, 'committed')));
    if (!reads.every(([, before], at) => isUnchanged(before, now[at]))) return false;
    reads.forEach(([path], at) => this.#reads.set(path, now[at]));
    return reads.some(([, before], at) => !isSameData(before?.version, now[at]?.version));
  }

  async #send() {
    const reads = Array.from(this.#reads, ([path, found]) => ({ path, version: found?.version ?? null }));
    const members = `"ops":[${this._ops.join()}],"reads":${JSON.stringify(reads)}`;
    // It shows only once it is confirmed, so no document is pending for it.
    await this._firestore._write('data.batch', members, []);
  }
}

/** Calls `update` with a transaction until nobody was in between. */
export function runTransaction(db, update, { maxAttempts = ATTEMPTS } = {}) {
  if (typeof update !== 'function') throw mustBe('runTransaction(): updateFunction', 'a function', update);
  if (!(maxAttempts >= 1)) throw mustBe('runTransaction(): maxAttempts', 'at least 1', maxAttempts);
  return run(withLiving('runTransaction', db, () => db), update, maxAttempts);
}

async function run(db, update, maxAttempts) {
  // It reads all that was written here or confirmed anywhere: what an app throws because of less is not tried again.
  await during('runTransaction', () => catchUp(db, 'start'));
  for (let attempt = 1; ; attempt += 1) {
    await during('runTransaction', () => db._needOthers('start'));
    const [transaction, { source }] = [new Transaction(db), await db._open()];
    const begun = performance.now();
    try {
      const updating = update(transaction);
      // What it writes once it has read would come too late.
      if (!isThenable(updating)) throw notPromise();
      const result = await adopt(updating, notPromise);
      await during('runTransaction', () => transaction._commit(source));
      return result;
    } catch (error) {
      const mayPass = error instanceof FirestoreError && PASSING.includes(error.code);
      if (attempt >= maxAttempts || !mayPass) throw error;
    }
    await backoff(attempt, performance.now() - begun);
  }
}

// Transactions: what was read must still be so when the writes take effect.

import { backoff } from '../backoff.js';
import { wentOver } from '../error.js';
import { opaque } from '../opaque.js';
import { FirestoreError, invalid, reworded } from './error.js';
import { catchUp, readConfirmed } from './reading.js';
import { Writes } from './writing.js';

const ATTEMPTS = 5;

/** What another attempt may get past. */
const PASSING = ['aborted', 'failed-precondition'];

/** Reads, then writes. */
export class Transaction extends Writes {
  static {
    opaque(this);
  }

  /** Versions of what was read, by path; `null` if there was no such document. */
  #reads = new Map();
  #isOver = false;

  _add(op, ref, members) {
    if (this.#isOver) throw invalid('A transaction object cannot be used after its update callback has been invoked.');
    return super._add(op, ref, members);
  }

  async get(ref) {
    this._checkOwn(ref);
    if (this._ops.length > 0) {
      throw invalid('Firestore transactions require all reads to be executed before all writes.');
    }
    const found = await readConfirmed(ref);
    const version = found._told?.version ?? null;
    const known = this.#reads.get(ref.path);
    if (known !== undefined && JSON.stringify(known) !== JSON.stringify(version)) {
      throw new FirestoreError('aborted', 'Document version changed between two reads.');
    }
    this.#reads.set(ref.path, version);
    return found;
  }

  update(ref, ...changes) {
    const isMissing = this.#reads.get(ref.path) === null && !this._paths.has(ref.path);
    if (isMissing) throw invalid("Can't update a document that doesn't exist.");
    return super.update(ref, ...changes);
  }

  /** Does the writes, if all that was read is still so; `source` was that of the pod before. */
  async _commit(source) {
    this.#isOver = true;
    if (source !== (await this._firestore._open()).source) throw reworded(wentOver());
    const reads = Array.from(this.#reads, ([path, version]) => ({ path, version }));
    const members = `"ops":[${this._ops.join()}],"reads":${JSON.stringify(reads)}`;
    // It shows only once it is confirmed, so no document is pending for it.
    await this._firestore._write('data.batch', members, []);
  }
}

/** Calls `update` with a transaction until nobody was in between. */
export function runTransaction(db, update, { maxAttempts = ATTEMPTS } = {}) {
  if (typeof update !== 'function') throw invalid('Function runTransaction() takes a Firestore and a function.');
  if (!(maxAttempts >= 1)) throw invalid('Max attempts must be at least 1');
  return run(db._living, update, maxAttempts);
}

async function run(db, update, maxAttempts) {
  // It reads all that was written here or confirmed anywhere: what an app throws because of less is not tried again.
  await catchUp(db, 'run a transaction');
  for (let attempt = 1; ; attempt += 1) {
    await db._needOthers('run a transaction');
    const [transaction, { source }] = [new Transaction(db), await db._open()];
    const begun = performance.now();
    try {
      const updating = update(transaction);
      // What it writes once it has read would come too late.
      if (typeof updating?.then !== 'function') throw invalid('Transaction callback must return a Promise');
      const result = await updating;
      await transaction._commit(source);
      return result;
    } catch (error) {
      const mayPass = error instanceof FirestoreError && PASSING.includes(error.code);
      if (attempt >= maxAttempts || !mayPass) throw error;
    }
    await backoff(attempt, performance.now() - begun);
  }
}

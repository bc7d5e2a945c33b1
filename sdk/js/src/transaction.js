// Transactions: what was read must still be so when the writes take effect.

import { checkFunction } from './arguments.js';
import { backoff } from './backoff.js';
import { Writes } from './batch.js';
import { Document } from './document.js';
import { during } from './during.js';
import { RhizomeError, wentOver } from './error.js';
import { opaque } from './opaque.js';
import { adopt } from './thenable.js';

const ATTEMPTS = 5;

const broken = () => RhizomeError.invalid('transaction(): the callback returned a broken promise');

/** Reads, then writes. */
export class Transaction extends Writes {
  static {
    opaque(this);
  }

  #db;
  #source;
  /** The version that was read first, by path; `null` if there was no such document. */
  #reads = new Map();
  /** How many reads are under way. */
  #reading = 0;
  #isOver = false;

  /** @private [`Database.transaction`] makes one. */
  constructor(db) {
    super(db);
    this.#db = db;
    this.#source = db._source;
  }

  /** @private What is written late, by a function that nobody waited for, would be dropped without a word. */
  _checkOwn(ref) {
    if (this.#isOver) throw RhizomeError.precondition('the transaction has ended', 'await every call in its callback');
    super._checkOwn(ref);
  }

  /** Reads a document as it is committed; `undefined` if it does not exist. */
  async get(ref) {
    during('get', () => this._checkOwn(ref));
    if (this._ops.length > 0) throw RhizomeError.invalid(`get(): cannot read \`${ref.path}\` after a write in the same transaction`);
    this.#reading += 1;
    const told = await ref._read('committed').finally(() => (this.#reading -= 1));
    if (!this.#reads.has(ref.path)) this.#reads.set(ref.path, told?.version ?? null);
    return told && new Document(this.#db, told);
  }

  /** @private Calls `update` with it; whatever is written after that has ended is refused. */
  async _run(update) {
    try {
      const result = await adopt(update(this), broken);
      // It would succeed without what is written once that has come.
      if (this.#reading > 0) throw RhizomeError.invalid('transaction(): the callback returned during a read; await every get()');
      return result;
    } finally {
      this.#isOver = true;
    }
  }

  /** @private Whether documents that were read one after the other may never have been so at once. */
  async _mayBeTorn() {
    if (this.#reads.size < 2) return false;
    const hasChanged = async ([path, version]) => {
      const now = await this.#db.doc(path)._read('committed');
      return JSON.stringify(now?.version ?? null) !== JSON.stringify(version);
    };
    const changed = await Promise.all(Array.from(this.#reads, hasChanged)).catch(() => []);
    return changed.includes(true);
  }

  /** @private Does the writes, if all that was read is still so. */
  async _commit() {
    if (this.#source !== this.#db._source) throw wentOver();
    const reads = Array.from(this.#reads, ([path, version]) => ({ path, version }));
    await this.#db.ask('data.batch', `"ops":[${this._ops.join()}],"reads":${JSON.stringify(reads)}`);
  }
}

/** Nothing of it can take effect later. */
const notBegun = () =>
  new RhizomeError({ code: 'unavailable', id: 'RZ-0113', message: 'transaction(): cannot reach a quorum of voters' });

/** Calls `update` with a transaction until nobody was in between. */
export async function transact(db, update, { maxAttempts = ATTEMPTS } = {}) {
  checkFunction('transaction(): update', update);
  if (!(maxAttempts >= 1)) throw RhizomeError.invalid(`transaction(): maxAttempts must be at least 1, got ${maxAttempts}`);
  // An empty one is a barrier: behind it, what was written here before can be read.
  await new Transaction(db)._commit().catch((error) => {
    throw error.code === 'deadline-exceeded' ? notBegun() : error;
  });
  for (let attempt = 1; ; attempt += 1) {
    const [transaction, begun] = [new Transaction(db), performance.now()];
    let hasRun = false;
    try {
      const result = await transaction._run(update);
      hasRun = true;
      await transaction._commit();
      return result;
    } catch (error) {
      if (attempt >= maxAttempts) throw error;
      if (hasRun ? error.code !== 'aborted' : !(await transaction._mayBeTorn())) throw error;
    }
    await backoff(attempt, performance.now() - begun);
  }
}

// Listeners: the result at once, and after each change of it.

import { isolated, soon } from '../isolated.js';
import { step } from '../results.js';
import { FirestoreError, reworded } from './error.js';
import { selection } from './query.js';
import { DocumentReference, asQuery } from './references.js';
import { DocumentSnapshot, QuerySnapshot, documentOf, isMetadata, isPending, withStamps } from './snapshots.js';

const hasStamps = ({ stamps }) => stamps?.length > 0;

/** One listener of a document or a query. */
class Listener {
  #target;
  #observer;
  #all;
  /** Whether a first result without documents waits until others had the time to tell some. */
  #isPatient;
  #docs;
  #fromCache = false;
  /** What was told last: whether it may not be the newest, and which documents were not saved. */
  #toldFromCache;
  #pending = new Set();
  /** The snapshot of each document, which results share for as long as it is true. */
  #made = new WeakMap();
  /** Whether a document of the result has a pending server timestamp. */
  #hasStamps = false;
  /** A review is queued: one serves all writes that are over by then. */
  #willReview = false;
  #end;

  constructor(target, options, observer) {
    this.#target = target;
    this.#observer = observer;
    this.#all = Boolean(options.includeMetadataChanges);
    this.#isPatient = options.source !== 'cache';
    this.#listen();
    target.firestore._listeners.add(this);
  }

  get #isOpen() {
    return this.#target.firestore._listeners.has(this);
  }

  #listen() {
    const target = this.#target;
    const db = target.firestore;
    const path = JSON.stringify(target.path ?? target._path);
    const rest = target instanceof DocumentReference ? '' : `,${selection(target)}`;
    // Always with metadata: a commit gives server timestamps their value, and later snapshots must know of it.
    const asked = `{"app":${JSON.stringify(db._namespace)},"path":${path},"metadata":true${rest}}`;
    const fail = (error) => this.#fail(error);
    // What an earlier watch of this listener left in the queue does not count.
    const wasPatient = this.#isPatient;
    const hear = (event) => db._serverTimestamps.whenKnown(() => wasPatient === this.#isPatient && this.#hear(event));
    db._open().then((pod) => {
      if (this.#isOpen) this.#end = pod.watch(asked, hear, fail);
    }, fail);
  }

  #hear(event) {
    const db = this.#target.firestore;
    const isFirst = !this.#docs;
    const isNothing = isFirst && event.changes.length === 0;
    if (isNothing && event.from_cache && this.#isPatient && db._isOnline) {
      this.#listenLater();
      return;
    }
    const stamped = event.changes.map((change) => withStamps(db, change));
    const { docs, changes, before } = step(this.#docs ?? [], { ...event, changes: stamped });
    const told = changes.map((change, at) => ({ ...change, before: before[at] }));
    this.#docs = docs;
    this.#hasStamps ||= stamped.some(hasStamps);
    this.#fromCache = event.from_cache;
    // Another tab that leads tells everything again; and who cut the network knows that it is gone.
    const isRepeated = event.again || !this.#all ? told.every(isMetadata) : told.length === 0;
    if (isRepeated && !isFirst) this.metadataChanged();
    else this.#tell(told);
    if (this.#all || isFirst || !isRepeated) inSync(db);
  }

  /** Whoever hears that there is nothing often writes the first one, over another device's. */
  async #listenLater() {
    await this.#target.firestore._caughtUp().catch(() => {});
    if (!this.#isOpen || !this.#isPatient || this.#docs) return;
    this.#isPatient = false;
    this.#end();
    this.#listen();
  }

  /** The network came or went, or a write is over. */
  metadataChanged() {
    if (this.#willReview || !this.#docs || !(this.#all || this.#hasStamps)) return;
    this.#willReview = true;
    soon(() => this.#review());
  }

  /** Everybody hears of server timestamps that got their value; of metadata, only those who asked. */
  #review() {
    this.#willReview = false;
    const changes = this.#saved();
    const isNews = !changes.every(isMetadata);
    this.#hasStamps = this.#docs.some(hasStamps);
    const isOtherwise = changes.length > 0 || this.#isFromCache !== this.#toldFromCache;
    if (isNews || (this.#all && isOtherwise)) this.#tell(changes);
    if (isNews) inSync(this.#target.firestore);
  }

  get #isFromCache() {
    return this.#fromCache || !this.#target.firestore._isOnline;
  }

  #tell(changes) {
    if (!this.#isOpen) return;
    if (this.#all) {
      const pending = this.#docs.filter((doc) => isPending(this.#target.firestore, doc));
      [this.#pending, this.#toldFromCache] = [new Set(pending.map(({ path }) => path)), this.#isFromCache];
    }
    this.#observer.next?.(this.#snapshot(changes));
  }

  /** Brings documents up to date that are saved now, or not any more, and returns them as changes. */
  #saved() {
    const db = this.#target.firestore;
    const changes = [];
    this.#docs.forEach((before, at) => {
      const isNow = isPending(db, before);
      const isOver = hasStamps(before) && !(isNow && db._serverTimestamps.hasAll(before));
      const doc = isOver ? withStamps(db, before) : before;
      if (doc === before && (!this.#all || isNow === this.#pending.has(doc.path))) return;
      this.#docs[at] = doc;
      changes.push({ ...doc, kind: 'modified', before, old_index: at, new_index: at });
    });
    return changes;
  }

  #snapshot(changes) {
    const target = this.#target;
    if (target instanceof DocumentReference) {
      return new DocumentSnapshot(target, this.#docs[0], this.#fromCache);
    }
    const [db, fromCache] = [target.firestore, this.#isFromCache];
    const docs = this.#docs.map((doc) => {
      const known = this.#made.get(doc)?.metadata;
      const isTrue = known?.fromCache === fromCache && known.hasPendingWrites === isPending(db, doc);
      if (!isTrue) this.#made.set(doc, documentOf(target, doc, fromCache));
      return this.#made.get(doc);
    });
    return new QuerySnapshot(target, docs, changes, fromCache);
  }

  #fail(error) {
    if (!this.#target.firestore._listeners.delete(this)) return;
    if (this.#observer.error) this.#observer.error(reworded(error));
    else console.error('Uncaught Error in snapshot listener:', reworded(error));
  }

  /** The instance ends: whoever waits for more hears that none comes. */
  abort() {
    this.stop();
    soon(() => this.#observer.error?.(new FirestoreError('aborted', 'Firestore shutting down')));
  }

  stop() {
    this.#target.firestore._listeners.delete(this);
    this.#end?.();
  }
}

/** `next` or an observer, with options before it or not; returns what ends it. */
export function onSnapshot(target, ...given) {
  if (!(target instanceof DocumentReference)) asQuery(target);
  const isObserver = (one) => ['next', 'error', 'complete'].some((name) => typeof one?.[name] === 'function');
  const hasOptions = typeof given[0] === 'object' && !isObserver(given[0]);
  const options = hasOptions ? given.shift() : {};
  const [first, error] = given;
  const observer = typeof first === 'function' ? { next: first, error } : first;
  const bound = { next: observer.next?.bind(observer), error: observer.error?.bind(observer) };
  const listener = new Listener(target, options, bound);
  return () => listener.stop();
}

/** Once all listeners of a change have heard it, so have those of `onSnapshotsInSync`. */
function inSync(db) {
  if (db._isTelling) return;
  db._isTelling = true;
  soon(() => {
    db._isTelling = false;
    db._inSync.forEach(isolated);
  });
}

/** Calls `observer` whenever all listeners are up to date with one another. */
export function onSnapshotsInSync(db, observer) {
  const hear = typeof observer === 'function' ? () => observer() : () => observer.next?.();
  db._inSync.add(hear);
  db._open().then(() => inSync(db), () => {});
  return () => void db._inSync.delete(hear);
}

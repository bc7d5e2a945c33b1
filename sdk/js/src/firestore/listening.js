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
  /** What was told last of the metadata, and of which documents that they were not saved. */
  #metadata;
  #pending = [];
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
    if (isNews || this.#all) this.#tell(changes, isNews);
    if (isNews) inSync(this.#target.firestore);
  }

  /** Tells the result; unless it `isNews`, only if its metadata are others than before. */
  #tell(changes, isNews = true) {
    if (!this.#isOpen) return;
    const snapshot = this.#snapshot(changes);
    if (this.#all) {
      this.#pending = (snapshot._docs ?? []).map(({ metadata }) => metadata.hasPendingWrites);
      const metadata = JSON.stringify([snapshot, ...(snapshot._docs ?? [])].map((one) => one.metadata));
      if (!isNews && metadata === this.#metadata) return;
      this.#metadata = metadata;
    }
    this.#observer.next?.(snapshot);
  }

  /** Brings documents up to date that are saved now, or not any more, and returns them as changes. */
  #saved() {
    const db = this.#target.firestore;
    return this.#docs.flatMap((before, at) => {
      const doc = hasStamps(before) ? withStamps(db, before) : before;
      if (doc === before && (!this.#all || isPending(db, doc) === this.#pending[at])) return [];
      this.#docs[at] = doc;
      return { ...doc, kind: 'modified', before, old_index: at, new_index: at };
    });
  }

  #snapshot(changes) {
    const target = this.#target;
    if (target instanceof DocumentReference) {
      return new DocumentSnapshot(target, this.#docs[0], this.#fromCache);
    }
    const docs = this.#docs.map((doc) => documentOf(target, doc, this.#fromCache));
    return new QuerySnapshot(target, docs, changes, this.#fromCache);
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

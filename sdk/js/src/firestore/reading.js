// Reading documents, results, and numbers about them.

import { read } from './data.js';
import { FirestoreError, invalid } from './error.js';
import { fieldText } from './paths.js';
import { selection } from './query.js';
import { asDocument, asQuery } from './references.js';
import { DocumentSnapshot, QuerySnapshot, documentOf, withStamps } from './snapshots.js';

/** Reads a document that is confirmed. */
export async function readConfirmed(ref) {
  return new DocumentSnapshot(ref, await ref.firestore._get(ref.path, 'committed'));
}

/** What `read` finds here, whether others may have newer, and whether they are out of reach. */
async function look(db, read) {
  const [{ isCurrent, isOffline }, found] = await Promise.all([db._standing(), read(), db._serverTimestamps.known()]);
  return { found, fromCache: !isCurrent, isOffline };
}

/** What `read` finds once nothing newer is known elsewhere: it may be changed and written back. */
async function lookWhenCurrent(db, read) {
  const first = await look(db, read);
  if (!first.fromCache || first.isOffline) return first;
  await db._caughtUp();
  return look(db, read);
}

export async function getDoc(ref) {
  const { found, fromCache } = await lookWhenCurrent(asDocument(ref).firestore, () => ref.firestore._get(ref.path));
  const snapshot = new DocumentSnapshot(ref, withStamps(ref.firestore, found), fromCache);
  if (found || !snapshot.metadata.fromCache) return snapshot;
  // Whoever took it for missing would write the first one, over that of another device.
  throw new FirestoreError('unavailable', 'Failed to get document because the client is offline.');
}

/** Tells a document that was deleted from one that nobody here has heard of. */
const hasHistory = ({ firestore, path }) =>
  firestore._ask('data.history', `"path":${JSON.stringify(path)},"limit":1`).catch(() => false);

export async function getDocFromCache(ref) {
  const { found, fromCache } = await look(asDocument(ref).firestore, () => ref.firestore._get(ref.path));
  const isKnown = found || !fromCache || (await hasHistory(ref));
  if (isKnown) return new DocumentSnapshot(ref, withStamps(ref.firestore, found), fromCache);
  const message = 'Failed to get document from cache. (However, this document may exist on the server. Run again ' +
    "without setting 'source' in the GetOptions to attempt to retrieve the document from the server.)";
  throw new FirestoreError('unavailable', message);
}

/**
 * Waits until this device has all that was confirmed on any before: what a server would know. Where
 * others decide and cannot be reached, nobody can tell.
 */
export async function catchUp(db, what) {
  await db._needOthers(what);
  // Whoever asks at the same time waits for the same answer.
  db._catchingUp ??= Promise.resolve().then(() => {
    db._catchingUp = undefined;
    return db._barrier();
  });
  try {
    await db._catchingUp;
  } catch (error) {
    if (error.code !== 'deadline-exceeded') throw error;
    throw new FirestoreError('unavailable', `Failed to ${what}: ${error.message}.`, { cause: error });
  }
}

export async function getDocFromServer(ref) {
  await catchUp(asDocument(ref).firestore, 'get document');
  return readConfirmed(ref);
}

const scope = (query) => `"collection":${JSON.stringify(query._path)},${selection(query)}`;

/** The documents of a query as the pod tells them. */
async function find(query) {
  return (await query.firestore._ask('data.query', scope(query))).documents;
}

function resultOf(query, { found, fromCache }) {
  const stamped = found.map((told) => withStamps(query.firestore, told));
  const docs = stamped.map((told) => documentOf(query, told, fromCache));
  const added = (told, at) => ({ ...told, kind: 'added', old_index: null, new_index: at });
  return new QuerySnapshot(query, docs, stamped.map(added), fromCache);
}

export async function getDocs(query) {
  return resultOf(query, await lookWhenCurrent(asQuery(query).firestore, () => find(query)));
}

export async function getDocsFromCache(query) {
  return resultOf(query, await look(asQuery(query).firestore, () => find(query)));
}

export async function getDocsFromServer(query) {
  await catchUp(asQuery(query).firestore, 'get documents');
  return resultOf(query, { found: await find(query), fromCache: false });
}

/** A number about a result. */
export class AggregateField {
  type = 'AggregateField';

  constructor(aggregateType = 'count', field = undefined) {
    this.aggregateType = aggregateType;
    this._field = field === undefined ? undefined : fieldText(field);
  }

  get _json() {
    return this._field === undefined ? this.aggregateType : { [kinds[this.aggregateType]]: this._field };
  }
}

const kinds = { sum: 'sum', avg: 'average' };

export const count = () => new AggregateField('count');
export const sum = (field) => new AggregateField('sum', field);
export const average = (field) => new AggregateField('avg', field);

/** The numbers, by the names that were given them. */
export class AggregateQuerySnapshot {
  type = 'AggregateQuerySnapshot';

  constructor(query, numbers) {
    this.query = query;
    this._numbers = numbers;
  }

  data() {
    return { ...this._numbers };
  }
}

/** As `getAggregateFromServer`, of what is known here: Firestore has no such thing. */
export async function getAggregateFromCache(query, spec) {
  const fields = Object.entries(spec);
  if (fields.length === 0) throw invalid('There must be at least one number to ask for.');
  const numbers = JSON.stringify(fields.map(([, field]) => field._json));
  const asked = `${scope(query)},"numbers":${numbers}`;
  const { values } = await query.firestore._ask('data.aggregate', asked);
  const named = fields.map(([name], at) => [name, read({ of: values[at] }).of]);
  return new AggregateQuerySnapshot(query, Object.fromEntries(named));
}

export const getCountFromCache = (query) => getAggregateFromCache(query, { count: count() });

export async function getAggregateFromServer(query, spec) {
  await catchUp(query.firestore, 'get numbers');
  return getAggregateFromCache(query, spec);
}

export const getCountFromServer = (query) => getAggregateFromServer(query, { count: count() });

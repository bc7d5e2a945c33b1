// Reading documents, results, and numbers about them.

import { changesRequest } from '../changes.js';
import { during } from '../during.js';
import { read } from './data.js';
import { FirestoreError, invalid, mustBe } from './error.js';
import { withLiving } from './instance.js';
import { fieldText } from './paths.js';
import { selection } from './query.js';
import { DocumentReference, asDocument, asQuery } from './references.js';
import { DocumentSnapshot, QuerySnapshot, documentOf, remembered, withStamps } from './snapshots.js';

/** Makes a public read function. Wrong arguments and a terminated instance throw instead of rejecting. */
const documentRead = (name, action) => (ref) => during(name, () => withLiving(name, asDocument(ref).firestore, () => action(ref)));

/** The same for a query. */
const queryRead = (name, action) => (query, spec) =>
  during(name, () => {
    selection(asQuery(query));
    return withLiving(name, query.firestore, () => action(query, spec));
  });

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

export const getDoc = documentRead('getDoc', async (ref) => {
  const { found, fromCache } = await lookWhenCurrent(ref.firestore, () => ref.firestore._get(ref.path));
  const snapshot = new DocumentSnapshot(ref, withStamps(ref.firestore, found), fromCache);
  if (found || !snapshot.metadata.fromCache) return remembered(snapshot);
  // Whoever took it for missing would write the first one, over that of another device.
  throw new FirestoreError('unavailable', `${ref.path} is not on this device and the client is offline`);
});

export const getDocFromCache = documentRead('getDocFromCache', async (ref) => {
  const { firestore: db, path } = ref;
  const { found } = await look(db, () => db._get(path));
  const isKnown = found || db._absences.has(path) || (await db._hasHistory(path));
  if (isKnown) return new DocumentSnapshot(ref, withStamps(db, found), true);
  throw new FirestoreError('unavailable', `${path} is not in the cache; use getDoc() to find out whether it exists`);
});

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
    // A reader cannot write the barrier, and relies on what the host has reported.
    const isReader = error.message.endsWith('reader role in the space');
    if (isReader && (await db._caughtUp())?.current) return;
    if (!isReader && error.code !== 'deadline-exceeded') throw error;
    throw new FirestoreError('unavailable', `cannot ${what}: ${isReader ? 'this device has not caught up' : error.message}`, { cause: error });
  }
}

export const getDocFromServer = documentRead('getDocFromServer', async (ref) => {
  await catchUp(ref.firestore, `read ${ref.path}`);
  return remembered(await readConfirmed(ref));
});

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

export const getDocs = queryRead('getDocs', async (query) => {
  return resultOf(query, await lookWhenCurrent(query.firestore, () => find(query)));
});

/** Not part of Firestore: a page of the documents that changed after a cursor, in commit order. */
export const getChanges = queryRead('getChanges', (collection, options) => {
  if (collection.type !== 'collection') throw invalid('the first argument must be a collection, not a query');
  const { firestore: db, converter, path } = collection;
  const snapshot = (change) => new DocumentSnapshot(new DocumentReference(db, change.path, converter), change.document ?? undefined);
  return db._ask('data.changes', changesRequest(path, options)).then(({ changes, ...page }) => ({ ...page, docs: changes.map(snapshot) }));
});

export const getDocsFromCache = queryRead('getDocsFromCache', async (query) => {
  return resultOf(query, { ...(await look(query.firestore, () => find(query))), fromCache: true });
});

export const getDocsFromServer = queryRead('getDocsFromServer', async (query) => {
  await catchUp(query.firestore, `query ${query._path}`);
  return resultOf(query, { found: await find(query), fromCache: false });
});

/** A number about a result. */
export class AggregateField {
  type = 'AggregateField';

  constructor(aggregateType = 'count', field = undefined) {
    this.aggregateType = aggregateType;
    this._field = aggregateType === 'count' ? undefined : during(kinds[aggregateType], () => fieldText(field));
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

async function aggregate(query, spec) {
  const fields = Object.entries(spec ?? {});
  if (fields.length === 0) throw invalid('aggregateSpec must have at least one aggregation');
  for (const [name, field] of fields) {
    if (field?.type !== 'AggregateField') throw mustBe(`aggregateSpec.${name}`, 'count(), sum() or average()', field);
  }
  const numbers = JSON.stringify(fields.map(([, field]) => field._json));
  const asked = `${scope(query)},"numbers":${numbers}`;
  const { values } = await query.firestore._ask('data.aggregate', asked);
  const named = fields.map(([name], at) => [name, read({ of: values[at] }).of]);
  return new AggregateQuerySnapshot(query, Object.fromEntries(named));
}

async function aggregateConfirmed(query, spec) {
  await catchUp(query.firestore, `aggregate ${query._path}`);
  return aggregate(query, spec);
}

/** As `getAggregateFromServer`, of what is known here: Firestore has no such thing. */
export const getAggregateFromCache = queryRead('getAggregateFromCache', aggregate);
export const getCountFromCache = queryRead('getCountFromCache', (query) => aggregate(query, { count: count() }));

export const getAggregateFromServer = queryRead('getAggregateFromServer', aggregateConfirmed);
export const getCountFromServer = queryRead('getCountFromServer', (query) => aggregateConfirmed(query, { count: count() }));

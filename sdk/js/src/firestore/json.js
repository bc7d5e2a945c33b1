// Snapshots as JSON and back, so that a page can begin with what its server had read.

import { during } from '../during.js';
import { isolated } from '../isolated.js';
import { encode, parse } from '../values.js';
import { readBundle } from './bundle.js';
import { invalid } from './error.js';
import { withLiving } from './instance.js';
import { listen, listenerArguments, report } from './listening.js';
import { queryFromProto } from './named.js';
import { fieldsFromProto, pathOf } from './proto.js';
import { DocumentReference } from './references.js';
import { DocumentSnapshot, QuerySnapshot, documentOf } from './snapshots.js';

function checkKind(json, kind) {
  if (json?.bundleSource !== kind || typeof json.bundle !== 'string' || typeof json.bundleName !== 'string') {
    throw invalid(`json must be the result of ${kind}.toJSON()`);
  }
}

/** What a snapshot of that kind was made of. */
function contents(json, kind) {
  checkKind(json, kind);
  return json.bundle === '' ? { queries: [], documents: [] } : readBundle(new TextEncoder().encode(json.bundle));
}

/** A document as the pod would tell it. */
function told(db, { name, fields }) {
  return { path: pathOf(name), fields: parse(encode(fieldsFromProto(db, fields))), durability: 'committed' };
}

/** Reads what `DocumentSnapshot.toJSON` writes. */
export function documentSnapshotFromJSON(db, json, converter = null) {
  return during('documentSnapshotFromJSON', () => documentSnapshot(db, json, converter, false));
}

function documentSnapshot(db, json, converter, fromCache) {
  const [found, ...more] = contents(json, 'DocumentSnapshot').documents;
  if (more.length > 0) throw invalid(`json must contain one document, got ${more.length + 1}`);
  return new DocumentSnapshot(new DocumentReference(db, json.bundleName, converter), found && told(db, found), fromCache);
}

/** Reads what `QuerySnapshot.toJSON` writes. */
export function querySnapshotFromJSON(db, json, converter = null) {
  return during('querySnapshotFromJSON', () => querySnapshot(db, json, converter, false));
}

function querySnapshot(db, json, converter, fromCache) {
  const { queries, documents } = contents(json, 'QuerySnapshot');
  if (queries.length !== 1) throw invalid(`json must contain one query, got ${queries.length}`);
  const query = queryFromProto(db, queries[0].bundledQuery).withConverter(converter);
  const all = documents.map((one) => told(db, one));
  const added = all.map((one, at) => ({ ...one, kind: 'added', old_index: null, new_index: at }));
  return new QuerySnapshot(query, all.map((one) => documentOf(query, one, fromCache)), added, fromCache);
}

/**
 * Listens to the document or query of a serialized snapshot. If this device knows none of its documents, the listener
 * gets that snapshot first. Nothing is stored.
 */
export function onSnapshotResume(db, json, ...given) {
  const last = given.at(-1);
  const converter = typeof last?.fromFirestore === 'function' ? given.pop() : null;
  const isQuery = json?.bundleSource === 'QuerySnapshot';
  const parsed = withLiving('onSnapshotResume', db, () => {
    checkKind(json, isQuery ? 'QuerySnapshot' : 'DocumentSnapshot');
    return listenerArguments(given);
  });
  let [isStopped, stop] = [false, undefined];
  during('onSnapshotResume', async () => {
    const snapshot = (isQuery ? querySnapshot : documentSnapshot)(db, json, converter, true);
    const docs = (snapshot.docs ?? [snapshot]).flatMap(({ _told }) => _told ?? []);
    let isNew = docs.length > 0;
    for (const { path } of docs) isNew &&= !((await db._get(path)) ?? (await db._hasHistory(path)));
    if (isNew && !isStopped) isolated(() => parsed.observer.next?.(snapshot));
    if (!isStopped) stop = listen(snapshot.query ?? snapshot.ref, parsed, isNew ? docs : undefined);
  }).catch((error) => isStopped || report(parsed.observer, error));
  return () => {
    isStopped = true;
    stop?.();
  };
}

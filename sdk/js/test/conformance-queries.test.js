// The queries and listeners among Firestore's conformance cases, through the module for Firestore apps.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as firestore from '../src/firestore/index.js';
import { fieldsFromProto, fromProto, queryToProto } from '../src/firestore/proto.js';
import { CASES, data, db, fieldPath, pathOf } from './conformance.js';

/** What a cursor names: values, or a document. */
async function place({ docSnapshot, jsonValues = [] }) {
  if (!docSnapshot) return jsonValues.map(data);
  const ref = firestore.doc(db, pathOf(docSnapshot.path));
  await firestore.setDoc(ref, data(docSnapshot.jsonData));
  return [await firestore.getDoc(ref)];
}

async function constraint(clause) {
  const [[name, said]] = Object.entries(clause);
  if (name === 'where') return firestore.where(fieldPath(said.path), said.op, data(said.jsonValue));
  if (name === 'orderBy') return firestore.orderBy(fieldPath(said.path), said.direction);
  return firestore[name](...(await place(said)));
}

async function ask({ collPath, clauses }) {
  let asked = firestore.collection(db, pathOf(collPath));
  for (const clause of clauses) asked = firestore.query(asked, await constraint(clause));
  await firestore.getDocs(asked);
  return asked;
}

/** A query of the service, without what it can say in two ways. */
function plain({ from, where, orderBy = [], startAt, endAt }) {
  const value = (proto) => proto.referenceValue ?? fromProto(db, proto);
  const filters = ({ compositeFilter: all, unaryFilter: unary, fieldFilter: one }) => {
    if (all) return all.filters.flatMap(filters);
    return [unary ? [unary.field, 'EQUAL', unary.op === 'IS_NAN' ? NaN : null] : [one.field, one.op, value(one.value)]];
  };
  const cursor = (at) => at && [at.values.map(value), at.before ?? false];
  return { from, where: where && filters(where), orderBy, startAt: cursor(startAt), endAt: cursor(endAt) };
}

/** Clients for apps neither select nor skip. They take these, which find nothing or everything. */
const TAKEN = ['query-bad-NaN', 'query-bad-null', 'query-cursor-startat-empty', 'query-cursor-endbefore-empty'];
const isOfApps = ({ file, query }) => query?.clauses.every((one) => !one.select && !one.offset) && !TAKEN.includes(file);

for (const { file, query } of CASES.filter(isOfApps)) {
  test(file, async () => {
    if (query.isError) await assert.rejects(ask(query), { code: 'invalid-argument' });
    else assert.deepEqual(plain(queryToProto(await ask(query)).structuredQuery), plain(query.query));
  });
}

/** The documents at each moment of which the service says that it has told everything. */
function* moments(responses) {
  let [now, isCurrent] = [new Map(), false];
  for (const { documentChange: change, documentDelete, documentRemove, targetChange: target } of responses) {
    const gone = change?.removedTargetIds ? change.document.name : (documentDelete ?? documentRemove)?.document;
    if (gone) now.delete(gone);
    else if (change) now.set(change.document.name, change.document);
    else if (target?.targetChangeType === 'CURRENT') isCurrent = true;
    else if (target?.targetChangeType === 'RESET') [now, isCurrent] = [new Map(), false];
    else if (isCurrent && target?.readTime && !target.targetChangeType) yield new Map(now);
  }
}

const idOf = (name) => name.split('/').at(-1);

/** Writes what differs between two moments. Only its time says that a document changed. */
function write(collection, before, now) {
  const [batch, ref] = [firestore.writeBatch(db), (name) => firestore.doc(collection, idOf(name))];
  for (const name of before.keys()) if (!now.has(name)) batch.delete(ref(name));
  for (const [name, { fields, updateTime }] of now) {
    if (before.get(name)?.updateTime !== updateTime) batch.set(ref(name), fieldsFromProto(db, fields));
  }
  return batch.commit();
}

const heardOf = (snapshot) => ({
  docs: snapshot.docs.map((one) => [one.id, one.data()]),
  changes: snapshot.docChanges().map(({ type, doc, oldIndex, newIndex }) => [type, doc.id, oldIndex, newIndex]),
});

const expectedOf = ({ docs = [], changes = [] }) => ({
  docs: docs.map(({ name, fields }) => [idOf(name), fieldsFromProto(db, fields)]),
  changes: changes.map(({ kind, doc, oldIndex = 0, newIndex = 0 }) => [kind.toLowerCase(), idOf(doc.name), oldIndex, newIndex]),
});

// The others end a stream of the service by a message that breaks its rules.
for (const { file, listen } of CASES.filter((one) => one.listen && !one.listen.isError)) {
  test(file, async () => {
    const collection = firestore.collection(db, file);
    const ordered = firestore.query(collection, firestore.orderBy('a'));
    const heard = [];
    let [before, stop] = [new Map()];
    for (const now of moments(listen.responses)) {
      await write(collection, before, now);
      before = now;
      if (!stop) await new Promise((first) => (stop = firestore.onSnapshot(ordered, (one) => first(heard.push(heardOf(one))))));
    }
    stop?.();
    assert.deepEqual(heard, (listen.snapshots ?? []).map(expectedOf));
  });
}

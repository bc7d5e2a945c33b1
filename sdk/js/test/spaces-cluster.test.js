// Spaces between in-memory replicas.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rhizome, increment } from '../src/index.js';
import { testCluster } from '../src/test/index.js';
import { APP, dataOf, eventually } from './spaces-support.js';
import { KANBAN, LENS, TODO } from './views-support.js';

async function start(t, options = { people: 3 }) {
  const cluster = await testCluster(options);
  t.after(cluster.close);
  await cluster.a.doc('notes/plan').set({ n: 0 });
  await cluster.net.settle();
  return cluster;
}

test('all devices of two people converge, and private documents stay private', async (t) => {
  const { a, b, c, d, net, pods, spaces } = await start(t, { people: 2, devices: 2 });
  net.partition([a, b], [c, d]);
  for (const db of [a, b, c, d]) await db.doc('notes/plan').update({ n: increment(1) });
  await pods[0].connect(APP).doc('notes/own').set({ space: 'Test' });
  await net.settle();
  assert.deepEqual(await dataOf(a), { n: 2 });
  await net.healAndSettle();
  for (const db of [a, b, c, d]) assert.deepEqual([await dataOf(db), await dataOf(db, 'notes/own')], [{ n: 4 }, undefined]);
  assert.equal(await dataOf(pods[0].connect(APP)), undefined);
  const members = (await spaces[3].info()).members.map(({ name, role, devices, me }) => [name, role, devices, me]);
  assert.deepEqual(members.sort(), [['a', 'owner', 2, false], ['c', 'writer', 2, true]]);
  await assert.rejects(dataOf(pods[0].connect('org.rhizome.keyring')), { code: 'permission-denied' });
});

test('a demoted member keeps listening, and a removed one reads nothing new', async (t) => {
  const { a, b, c, net, pods, spaces } = await start(t);
  const seen = [];
  b.doc('notes/plan').watch((doc) => seen.push(doc.data.n));
  await spaces[0].setRole('b', 'reader');
  await spaces[0].remove('c');
  await a.doc('notes/plan').set({ n: 1 });
  await net.settle();
  assert.deepEqual([[...new Set(seen)], await dataOf(c), (await spaces[2].info()).state], [[0, 1], { n: 0 }, 'removed']);
  for (const db of [b, c]) await assert.rejects(db.doc('notes/plan').set({ n: 9 }), { code: 'permission-denied' });
  await assert.rejects(spaces[1].invite(), { code: 'permission-denied' });
  await pods[2].spaces.join(await spaces[0].invite(), { memberName: 'Cleo' });
  assert.deepEqual(await dataOf(c), { n: 1 });
});

test('a bad link leaves nothing half joined', async (t) => {
  const { a, b, net, pods, time } = await start(t);
  const space = await pods[0].spaces.create('Other');
  const [used, revoked, expired] = [await space.invite(), await space.invite(), await space.invite({ expiresInS: 1 })];
  await pods[2].spaces.join(used);
  await space.uninvite(revoked);
  time.pass(2_000);
  for (const link of [used, revoked, expired]) await assert.rejects(pods[1].spaces.join(link), { id: 'RZ-0501' });
  await assert.rejects(pods[1].spaces.join(used.slice(0, -3)), { code: 'invalid-argument' });
  net.partition([a], [b]);
  await assert.rejects(pods[1].spaces.join(await space.invite()), { code: 'unavailable' });
  assert.deepEqual((await pods[1].spaces.list()).map(({ name }) => name), ['Test']);
  assert.equal((await pods[2].spaces.join(used)).id, space.id);
  await assert.rejects(space.invite({ rol: 'reader' }), /unknown option `rol`/);
  await assert.rejects(space.rename('Test'), { code: 'already-exists' });
  await assert.rejects(pods[0].spaces.create('Test'), { code: 'already-exists' });
});

test('binding moves private documents and their attachments into a space, and unbinding merges back', async (t) => {
  const { b, net, pods, spaces } = await start(t, { people: 2 });
  const own = pods[0].connect(APP);
  const textOf = async (file) => (await spaces[1].downloadAttachment(file)).text();
  await own.doc('trips/rome').set({ n: 1, map: await pods[0].uploadAttachment(new Blob(['map'])) });
  let seen;
  const stop = own.doc('trips/rome').watch((doc) => (seen = doc.data.n));
  assert.deepEqual(await spaces[0].bind(APP, 'trips'), { changed: 1, collisions: [] });
  await own.doc('trips/oslo').set({ ticket: await pods[0].uploadAttachment(new Blob(['ticket'])) });
  await net.settle();
  assert.deepEqual([await textOf((await dataOf(b, 'trips/rome')).map), await textOf((await dataOf(b, 'trips/oslo')).ticket)], ['map', 'ticket']);
  await b.doc('trips/rome').update({ n: 2, photo: await spaces[1].uploadAttachment(new Blob(['photo'])) });
  await eventually(() => seen, 2).finally(stop);
  await assert.rejects(spaces[0].bind(APP, 'trips/rome'), /unbind it first/);
  assert.deepEqual(await spaces[0].unbind(APP, 'trips'), { changed: 2, collisions: [] });
  await b.doc('trips/rome').update({ n: 3 });
  await net.settle();
  const { n, photo } = await dataOf(own, 'trips/rome');
  assert.deepEqual([n, await (await pods[0].downloadAttachment(photo)).text()], [2, 'photo']);
});

test('presence lists the others until it is cleared or expires', async (t) => {
  const { a, b, c, net, time, pods } = await start(t);
  let seen;
  c.presence('notes/plan').watch((peers) => (seen = peers.map(({ name, value }) => `${name}${value}`).sort()));
  for (const [at, db] of [a, b, c].entries()) await db.presence('notes/plan').set(at);
  await net.settle();
  assert.deepEqual(seen, ['a0', 'b1']);
  await a.presence('notes/plan').clear();
  await net.settle();
  assert.deepEqual(seen, ['b1']);
  time.pass(31_000);
  await a.presence('notes/plan').set(5);
  await net.settle();
  assert.deepEqual(seen, ['a5']);
  await assert.rejects(a.presence('x').set('x'.repeat(2_000)), { code: 'resource-exhausted' });
  await assert.rejects(pods[0].connect(APP).presence('x').set(1), /needs a space/);
});

test("two concurrent accepts apply a reader's proposal once", async (t) => {
  const { a, b, c, net, spaces } = await start(t);
  await spaces[0].setRole('c', 'reader');
  await net.settle();
  const write = (draft) => draft.update(c.doc('notes/plan'), { n: increment(1) }).set(c.doc('notes/x'), { big: 2n ** 60n });
  const { id } = await c.propose('More', write);
  await assert.rejects(c.proposals.accept(id), { code: 'permission-denied' });
  assert.deepEqual((await b.proposals.list()).map(({ author, title }) => [author, title]), [['c', 'More']]);
  const { changes } = await a.proposals.get(id);
  assert.deepEqual(changes.map(({ base, proposed }) => [base, proposed]), [[{ n: 0 }, { n: 1 }], [null, { big: 2n ** 60n }]]);
  const outcomes = await Promise.allSettled([a, b].map((db) => db.proposals.accept(id, { only: ['notes/plan'] })));
  assert.deepEqual(outcomes.map(({ value, reason }) => value?.status ?? reason.code).sort(), ['accepted', 'failed-precondition']);
  await net.settle();
  assert.deepEqual([await dataOf(c), await dataOf(c, 'notes/x'), await c.proposals.list()], [{ n: 1 }, undefined, []]);
  const second = await b.propose('Seven', (draft) => draft.update(b.doc('notes/plan'), { n: 7 }));
  await b.doc('notes/plan').update({ n: 8 });
  await assert.rejects(b.proposals.accept(second.id), /collides/);
  assert.equal((await b.proposals.reject(second.id)).decidedBy, 'b');
});

test('lenses and reducers work in a space', async (t) => {
  const { a, b, net, pods, spaces } = await start(t, { people: 2 });
  await spaces[0].connect(TODO.app, { schema: TODO }).doc('todos/1').set({ text: 'Pack', done: false, at: new Date(0) });
  await b.stream('costs').emit('paid', {});
  await net.settle();
  const kanban = spaces[1].connect(KANBAN.app, { schema: KANBAN, lenses: [LENS] });
  assert.equal((await dataOf(kanban, 'cards/1')).title, 'Pack');
  const payer = pods[0].reduce({ name: 'payer', version: 1, from: [a.stream('costs')], init: '', on: { paid: (_, { author }) => author } });
  let seen;
  const stop = payer.watch(({ state }) => (seen = state));
  await eventually(() => seen, spaces[1].member).finally(stop);
});

test('a replica without a cloud peer cannot create a space', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  await assert.rejects(rhizome.spaces.create('Trip'), /no cloud peer/);
  await assert.rejects(rhizome.spaces.open('Trip'), { code: 'not-found' });
});

// Write rules in WebAssembly replicas, alone and with a pod and a host.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import * as firestore from '../src/firestore/index.js';
import * as storage from '../src/storage/index.js';
import { testCluster } from '../src/test/index.js';
import { skip } from './native.js';
import { START } from './scenarios/devices.js';
import { APP, PLAN, dataOf, eventually, hostedTrip } from './spaces-support.js';

const OWN = { author: 'uid', create: ['writers'], update: ['author'], delete: ['author', 'owners'] };
const DENIED = { code: 'permission-denied', id: 'RZ-0504' };

const root = mkdtempSync(join(tmpdir(), 'rhizome-rules-'));
after(() => rmSync(root, { recursive: true, force: true }));

test('the first of two members to create an id keeps it, and a promotion grants deletion', async (t) => {
  const { b, c, net, pods, spaces, close, a } = await testCluster({ people: 3, app: APP });
  t.after(close);
  await assert.rejects(spaces[0].setRules(APP), { id: 'RZ-0505' });
  await assert.rejects(spaces[1].setRules(APP, {}), { id: 'RZ-0102' });
  await spaces[0].setRules(APP, { notes: OWN });
  await net.settle();
  assert.deepEqual(await spaces[2].rules(APP), { notes: OWN });

  net.partition([a, b], [c]);
  const first = { uid: spaces[1].member };
  await b.doc(PLAN.path).set(first);
  await c.doc(PLAN.path).set({ uid: spaces[2].member });
  await net.settle();
  await net.healAndSettle();
  for (const db of [a, b, c]) assert.deepEqual(await dataOf(db), first);
  await assert.rejects(c.doc(PLAN.path).delete(), DENIED);
  await assert.rejects(c.doc('notes/new').set(first), DENIED);
  await pods[2].connect(APP).doc('notes/private').set(first);

  await spaces[0].setRole('c', 'owner');
  await net.settle();
  await c.doc(PLAN.path).delete();
  await net.settle();
  assert.equal(await dataOf(b), undefined);
});

test('with a pod and a host', { skip }, async (t) => {
  const { ana, invite, onPod } = await hostedTrip(t);

  await t.test('a write that skips the local check changes nothing, and the hashes agree', async (t) => {
    const ben = await START.replica(t);
    await ben.call('space.join', { link: await invite() });
    const onBen = async () => (await ben.call('data.get', PLAN)).data.document.fields;
    await eventually(onBen, { body: 'Rome' });
    ben.disconnect();
    assert.ok((await ben.call('data.set', { ...PLAN, fields: { body: 'forged' } })).ok);
    await ana.ask('space.rules.set', { space: 'Trip', app: APP, rules: { notes: OWN } });
    ben.reconnect();
    const hashes = async () => [await ana.ask('data.hash', { space: 'Trip' }), (await ben.call('data.hash', { space: 'Trip' })).data];
    await eventually(async () => new Set((await hashes()).map((it) => it.state_hash)).size, 1);
    assert.deepEqual([await onPod(), await onBen()], [{ body: 'Rome' }, { body: 'Rome' }]);
  });

  await t.test('only its uploader changes a file', async (t) => {
    const rules = { 'buckets/*/files': OWN, 'buckets/*/files/*/edits': { ...OWN, author: '__name__' } };
    await ana.ask('space.rules.set', { space: 'Trip', app: 'firebase-storage/chat', rules });
    const member = async (name) => {
      const app = { name, options: { projectId: 'chat' } };
      const db = firestore.initializeFirestore(app, { space: await invite(), localCache: firestore.persistentLocalCache({ folder: join(root, name) }) });
      t.after(() => firestore.terminate(db));
      return storage.ref(storage.getStorage(app), 'photo');
    };
    const [own, other] = [await member('Cleo'), await member('Dan')];
    await storage.uploadString(own, 'mine');
    await storage.updateMetadata(own, { contentType: 'text/x-mine' });
    await eventually(async () => (await storage.getMetadata(other)).contentType, 'text/x-mine');
    const unauthorized = { code: 'storage/unauthorized' };
    await assert.rejects(storage.uploadString(other, 'forged'), unauthorized);
    await assert.rejects(storage.updateMetadata(other, { contentType: 'text/html' }), unauthorized);
    await assert.rejects(storage.deleteObject(other), unauthorized);
    await storage.deleteObject(own);
  });
});

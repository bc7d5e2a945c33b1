// Spaces between JavaScript replicas, a pod and a host.

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import * as firestore from '../src/firestore/index.js';
import { Rhizome, requestAccess } from '../src/index.js';
import { NativePod, skip } from './native.js';
import { APP, PLAN, dataOf, eventually, hostedTrip } from './spaces-support.js';

const root = mkdtempSync(join(tmpdir(), 'rhizome-spaces-'));
after(() => rmSync(root, { recursive: true, force: true }));

async function closing(t, opening) {
  const opened = await opening;
  t.after(() => opened.close());
  return opened;
}

test('a visitor with an own replica', { skip }, async (t) => {
  const [{ ana, id, invite, onPod }, folder] = [await hostedTrip(t), join(root, 'visitor')];
  const ben = await closing(t, Rhizome.open(folder));
  const space = await ben.spaces.join(await invite(), { memberName: 'Ben' });
  const db = space.connect(APP);
  assert.deepEqual(await dataOf(db), { body: 'Rome' });
  const grant = await ana.ask('app.grant', { app: APP, spaces: [id, 'own'] });
  const access = await closing(t, requestAccess({ app: APP, address: grant.address, token: grant.token }));
  const through = (await access.spaces.open('Trip')).connect(APP);

  await t.test('shares documents and presence with an app that uses a pod', async () => {
    const seen = {};
    through.doc('notes/new').watch((doc) => (seen.doc = doc?.data));
    const stops = [db, through].map((one) => one.presence(PLAN.path).watch(([peer]) => peer && (seen[peer.name] = peer.value)));
    await Promise.all([db.presence(PLAN.path).set(1), through.presence(PLAN.path).set(2), db.doc('notes/new').set({ n: 1 })]);
    await eventually(() => seen, { doc: { n: 1 }, Ben: 1, Ana: 2 });
    for (const stop of stops) stop();
    const own = await access.spaces.create('Own');
    assert.match(await own.invite({ baseUrl: 'https://app.example/' }), /^https:\/\/app.example\/#/);
  });

  await t.test('is demoted, and proposes through the inbox', async () => {
    await ana.ask('space.role', { space: id, member: 'Ben', role: 'reader' });
    await eventually(() => space.info().then(({ role, state }) => [role, state]), ['reader', 'active']);
    const proposal = await db.propose('Oslo', (draft) => draft.update(db.doc(PLAN.path), { body: 'Oslo' }));
    assert.equal((await through.proposals.accept(proposal.id)).author, 'Ben');
    await eventually(() => dataOf(db), { body: 'Oslo' });
  });

  await t.test('uses the Firestore API', async (t) => {
    const app = { name: 'chat', options: { projectId: 'chat' } };
    const store = firestore.initializeFirestore(app, { space: await invite(), localCache: firestore.memoryLocalCache() });
    t.after(() => firestore.terminate(store));
    const [ref, request] = [firestore.doc(store, 'messages/1'), { app: 'firestore/chat/(default)', path: 'messages/1' }];
    await firestore.setDoc(ref, { n: 1 });
    await firestore.runTransaction(store, async (tx) => tx.update(ref, { n: (await tx.get(ref)).get('n') + 1 }));
    await eventually(() => onPod(request), { n: 2 });
    let seen;
    const stop = firestore.onSnapshot(ref, (snapshot) => (seen = snapshot.data()));
    await ana.ask('data.set', { ...PLAN, ...request, fields: { n: 3 } });
    await eventually(() => seen, { n: 3 }).finally(stop);
  });

  await t.test('brings the space to a pod that it links to, and leaves', async (t) => {
    await ben.close();
    const laptop = await NativePod.start(t);
    const linked = await closing(t, laptop.link((options) => Rhizome.join(folder, options)));
    await eventually(async () => (await laptop.ask('data.get', PLAN)).document.fields, { body: 'Oslo' });
    await eventually(async () => (await laptop.ask('space.show', { space: id })).warnings, []);
    await (await linked.spaces.open('Trip')).leave();
    assert.deepEqual([await linked.spaces.list(), readdirSync(join(folder, 'rhizome-spaces'))], [[], []]);
    await eventually(async () => (await ana.ask('space.show', { space: id })).members.some(({ name }) => name === 'Ben'), false);
  });
});

test('a linked replica', { skip }, async (t) => {
  const { ana, onPod } = await hostedTrip(t);
  const phone = await closing(t, ana.link((options) => Rhizome.join(undefined, { ...options, as: 'phone' })));
  const trip = await phone.spaces.open('Trip');
  assert.deepEqual(await dataOf(trip.connect(APP)), { body: 'Rome' });

  await t.test('follows a path into the space and back', async () => {
    const [db, bound] = [phone.connect(APP), { ...PLAN, path: 'notes' }];
    let seen;
    const stop = db.doc(PLAN.path).watch((doc) => (seen = doc?.data));
    await ana.ask('space.bind', bound);
    await eventually(() => seen, { body: 'Rome' });
    await db.doc(PLAN.path).update({ n: 1 });
    await eventually(onPod, { body: 'Rome', n: 1 });
    await assert.rejects(db.batch().delete(db.doc(PLAN.path)).delete(db.doc('other/1')).commit(), /inside and outside/);
    await assert.rejects(trip.leave(), /bound/);
    await ana.ask('space.unbind', { ...bound, no_merge: true });
    await eventually(() => seen, undefined).finally(stop);
  });

  await t.test('creates a hosted space that pods and browsers can use', async (t) => {
    const home = await phone.spaces.create('Home', { memberName: 'Ana' });
    assert.deepEqual(await home.info().then(({ hosted, warnings }) => [hosted, warnings]), [true, []]);
    await home.connect(APP).doc(PLAN.path).set({ n: 1, file: await home.uploadAttachment(new Blob(['map'])) });
    const [link, ben, cleo] = [await home.invite({ uses: 2 }), await NativePod.start(t), await closing(t, Rhizome.open())];
    await ben.ask('space.join', { link });
    for (const pod of [ana, ben]) await eventually(async () => (await pod.ask('data.get', { ...PLAN, space: 'Home' })).document.fields.n, 1);
    const joined = await cleo.spaces.join(link, { memberName: 'Cleo' });
    assert.equal(await (await joined.downloadAttachment((await dataOf(joined.connect(APP))).file)).text(), 'map');
    await home.remove('Cleo');
    await eventually(async () => (await joined.info()).state, 'removed');
  });

  await t.test('is cut off from the space when it is lost', async () => {
    await ana.ask('device.lost', { device: 'phone', confirm: 'phone' });
    await eventually(async () => (await trip.status()).removed, true);
    await ana.ask('data.set', { ...PLAN, path: 'notes/later', fields: {}, wait: 'committed' });
    assert.equal(await dataOf(trip.connect(APP), 'notes/later'), undefined);
  });
});

test('a copy with unsent changes outlives the grace period after the member left elsewhere', { skip }, async (t) => {
  const [{ ana, host, id }, folder] = [await hostedTrip(t), join(root, 'left')];
  await ana.ask('space.create', { name: 'Synced' });
  let phone = await ana.link((options) => Rhizome.join(folder, { ...options, as: 'phone' }));
  t.after(() => phone.close());
  for (const name of ['Trip', 'Synced']) await dataOf((await phone.spaces.open(name)).connect(APP));
  await host.stop();
  await ana.stop();
  await (await phone.spaces.open('Trip')).connect(APP).doc('notes/late').set({ n: 1 });
  await phone.close();
  await ana.run();
  for (const space of ['Trip', 'Synced']) await ana.ask('space.leave', { space, force: true });
  phone = await Rhizome.open(folder);
  await eventually(() => phone.spaces.list(), []);
  await phone.close();

  const { now } = Date;
  t.mock.method(Date, 'now', () => now() + 15 * 24 * 60 * 60 * 1000);
  phone = await Rhizome.open(folder);
  const copies = () => readdirSync(join(folder, 'rhizome-spaces'));
  await eventually(() => copies().length < 2, true);
  await phone.close();
  assert.deepEqual(copies(), [id]);
});

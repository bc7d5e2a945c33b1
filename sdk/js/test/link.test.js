// The package as a device among others: a real pod lets it in, and both have the same documents.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import * as firestore from '../src/firestore/index.js';
import { Rhizome, increment } from '../src/index.js';
import { NativePod, skip, until } from './native.js';

const APP = 'org.example.linked';

/** A pod, and a program that is its second device. */
async function linked(t) {
  const pod = await NativePod.start(t);
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  const rhizome = await pod.link((options) => Rhizome.join(folder, { as: 'script', ...options }));
  const device = { pod, folder, rhizome };
  t.after(async () => {
    await device.rhizome.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return device;
}

const set = (pod, path, fields) => pod.ask('data.set', { app: APP, path, fields });

const has = (db, path) => async () => Boolean(await db.doc(path).get());

test('documents go both ways, also of what was written while one was away', { skip }, async (t) => {
  const device = await linked(t);
  const { pod, folder } = device;
  await set(pod, 'notes/laptop', { n: 1 });
  let db = device.rhizome.connect(APP);
  await until('the program has what the pod wrote', has(db, 'notes/laptop'));
  await db.doc('notes/script').set({ n: 2 });
  const isThere = (path) => () => pod.ask('data.get', { app: APP, path }).then(() => true, () => false);
  await until('the pod has what the program wrote', isThere('notes/script'));

  await device.rhizome.close();
  await set(pod, 'notes/missed', { n: 3 });
  device.rhizome = await Rhizome.open(folder);
  db = device.rhizome.connect(APP);
  await until('the program hears it later', has(db, 'notes/missed'));

  await pod.stop();
  await until('the program notices', async () => !(await device.rhizome.status()).connected);
  await db.doc('notes/alone').set({ n: 4 });
  assert.equal((await db.doc('notes/alone').get()).durability, 'local');
  await pod.run();
  await until('the pod hears it later', isThere('notes/alone'));
  await until('all is confirmed', async () => (await device.rhizome.status()).settled);
  await until('both hold the same, byte for byte', async () => {
    const hashes = [await pod.ask('data.hash', {}), await device.rhizome.ask('data.hash', '{}')];
    assert.ok(hashes.every((one) => one.indexes_ok));
    return hashes[0].state_hash === hashes[1].state_hash;
  });
});

test('a cloud peer that names an address nobody can dial keeps no pod shut', { skip }, async (t) => {
  const host = await NativePod.host(t, '--advertise', 'ws://127.0.0.1:99999');
  const pod = await NativePod.start(t);
  await pod.addHost(host);
  const rhizome = await pod.link((options) => Rhizome.join(undefined, { as: 'phone', ...options }));
  t.after(() => rhizome.close());
  const db = rhizome.connect(APP);
  await set(pod, 'notes/laptop', { n: 1 });
  await until('it hears of the laptop all the same', has(db, 'notes/laptop'));
});

test('without the computer that let them in, devices meet at the cloud peer', { skip }, async (t) => {
  const [host, pod] = [await NativePod.host(t), await NativePod.start(t)];
  await pod.addHost(host);
  const { peers: onPaper } = await pod.ask('recovery.kit', {});
  assert.ok(onPaper.length > 0 && !onPaper.some((one) => one.startsWith('ws:')), 'people restore from where pods are');
  const devices = [];
  t.after(() => Promise.all(devices.map((one) => one.close())));
  for (const as of ['phone', 'tablet']) {
    devices.push(await pod.link((options) => Rhizome.join(undefined, { as, ...options })));
  }
  const [phone, tablet] = devices.map((one) => one.connect(APP));
  await pod.ask('data.set', { app: APP, path: 'notes/laptop', fields: { n: 1 } });
  await until('the phone has it', has(phone, 'notes/laptop'));

  await pod.stop();
  await phone.doc('notes/phone').set({ n: 2 });
  await until('the tablet has what the phone wrote', has(tablet, 'notes/phone'));
  await tablet.doc('notes/tablet').set({ n: 3 });
  await until('and the other way', has(phone, 'notes/tablet'));
  for (const one of devices) await until('all is confirmed', async () => (await one.status()).settled);

  await pod.run();
  const isThere = (path) => () => pod.ask('data.get', { app: APP, path }).then(() => true, () => false);
  for (const path of ['notes/phone', 'notes/tablet']) await until('the laptop has it', isThere(path));
});

test('a device that joined before there was a cloud peer learns of it', { skip }, async (t) => {
  const device = await linked(t);
  const { folder, pod } = device;
  await pod.addHost(await NativePod.host(t));
  await device.rhizome.close();
  device.rhizome = await Rhizome.open(folder);
  await until('it is connected', async () => (await device.rhizome.status()).current);
  await until('it notes where the cloud peer is', () => {
    return new Set(JSON.parse(readFileSync(join(folder, 'peers'))).map((peer) => peer.device)).size === 2;
  });
  await pod.stop();
  await device.rhizome.connect(APP).doc('notes/alone').set({ n: 1 });
  await until('the cloud peer confirms it', async () => (await device.rhizome.status()).settled);
});

test('a device that reaches only the laptop asks the cloud peer through it', { skip }, async (t) => {
  const { pod, rhizome } = await linked(t);
  const host = await NativePod.empty(t, ['--host']);
  await pod.addHost(host);
  await until('the cloud peer decides', async () => {
    const { order } = await pod.ask('status', {});
    return order.committed_all && order.voters[0] !== 'laptop';
  });
  await set(pod, 'counts/one', { n: 1 });
  const db = rhizome.connect(APP);
  await until('it has heard of that', has(db, 'counts/one'));
  await until('it is up to date', async () => (await rhizome.status()).current);
  await db.transaction((it) => it.update(db.doc('counts/one'), { n: increment(1) }));
  await host.stop();
  await until('it hears that the cloud peer is gone', async () => !(await rhizome.status()).connected);
});

test('a transaction is decided by the devices that order', { skip }, async (t) => {
  const { pod, rhizome } = await linked(t);
  await set(pod, 'counts/one', { n: 1 });
  const db = rhizome.connect(APP);
  await until('it is there', has(db, 'counts/one'));
  const read = () => db.ask('data.get', '"path":"counts/one","level":"committed"');
  const write = ({ document: { path, version, fields } }) => {
    const ops = JSON.stringify([{ op: 'set', path, fields: { n: fields.n + 1 } }]);
    return db.ask('data.batch', `"ops":${ops},"reads":${JSON.stringify([{ path, version }])}`);
  };
  const seen = await read();
  assert.equal((await write(seen)).durability, 'committed');
  await assert.rejects(write(seen), { code: 'aborted' });
  assert.equal((await pod.ask('data.get', { app: APP, path: 'counts/one' })).document.fields.n, 2);
  await pod.stop();
  await until('the program notices', async () => !(await rhizome.status()).connected);
  await assert.rejects(write(await read()), { code: 'unavailable' });
});

test('what is read from the server is as new as what any device had confirmed', { skip }, async (t) => {
  const device = await linked(t);
  const { pod, folder } = device;
  await device.rhizome.close();
  const { doc, getDocFromServer, initializeFirestore, persistentLocalCache, terminate } = firestore;
  const app = { name: 'linked', options: { projectId: 'linked' } };
  const db = initializeFirestore(app, { localCache: persistentLocalCache({ folder }) });
  device.rhizome = { close: () => terminate(db) };
  const one = doc(db, 'counts/one');
  await until('it is connected', () => getDocFromServer(one).then(() => true, () => false));
  for (let n = 1; n <= 20; n += 1) {
    const write = { app: 'firestore/linked/(default)', path: one.path, fields: { n }, wait: 'committed' };
    await pod.ask('data.set', write);
    assert.equal((await getDocFromServer(one)).get('n'), n);
  }
  const heard = [];
  const stop = firestore.onSnapshot(
    firestore.collection(db, 'heard'),
    { includeMetadataChanges: true },
    (snapshot) => {
      const types = (options) => snapshot.docChanges(options).map(({ type }) => type);
      heard.push([types(), types({ includeMetadataChanges: true }), snapshot.metadata.hasPendingWrites]);
    },
  );
  await firestore.setDoc(doc(db, 'heard/1'), { n: 1 });
  await until('it is confirmed', () => heard.length > 1 && !heard.at(-1)[2]);
  stop();
  const last = heard.at(-1);
  assert.deepEqual(last, [[], ['modified'], false], 'a confirmation is a change of metadata alone');

  // A transaction knows what was written right before it.
  const made = await firestore.addDoc(firestore.collection(db, 'counts'), { n: 1 });
  await firestore.runTransaction(db, async (transaction) => {
    const n = (await transaction.get(made)).get('n');
    transaction.update(made, { n: n + 1 });
  });
  assert.equal((await firestore.getDoc(made)).get('n'), 2);

  await pod.stop();
  await until('it notices', () => getDocFromServer(one).then(() => false, ({ code }) => code === 'unavailable'));
  assert.equal((await firestore.getDoc(one)).get('n'), 20);
});

test('what was written before a device joined comes along', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  await set(pod, 'notes/both', { by: 'pod' });
  let rhizome = await Rhizome.open(folder);
  t.after(async () => {
    await rhizome.close();
    rmSync(folder, { recursive: true, force: true });
  });
  for (const path of ['notes/alone', 'notes/both']) await rhizome.connect(APP).doc(path).set({ by: 'script' });
  await rhizome.close();
  const again = async () => {
    rhizome = await pod.link((options) => Rhizome.join(folder, { as: 'script', ...options }));
    const isThere = () => pod.ask('data.get', { app: APP, path: 'notes/alone' }).then(() => true, () => false);
    await until('the pod has what the program wrote before', isThere);
  };
  await again();
  const both = await pod.ask('data.get', { app: APP, path: 'notes/both' });
  assert.deepEqual(both.document.fields, { by: 'pod' }, 'what the others had stays');
  const conflicts = async () => (await pod.ask('conflict.list', { app: APP })).documents;
  await until('its own version is a conflict', async () => (await conflicts()).length > 0);
  assert.deepEqual((await conflicts()).map(({ path, lost }) => [path, lost[0].value]), [['notes/both', { by: 'script' }]]);

  // The same for a device that was removed and joins again.
  await rhizome.connect(APP).doc('notes/alone').set({ n: 1 });
  await until('all is confirmed', async () => (await rhizome.status()).settled);
  await rhizome.close();
  await pod.ask('device.lost', { device: 'script', confirm: 'script' });
  await set(pod, 'notes/alone', { n: 2 });
  rhizome = await Rhizome.open(folder);
  await rhizome.connect(APP).doc('notes/late').set({ n: 3 });
  await until('it knows', async () => (await rhizome.status()).removed);
  await rhizome.close();
  await again();
  await until('what it wrote after its removal came along', () => {
    return pod.ask('data.get', { app: APP, path: 'notes/late' }).then(() => true, () => false);
  });
  assert.deepEqual((await pod.ask('data.get', { app: APP, path: 'notes/alone' })).document.fields, { n: 2 });
  await rhizome.close();
  rhizome = await Rhizome.open(folder);
  assert.deepEqual((await rhizome.connect(APP).doc('notes/late').get()).data, { n: 3 });
});

test('a device that lost where the others are opens, says so, and can be linked again', { skip }, async (t) => {
  const device = await linked(t);
  const { pod, folder } = device;
  await device.rhizome.close();
  writeFileSync(join(folder, 'peers'), '');
  const said = t.mock.method(console, 'error', () => {});
  device.rhizome = await Rhizome.open(folder);
  assert.match(said.mock.calls[0].arguments[0], /Link this device again/);
  await device.rhizome.connect(APP).doc('notes/apart').set({ n: 1 });
  await device.rhizome.close();
  device.rhizome = await pod.link((options) => Rhizome.join(folder, { as: 'again', ...options }));
  await until('the pod has it', () => pod.ask('data.get', { app: APP, path: 'notes/apart' }).catch(() => false));
});

test('an app for Firestore becomes a device, with what it wrote before', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const app = { name: 'guestbook', options: { projectId: 'guestbook' } };
  const open = () => firestore.initializeFirestore(app, { localCache: firestore.persistentLocalCache({ folder }) });
  let db = open();
  await firestore.setDoc(firestore.doc(db, 'entries/one'), { text: 'before' });
  await firestore.terminate(db);
  await (await pod.link((options) => Rhizome.join(folder, { as: 'guestbook', ...options }))).close();
  db = open();
  const found = () => firestore.getDoc(firestore.doc(db, 'entries/one'));
  await until('it has what it wrote before', async () => (await found()).get('text') === 'before');
  const isThere = () => pod.ask('data.get', { app: 'firestore/guestbook/(default)', path: 'entries/one' });
  await until('the pod has it', () => isThere().then(() => true, () => false));
  await firestore.terminate(db);
});

test('a device that was removed is told, and hears nothing new', { skip }, async (t) => {
  const { pod, rhizome } = await linked(t);
  await pod.ask('device.lost', { device: 'script', confirm: 'script' });
  await until('it knows', async () => (await rhizome.status()).removed);
  await set(pod, 'notes/secret', { n: 1 });
  await new Promise((resolve) => setTimeout(resolve, 300));
  const secret = rhizome.connect(APP).doc('notes/secret');
  assert.equal(await secret.get(), undefined);
  await assert.rejects(secret.set({}), { code: 'permission-denied', message: /removed from the identity/ });
});

test('a device that is linked once more brings what it changed meanwhile', { skip }, async (t) => {
  const device = await linked(t);
  const { pod, folder } = device;
  for (const id of ['changed', 'deleted', 'both', 'theirs']) await set(pod, `notes/${id}`, { n: 1 });
  let db = device.rhizome.connect(APP);
  await until('the program has them', has(db, 'notes/theirs'));
  await pod.stop();
  await db.doc('notes/changed').update({ n: increment(1) });
  await db.doc('notes/deleted').delete();
  await db.doc('notes/both').set({ n: 2 });
  await device.rhizome.close();
  await pod.run();
  await pod.ask('device.lost', { device: 'script', confirm: 'script' });
  for (const id of ['both', 'theirs']) await set(pod, `notes/${id}`, { n: 3 });

  device.rhizome = await pod.link((options) => Rhizome.join(folder, { as: 'again', ...options }));
  await until('all is confirmed', async () => (await device.rhizome.status()).settled);
  db = device.rhizome.connect(APP);
  const notes = (await db.collection('notes').get()).map(({ id, data }) => [id, data.n]);
  assert.deepEqual(Object.fromEntries(notes), { both: 3, changed: 2, theirs: 3 });
  const { documents } = await pod.ask('conflict.list', { app: APP });
  assert.deepEqual(documents.map(({ path, lost }) => [path, lost[0].value]), [['notes/both', { n: 2 }]]);
});

test('a device goes on with whoever of its identity answers where another one did', { skip }, async (t) => {
  const device = await linked(t);
  await device.rhizome.close();
  const { id: own } = (await device.pod.ask('device.list', {})).devices.find(({ name }) => name === 'script');
  const file = join(device.folder, 'peers');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/"device":"[^"]*"/g, `"device":"${own}"`));
  await set(device.pod, 'notes/laptop', {});
  device.rhizome = await Rhizome.open(device.folder);
  await until('the program hears of it', has(device.rhizome.connect(APP), 'notes/laptop'));
});

test('where history is left as a checkpoint only, a newcomer begins there', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  for (let n = 0; n < 30; n += 1) await set(pod, `notes/${n % 3}`, { n });
  await pod.ask('snapshot.create', {});
  const { needed } = await pod.ask('snapshot.prune', { forget: true });
  assert.ok(!needed, needed);
  const rhizome = await pod.link((options) => Rhizome.join(undefined, { as: 'script', ...options }));
  t.after(() => rhizome.close());
  const db = rhizome.connect(APP);
  await until('it has what the checkpoint holds', has(db, 'notes/0'));
  assert.deepEqual((await db.doc('notes/0').get()).data, { n: 27 });
  await set(pod, 'notes/later', { n: 1 });
  await until('and what came after', has(db, 'notes/later'));
  await db.doc('notes/script').set({ n: 2 });
  await until('all is confirmed', async () => (await rhizome.status()).settled);
});

test('a device drops the history that its pod has dropped, and keeps what it wrote meanwhile', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const rhizome = await pod.link((options) => Rhizome.join(undefined, { as: 'script', ...options }));
  t.after(() => rhizome.close());
  const db = rhizome.connect(APP);
  const [note, offline] = [db.doc('notes/1'), db.doc('notes/offline')];
  let heard;
  note.watch((now) => (heard = now?.data.n));
  await assert.rejects(rhizome.forgetHistory(), { code: 'failed-precondition', hint: /snapshot prune/ });
  // Twice: the second time its log begins at a checkpoint already.
  for (const round of [10, 20]) {
    for (let n = round; n < round + 5; n += 1) await note.set({ n });
    await until('all is confirmed', async () => (await rhizome.status()).settled);
    await pod.ask('snapshot.create', {});
    await until('both have sealed it', async () => (await pod.ask('snapshot.list', {})).snapshots.at(-1).sealed);
    await rhizome._setOnline(false);
    await offline.set({ n: increment(1) }, { merge: true });
    const { needed } = await pod.ask('snapshot.prune', { forget: true });
    assert.ok(!needed, needed);
    assert.ok((await note.history()).length >= 5);
    await rhizome._setOnline(true);
    await until('it has dropped it', async () => (await note.history()).length < 5);
    await set(pod, 'notes/1', { n: round + 9 });
    await until('its listener goes on', () => heard === round + 9);
    await until('all is confirmed', async () => (await rhizome.status()).settled);
    const there = await pod.ask('data.get', { app: APP, path: 'notes/offline' });
    assert.equal(there.document.fields.n, round / 10);
  }
  const hashOf = async (asked) => (await asked).state_hash;
  const hashes = () => Promise.all([rhizome.ask('data.hash', '{}'), pod.ask('data.hash', {})].map(hashOf));
  await until('both have one state', async () => new Set(await hashes()).size === 1);
  assert.equal((await rhizome.status()).alarms, 0);
});

test('a pod does not wait for an absent browser, which keeps its unsent changes', { skip }, async (t) => {
  const { pod, rhizome } = await linked(t);
  const db = rhizome.connect(APP);
  await set(pod, 'notes/both', { pod: 0, browser: 0 });
  await until('the browser has the note', has(db, 'notes/both'));
  await rhizome._setOnline(false);
  await db.doc('notes/both').update({ browser: 1 });
  await db.doc('notes/unsent').set({ n: 1 });
  await pod.ask('data.set', { app: APP, path: 'notes/both', fields: { pod: 1 }, merge: true });
  await pod.ask('snapshot.create', {});
  const { needed, released } = await pod.ask('snapshot.prune', { forget: true });
  assert.deepEqual({ needed, released }, { needed: null, released: true });

  await rhizome._setOnline(true);
  await until('the browser has caught up', async () => (await db.doc('notes/both').get()).data.pod === 1);
  await until('all is confirmed', async () => (await rhizome.status()).settled);
  const fields = async (path) => (await pod.ask('data.get', { app: APP, path })).document.fields;
  assert.deepEqual([await fields('notes/both'), await fields('notes/unsent')], [{ pod: 1, browser: 1 }, { n: 1 }]);
});

test('a transaction whose verdict went with the history is not taken for done', { skip }, async (t) => {
  const [pod, Real] = [await NativePod.start(t), WebSocket];
  let isDeaf = false;
  t.after(() => (globalThis.WebSocket = Real));
  globalThis.WebSocket = class extends Real {
    set onmessage(hear) {
      this.addEventListener('message', (event) => isDeaf || hear(event));
    }
  };
  const rhizome = await pod.link((options) => Rhizome.join(undefined, { as: 'script', ...options }));
  t.after(() => rhizome.close());
  const db = rhizome.connect(APP);
  const events = async () => (await pod.ask('status', {})).storage.events;
  let before;
  await until('it is connected', async () => (await rhizome.status()).connected);
  const booking = db.transaction(async (transaction) => {
    await transaction.get(db.doc('seats/1'));
    isDeaf = true;
    await set(pod, 'seats/1', { owner: 'laptop' });
    before = await events();
    transaction.set(db.doc('seats/1'), { owner: 'script' });
  });
  const refused = assert.rejects(booking, { code: 'deadline-exceeded', message: /read the documents before/ });
  await until('the pod has refused it', async () => (await events()) > before);
  await rhizome._setOnline(false);
  isDeaf = false;
  await pod.ask('device.away', { device: 'script' });
  await pod.ask('snapshot.create', {});
  const { needed } = await pod.ask('snapshot.prune', { forget: true });
  assert.ok(!needed, needed);
  await rhizome._setOnline(true);
  await refused;
});

test('wrong digits let nobody in, and leave nothing behind', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const wrong = (digits) => String((Number(digits) + 1) % 1e6).padStart(6, '0');
  const joining = pod.link((options) => Rhizome.join(undefined, options), wrong);
  await assert.rejects(joining, { code: 'permission-denied' });
  assert.equal((await pod.ask('device.list', {})).devices.length, 1);
});

test('a pod tells a device that it is there, in a way that a page sees', { skip }, async (t) => {
  const device = await linked(t);
  await device.rhizome.close();
  const [sizes, Real] = [[], WebSocket];
  t.after(() => (globalThis.WebSocket = Real));
  globalThis.WebSocket = class extends Real {
    constructor(address) {
      super(address);
      this.addEventListener('message', ({ data }) => sizes.push(data.byteLength));
    }
  };
  device.rhizome = await Rhizome.open(device.folder);
  // An empty frame: its two bytes, and the tag.
  await until('the first one has come', () => sizes.includes(2 + 16));
});

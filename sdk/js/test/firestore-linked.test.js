// The module for Firestore apps on a device among others: what it says before it has heard from them.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import * as firestore from '../src/firestore/index.js';
import { Rhizome } from '../src/index.js';
import { NativePod, ending, skip, until } from './native.js';
import { TIMEOUT_MS } from './support/wait.js';

const {
  collection,
  doc,
  getCountFromServer,
  getDoc,
  getDocFromCache,
  getDocFromServer,
  getDocs,
  getDocsFromCache,
  onSnapshot,
  runTransaction,
} = firestore;

const LISTENER = fileURLToPath(new URL('listener.js', import.meta.url));

/** For an app that goes on after a write that nobody can commit. */
const LOCAL = { writeAck: 'local' };

/** A pod with documents that its second device missed, and what opens that device for an app. */
async function behind(t) {
  const pod = await NativePod.start(t);
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  const put = (path, n) => pod.ask('data.set', { app: 'firestore/behind/(default)', path, fields: { n } });
  await put('notes/old', 1);
  const device = await pod.link((options) => Rhizome.join(folder, { as: 'script', ...options }));
  await until('it has what there is', async () => (await device.status()).current);
  await device.close();
  await put('notes/old', 2);
  await put('tasks/new', 1);
  const open = (name = folder, settings = {}) => {
    const app = { name, options: { projectId: 'behind' } };
    const localCache = firestore.persistentLocalCache({ folder });
    const db = firestore.initializeFirestore(app, { localCache, ...settings });
    t.after(async () => {
      await firestore.terminate(db);
      rmSync(folder, { recursive: true, force: true });
    });
    return db;
  };
  return { pod, folder, put, open };
}

test('a device that was just opened reads what the others have by now', { skip }, async (t) => {
  const { pod, open } = await behind(t);
  pod.process.kill('SIGSTOP');
  const db = open();
  const [notes, tasks] = [collection(db, 'notes'), collection(db, 'tasks')];
  const [old, fresh] = [doc(notes, 'old'), doc(tasks, 'new')];
  const reading = Promise.all([getDoc(old), getDoc(fresh), getDocs(notes), getDocs(tasks)]);
  const fromCache = [getDocFromCache(old), getDocsFromCache(notes), getDocsFromCache(tasks)];
  const cached = await Promise.all(fromCache);
  pod.process.kill('SIGCONT');
  const [known, all, none] = cached;
  assert.deepEqual([known.get('n'), all.docs[0].get('n'), none.size], [1, 1, 0]);
  for (const { metadata } of [...cached, all.docs[0]]) assert.equal(metadata.fromCache, true);
  const found = await reading;
  assert.deepEqual(found.map((one) => (one.docs?.[0] ?? one).get('n')), [2, 1, 2, 1]);
  for (const { metadata } of found) assert.equal(metadata.fromCache, false);
});

/** What a listener hears first: how many documents, and whether others may have more. */
function heardFirst(target, options = {}) {
  return new Promise((resolve, reject) => {
    const stop = onSnapshot(target, options, (snapshot) => {
      stop();
      resolve([snapshot.size ?? Number(snapshot.exists()), snapshot.metadata.fromCache]);
    }, reject);
  });
}

test('a listener hears that there is nothing only once that is certain', { skip }, async (t) => {
  const { pod, open } = await behind(t);
  pod.process.kill('SIGSTOP');
  const db = open();
  const [notes, tasks, none] = ['notes', 'tasks', 'none'].map((name) => collection(db, name));
  const targets = [tasks, doc(tasks, 'new'), none, doc(none, '1')];
  const hearing = targets.map((target) => heardFirst(target));
  const known = await Promise.all([heardFirst(notes), heardFirst(tasks, { source: 'cache' })]);
  pod.process.kill('SIGCONT');
  assert.deepEqual(known, [[1, true], [0, true]], 'what is here is told at once');
  const [[size], [exists], ...nothing] = await Promise.all(hearing);
  assert.deepEqual([size, exists, nothing], [1, 1, [[0, false], [0, false]]]);

  await pod.stop();
  const isAlone = async () => (await getDocs(notes)).metadata.fromCache;
  await until('it notices', isAlone);
  assert.deepEqual(await heardFirst(none), [0, true]);
  assert.deepEqual(await heardFirst(doc(none, '1')), [0, true]);
});

test('what needs the others waits until a device that was just opened is connected', { skip }, async (t) => {
  const db = (await behind(t)).open();
  const one = doc(db, 'notes/old');
  const [read, counted] = await Promise.all([getDocFromServer(one), getCountFromServer(collection(db, 'tasks'))]);
  assert.deepEqual([read.get('n'), counted.data().count], [2, 1]);
});

test('a transaction waits for the others, too, and reads what they had when it began', { skip }, async (t) => {
  const { open, put } = await behind(t);
  const db = open();
  const add = async (transaction) => {
    const n = (await transaction.get(doc(db, 'notes/old'))).get('n') + 1;
    transaction.update(doc(db, 'notes/old'), { n });
    return n;
  };
  assert.equal(await runTransaction(db, add), 3);
  // Without a second attempt: an app that throws because of what it read gets none.
  for (const n of [10, 20, 30]) {
    await put('notes/old', n);
    assert.equal(await runTransaction(db, add, { maxAttempts: 1 }), n + 1);
  }
});

test('waitForPendingWrites waits for what an earlier instance wrote, not for later writes', { skip }, async (t) => {
  const { pod, open } = await behind(t);
  const before = open('before a reload', LOCAL);
  await firestore.disableNetwork(before);
  await firestore.setDoc(doc(before, 'notes/own'), { n: 1 });
  await firestore.terminate(before);

  const db = open('after a reload', LOCAL);
  // So stands a device that always writes again before its last write is confirmed.
  const device = await db._open();
  const watch = device._watchStatus.bind(device);
  device._watchStatus = (hear, keepsAlive) => watch((status) => hear({ ...status, settled: false }), keepsAlive);
  const written = firestore.waitForPendingWrites(db).then(() => 'confirmed');
  assert.equal(await Promise.race([written, pause(TIMEOUT_MS, 'waits', { ref: false })]), 'confirmed');
  const asked = { app: 'firestore/behind/(default)', path: 'notes/own', level: 'committed' };
  assert.deepEqual((await pod.ask('data.get', asked)).document.fields, { n: 1 });
});

test('a transaction never begins with a state that is older than what was written here', { skip }, async (t) => {
  const { pod, open } = await behind(t);
  const before = open('before a reload', LOCAL);
  assert.equal((await getDoc(doc(before, 'notes/old'))).get('n'), 2);
  await pod.stop();
  await firestore.updateDoc(doc(before, 'notes/old'), { n: 3 });
  await firestore.setDoc(doc(before, 'notes/fresh'), { n: 1 });
  await firestore.terminate(before);

  const db = open('after a reload');
  const seen = [];
  const look = async (transaction) => {
    for (const id of ['old', 'fresh']) seen.push((await transaction.get(doc(db, 'notes', id))).get('n'));
    throw new Error('the app decides by what it saw');
  };
  await assert.rejects(runTransaction(db, look), { name: 'FirebaseError', code: 'unavailable' });
  assert.deepEqual(seen, []);
  await pod.run();
  await until('it is connected', async () => !(await getDoc(doc(db, 'notes/old'))).metadata.fromCache);
  await assert.rejects(runTransaction(db, look), /the app decides/);
  assert.deepEqual(seen, [3, 1]);
  await firestore.terminate(db);
});

test('where nobody answers, a device says that it cannot know', { skip }, async (t) => {
  const { pod, open } = await behind(t);
  await pod.stop();
  const db = open('app', LOCAL);
  const unavailable = { name: 'FirebaseError', code: 'unavailable' };
  const missing = doc(db, 'tasks/new');
  const begun = performance.now();
  for (const read of [getDocFromCache, getDoc, getDocFromServer]) {
    await assert.rejects(read(missing), unavailable);
  }
  const found = await getDoc(doc(db, 'notes/old'));
  const tasks = await getDocs(collection(db, 'tasks'));
  assert.deepEqual([found.get('n'), found.metadata.fromCache], [1, true]);
  const converter = { fromFirestore: ({ metadata }) => metadata };
  assert.deepEqual((await getDoc(found.ref.withConverter(converter))).data(), found.metadata);
  assert.deepEqual([tasks.empty, tasks.metadata.fromCache], [true, true]);
  assert.ok(performance.now() - begun < 5_000, 'nobody waits for devices that do not answer');
  await firestore.setDoc(missing, { n: 2 });
  const written = firestore.waitForPendingWrites(db).then(() => 'confirmed');
  assert.equal(await Promise.race([written, pause(300, 'waits')]), 'waits');
  await firestore.terminate(db);
  await assert.rejects(written, { code: 'cancelled' });
});

test('an instance without the network hears nothing and says nothing', { skip }, async (t) => {
  const { pod, put, open } = await behind(t);
  const db = open('app', LOCAL);
  const [old, own] = [doc(db, 'notes/old'), doc(db, 'notes/own')];
  assert.equal((await getDoc(old)).get('n'), 2);
  const heard = [];
  const tell = ({ metadata }) => heard.push(metadata.fromCache);
  onSnapshot(collection(db, 'none'), { includeMetadataChanges: true }, tell);
  await until('it listens', () => heard.length > 0);
  await firestore.disableNetwork(db);
  await put('notes/old', 3);
  await firestore.setDoc(own, { n: 1 });
  const written = firestore.waitForPendingWrites(db).then(() => 'confirmed');
  assert.equal(await Promise.race([written, pause(300, 'waits')]), 'waits');
  const known = await getDoc(old);
  assert.deepEqual([known.get('n'), known.metadata.fromCache], [2, true]);
  await assert.rejects(getDoc(doc(db, 'notes/none')), { code: 'unavailable' });
  const ask = () => pod.ask('data.get', { app: 'firestore/behind/(default)', path: own.path });
  await assert.rejects(ask(), { code: 'not-found' });

  // The pod is connected as long as one instance of it wants that.
  const other = open('another');
  assert.equal((await getDoc(doc(other, 'notes/old'))).get('n'), 3);
  await firestore.terminate(other);
  await put('notes/old', 4);
  await firestore.enableNetwork(db);
  assert.equal((await getDoc(old)).get('n'), 4);
  assert.equal(await written, 'confirmed');
  assert.equal((await ask()).document.fields.n, 1);
  assert.deepEqual(heard, [false, true, false], 'no state is told twice');
});

test('getDocsFromServer has what was committed just now, and is unavailable offline', { skip }, async (t) => {
  const { open, put } = await behind(t);
  const tasks = collection(open(), 'tasks');
  for (const n of [2, 3]) {
    await put('tasks/new', n);
    const { docs, metadata } = await firestore.getDocsFromServer(tasks);
    assert.deepEqual([docs.map((one) => one.get('n')), metadata.fromCache], [[n], false]);
  }
  await firestore.disableNetwork(tasks.firestore);
  await assert.rejects(firestore.getDocsFromServer(tasks), { code: 'unavailable' });
});

test('a write resolves at commit, and does not fail if its instance ends before', { skip }, async (t) => {
  const { pod, open } = await behind(t);
  const db = open();
  const own = doc(db, 'notes/own');
  await firestore.disableNetwork(db);
  const written = firestore.setDoc(own, { n: 1 });
  assert.equal(await Promise.race([written, pause(300, 'waits')]), 'waits');
  await firestore.enableNetwork(db);
  await written;
  const asked = { app: 'firestore/behind/(default)', path: own.path, level: 'committed' };
  assert.deepEqual((await pod.ask('data.get', asked)).document.fields, { n: 1 });
  await firestore.disableNetwork(db);
  const deleted = firestore.deleteDoc(own);
  await firestore.terminate(db);
  assert.equal(await Promise.race([deleted, pause(100, 'waits')]), 'waits');
});

test('server timestamps are pending until commit, or until they are written over', { skip }, async (t) => {
  const db = (await behind(t)).open('app', LOCAL);
  const [old, now, given] = [doc(db, 'notes/old'), firestore.serverTimestamp(), new firestore.Timestamp(1, 0)];
  await getDoc(old);
  await firestore.disableNetwork(db);
  let heard;
  onSnapshot(old, (snapshot) => (heard = snapshot));
  await firestore.writeBatch(db).set(old, { n: now, 'x.y': now, given: now }, { merge: true }).commit();
  await firestore.updateDoc(old, { n: now, given });
  for (const pending of [heard, await getDoc(old), (await getDocs(old.parent)).docs[0]]) {
    assert.deepEqual(pending.data(), { n: null, 'x.y': null, given });
    assert.equal(pending.get('n', { serverTimestamps: 'previous' }), 2);
  }
  const estimated = heard.data({ serverTimestamps: 'estimate' });
  await firestore.enableNetwork(db);
  await until('the commit is heard', () => !heard.metadata.hasPendingWrites);
  assert.deepEqual(heard.data(), estimated);
});

test('a listener looks at each of many pending server timestamps a few times, not once for each', { skip }, async (t) => {
  const db = (await behind(t)).open('app', LOCAL);
  const [many, writes] = [collection(db, 'many'), 200];
  await firestore.disableNetwork(db);
  let heard;
  onSnapshot(many, (snapshot) => (heard = snapshot));
  await until('it listens', () => heard);
  const looks = t.mock.method(db._serverTimestamps, 'in');
  const write = () => firestore.addDoc(many, { at: firestore.serverTimestamp() });
  await Promise.all(Array.from({ length: writes }, write));
  await until('all are heard', () => heard.size === writes);
  assert.ok(looks.mock.callCount() < 10 * writes, `${looks.mock.callCount()} looks`);
});

test('a listener without metadata hears of no commit, but knows of it in its next snapshot', { skip }, async (t) => {
  const fresh = collection((await behind(t)).open(), 'fresh');
  const heard = [];
  onSnapshot(fresh, ({ docs }) => heard.push(docs.map(({ metadata }) => metadata.hasPendingWrites)));
  await until('it listens', () => heard.length > 0);
  for (const id of ['a', 'b']) await firestore.setDoc(doc(fresh, id), {});
  assert.deepEqual(heard, [[], [true], [false, true]]);
});

test('what another device wrote has no pending writes, though it has no place yet', { skip }, async (t) => {
  const [{ pod, put, open }, host] = [await behind(t), await NativePod.empty(t, ['--host'])];
  await pod.addHost(host);
  await until('the cloud peer decides', async () => {
    const { order } = await pod.ask('status', {});
    return order.committed_all && order.voters.length === 1 && order.voters[0] !== 'laptop';
  });
  await host.stop();
  const heard = new Map();
  onSnapshot(doc(open(), 'notes/old'), (snapshot) => heard.set(snapshot.get('n'), snapshot.metadata.hasPendingWrites));
  await put('notes/old', 3);
  await until('it is heard', () => heard.has(3));
  assert.equal(heard.get(3), false, 'an app that skips its own echo would never show it');
});

/** Runs a program on a device's folder; `says` waits for one of its lines. */
function run(t, folder, ...what) {
  const stdio = ['ignore', 'pipe', 'inherit'];
  const program = ending(spawn(process.execPath, what, { stdio }));
  t.after(() => {
    program.kill();
    rmSync(folder, { recursive: true, force: true });
  });
  const ended = once(program, 'exit');
  const lines = createInterface({ input: program.stdout })[Symbol.asyncIterator]();
  const says = async (line) => {
    for (let next; (next = await lines.next()).value !== line; ) {
      assert.ok(!next.done, `it ended before it said ${line}`);
    }
  };
  return { ended, says };
}

test('a program that waits for a confirmation outlives the pod', { skip }, async (t) => {
  const { pod, folder } = await behind(t);
  await pod.stop();
  const module = new URL('../src/firestore/index.js', import.meta.url);
  const source = `import * as firestore from '${module}';
    const settings = { localCache: firestore.persistentLocalCache({ folder: '${folder}' }), writeAck: 'local' };
    const db = firestore.initializeFirestore({ options: { projectId: 'behind' } }, settings);
    await firestore.setDoc(firestore.doc(db, 'notes/own'), {});
    console.log('written');
    await firestore.waitForPendingWrites(db);
    await firestore.terminate(db);`;
  const { ended, says } = run(t, folder, '--input-type=module', '--eval', source);
  await says('written');
  await pod.run();
  assert.deepEqual(await ended, [0, null]);
});

test('a program that waits for its disk alone ends though a server timestamp is pending', { skip }, async (t) => {
  const { pod, folder } = await behind(t);
  await pod.stop();
  const source = `import * as firestore from '${new URL('../src/firestore/index.js', import.meta.url)}';
    const settings = { localCache: firestore.persistentLocalCache({ folder: '${folder}' }), writeAck: 'local' };
    const db = firestore.initializeFirestore({ options: { projectId: 'behind' } }, settings);
    await firestore.setDoc(firestore.doc(db, 'notes/own'), { at: firestore.serverTimestamp() });`;
  assert.deepEqual(await run(t, folder, '--input-type=module', '--eval', source).ended, [0, null]);
});

test('a program that only listens outlives the pod, not its last listener', { skip }, async (t) => {
  const { pod, folder, put } = await behind(t);
  await put('orders/1', 1);
  const { ended, says: hears } = run(t, folder, LISTENER, folder, 'behind');
  await hears('1 connected');
  await pod.stop();
  await hears('1 alone');
  await pod.run();
  await put('orders/2', 2);
  await hears('1,2 connected');
  await put('orders/end', 3);
  await hears('1,2,end connected');
  await pod.stop();
  assert.deepEqual(await ended, [0, null]);
});

test('a device that was removed meanwhile waits for nothing, and says why', { skip }, async (t) => {
  const { pod, open } = await behind(t);
  const db = open();
  await firestore.disableNetwork(db);
  const written = firestore.setDoc(doc(db, 'notes/late'), {}).catch((error) => error);
  await pod.ask('device.lost', { device: 'script', confirm: 'script' });
  await firestore.enableNetwork(db);
  const denied = { code: 'permission-denied' };
  assert.equal((await written).code, denied.code);
  await assert.rejects(firestore.waitForPendingWrites(db), denied);
  await assert.rejects(getDocFromServer(doc(db, 'notes/old')), denied);
  await assert.rejects(runTransaction(db, () => {}), denied);
});

test('a read waits for the network that was just switched on', { skip }, async (t) => {
  const { put, open } = await behind(t);
  const db = open();
  await getDoc(doc(db, 'notes/old'));
  await firestore.disableNetwork(db);
  await put('notes/later', 3);
  const enabled = firestore.enableNetwork(db);
  assert.equal((await getDoc(doc(db, 'notes/later'))).get('n'), 3);
  await enabled;
});

test('the cache knows that a document is gone which was deleted here', { skip }, async (t) => {
  const db = (await behind(t)).open(undefined, LOCAL);
  await getDoc(doc(db, 'notes/old'));
  await firestore.disableNetwork(db);
  await firestore.deleteDoc(doc(db, 'notes/old'));
  assert.equal((await getDocFromCache(doc(db, 'notes/old'))).exists(), false);
  await assert.rejects(getDocFromCache(doc(db, 'notes/unheard')), { code: 'unavailable' });
});

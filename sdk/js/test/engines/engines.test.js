// What the package needs of a browser, in those that are not Chromium: storage, locks, ciphers, sockets.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { NativePod, skip as noPod, until } from '../native.js';
import { Browser, ENGINES } from './engines.js';

const APP = 'org.example.test';

/** Each tab counts in one document, without waiting for an answer before it asks again. */
const COUNTS = 100;

async function survivesKills(t, browser) {
  let acknowledged = 0;
  for (let kills = 0; ; kills += 1) {
    const tab = await browser.tab();
    const found = await tab.evaluate(async (below) => {
      await open();
      return db.collection('notes').where('n', '<', below).count();
    }, acknowledged);
    assert.equal(found, acknowledged);
    if (kills === 3) return;
    await tab.evaluate((next) => {
      globalThis.done = next;
      (async () => {
        for (; ; done += 1) await db.doc(`notes/${done}`).set({ n: done });
      })();
    }, acknowledged);
    const enough = acknowledged + 50;
    await until('it has written', async () => (acknowledged = await tab.evaluate(() => done)) > enough);
    await browser.kill();
    await browser.launch();
  }
}

async function opensItsIndex(t, browser) {
  const tab = await browser.tab();
  const found = await tab.evaluate(async () => {
    await open();
    const note = (_, n) => db.doc(`notes/${n}`).set({ n, text: 'ORCHIDEE '.repeat(80) });
    await Promise.all(Array.from({ length: 500 }, note));
    await rhizome.close();
    const { BrowserDisk } = await import('/src/disks/indexeddb.js');
    const disk = await BrowserDisk.open('test');
    const isSaved = (await disk.savedIndex())?.length > 0;
    disk.close();
    await open();
    const last = await db.collection('notes').orderBy('n', 'desc').limit(2).get();
    return { isSaved, last: last.map(({ id }) => id) };
  });
  assert.deepEqual(found, { isSaved: true, last: ['499', '498'] });
}

/** WebKitGTK has no origin private file system, so its pod stays in the page. */
async function opensALargePod(t, browser) {
  const tab = await browser.tab();
  const found = await tab.evaluate(async () => {
    await open();
    const note = (_, n) => db.doc(`notes/${n}`).set({ n, noise: crypto.getRandomValues(new Uint8Array(50_000)) });
    await Promise.all(Array.from({ length: 200 }, note));
    await db.doc('files/one').set({ file: await rhizome.uploadAttachment(new Uint8Array(3e6).fill(7)) });
    const hasFiles = Boolean(navigator.storage?.getDirectory);
    const isMarked = async () => (await indexedDB.databases()).some(({ name }) => name.endsWith('large'));
    while (hasFiles && !(await isMarked())) await new Promise((resolve) => setTimeout(resolve, 50));
    for (let round = 0; round < 2; round += 1) {
      await rhizome.close();
      await open();
    }
    const index = hasFiles && (await (await navigator.storage.getDirectory()).getDirectoryHandle('rhizome-index'));
    const isPaged = !index || (await (await index.getFileHandle('rhizome%2Ftest')).getFile()).size > 5e6;
    const file = await rhizome.downloadAttachment((await db.doc('files/one').get()).data.file);
    return [isPaged, await db.collection('notes').count(), (await db.doc('notes/0').history()).length, file.size];
  });
  assert.deepEqual(found, [true, 200, 1, 3e6]);
}

async function sharesOneReplica(t, browser) {
  const tabs = [await browser.tab(), await browser.tab(), await browser.tab()];
  for (const tab of tabs) {
    await tab.evaluate(async () => {
      await open();
      db.doc('counts/all').watch((doc) => (globalThis.heard = doc?.data.n));
    });
  }
  const [first, ...others] = tabs;
  const count = (times) => {
    const one = () => db.doc('counts/all').set({ n: sdk.increment(1) }, { merge: true });
    globalThis.counted = Promise.all(Array.from({ length: times }, one));
  };
  for (const tab of others) await tab.evaluate(count, COUNTS);
  // It has the replica, and dies while it answers.
  await first.close();
  for (const tab of others) await tab.evaluate(() => counted.then(() => {}));
  for (const tab of others) {
    await until('it heard of all', async () => (await tab.evaluate(() => globalThis.heard)) >= 2 * COUNTS);
    assert.equal(await tab.evaluate(async () => (await db.doc('counts/all').get()).data.n), 2 * COUNTS);
  }
}

async function becomesADevice(t, browser) {
  const [pod, tab] = [await NativePod.start(t), await browser.tab()];
  await pod.ask('data.set', { app: APP, path: 'notes/pod', fields: { body: 'buy milk' } });
  await tab.evaluate(async () => {
    await open('home');
    await db.doc('notes/earlier').set({ n: 1 });
    await rhizome.close();
  });
  await pod.link(async ({ showDigits, ...options }) => {
    const join = (given) => {
      return new Promise((shown, failed) => {
        globalThis.joined = sdk.Rhizome.join('home', { ...given, showDigits: shown });
        joined.catch(failed);
      });
    };
    showDigits(await tab.evaluate(join, options));
    await tab.evaluate(async (app) => {
      globalThis.rhizome = await joined;
      const text = await rhizome.connect(app).doc('notes/pod').text('body');
      await text.splice(4, 0, 'oat ');
    }, APP);
  });
  await until('both hold the same', async () => {
    const here = await tab.evaluate(() => rhizome.ask('data.hash', '{}'));
    return here.state_hash === (await pod.ask('data.hash', {})).state_hash;
  });
  const { documents } = await pod.ask('data.query', { app: APP, collection: 'notes' });
  assert.deepEqual(documents.map(({ fields }) => fields), [{ n: 1 }, { body: 'buy oat milk' }]);
}

async function speaksFirestore(t, browser) {
  const tab = await browser.tab();
  const told = await tab.evaluate(async () => {
    const f = await import('/src/firestore/index.js');
    const db = f.initializeFirestore({ name: 'app', options: {} }, { localCache: f.persistentLocalCache() });
    const city = f.doc(db, 'cities/prague');
    const large = f.query(f.collection(db, 'cities'), f.where('people', '>', 1));
    const heard = new Promise((hear) => f.onSnapshot(large, ({ docs }) => docs.length > 0 && hear(docs[0].data())));
    await f.setDoc(city, { people: 1, since: f.serverTimestamp(), arms: f.Bytes.fromUint8Array(Uint8Array.of(7)) });
    await f.runTransaction(db, async (change) => {
      change.update(city, { people: (await change.get(city)).data().people + 1 });
    });
    const { people, since, arms } = await heard;
    const missing = await f.updateDoc(f.doc(db, 'cities/none'), { people: 1 }).catch(({ code }) => code);
    return [people, since instanceof f.Timestamp, [...arms.toUint8Array()], missing];
  });
  assert.deepEqual(told, [2, true, [7], 'not-found']);
}

for (const [name, command] of Object.entries(ENGINES)) {
  describe(name, { skip: command ? false : `no ${name}` }, () => {
    const run = (scenario) => async (t) => scenario(t, await Browser.start(t, command));
    test('killed, it loses nothing that it acknowledged', run(survivesKills));
    test('it saves its index, and opens it again', run(opensItsIndex));
    test('it opens a large pod with an attachment', run(opensALargePod));
    test('three tabs count together, though the one with the replica dies', run(sharesOneReplica));
    test('it is linked with a pod, and both hold the same', { skip: noPod }, run(becomesADevice));
    test("it answers to Firestore's names", run(speaksFirestore));
  });
}

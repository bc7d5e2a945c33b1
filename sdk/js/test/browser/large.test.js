// A pod that outgrows a page's memory runs in a worker, with its journal and index on disk.

/* global db, rhizome, sdk, fill, summary, heard */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signupHost } from '../account-support.js';
import { skip as noPod, until } from '../native.js';
import { eventually } from '../spaces-support.js';
import { Browser, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

/** With 10 kB each, they fill more than two segments. */
const NOTES = 900;

/** Runs in the page. */
function tools() {
  globalThis.fill = async (count) => {
    for (let from = 0; from < count; from += 100) {
      const write = (_, n) => db.doc(`notes/${from + n}`).set({ n: from + n, noise: crypto.getRandomValues(new Uint8Array(10_000)) });
      await Promise.all(Array.from({ length: 100 }, write));
    }
  };
  // The history comes from the first segment.
  globalThis.summary = async () => ({
    count: await db.collection('notes').count(),
    last: (await db.collection('notes').orderBy('n', 'desc').limit(1).get())[0].data.n,
    history: (await db.doc('notes/0').history()).length,
    damaged: (await rhizome.status()).damaged,
  });
}

const expected = (count, history = 1) => ({ count, last: count - 1, history, damaged: false });

async function tab(browser, policy) {
  const page = await browser.tab(policy);
  await page.evaluate(tools);
  return page;
}

/** Runs in the page: the site's databases, its index files, and how many bytes of journal are Blobs. */
async function stored() {
  const { done } = await import('/src/disks/requests.js');
  const [databases, files] = [(await indexedDB.databases()).map(({ name }) => name).sort(), []];
  const folder = await (await navigator.storage.getDirectory()).getDirectoryHandle('rhizome-index', { create: true });
  for await (const name of folder.keys()) files.push(decodeURIComponent(name));
  if (databases.length === 0) return { databases, files };
  const database = await done(indexedDB.open('rhizome/test'));
  const parts = await done(database.transaction('parts').objectStore('parts').getAll());
  database.close();
  return { databases, files, blobBytes: parts.reduce((sum, part) => sum + (part.size ?? 0), 0) };
}

async function reopened(browser, page, policy) {
  await page.evaluate(() => rhizome.close());
  await page.close();
  const next = await tab(browser, policy);
  await next.evaluate(() => open());
  return next;
}

test('a large pod', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  let page = await tab(browser);
  let count = NOTES;
  const append = (from = page) => from.evaluate((n) => db.doc(`notes/${n}`).set({ n }).then(() => {}), count++);

  await t.test('moves to a worker, and its listeners and other tabs go on', async () => {
    await page.evaluate(async (notes) => {
      await open();
      db.collection('notes').orderBy('n', 'desc').limit(1).watch(({ docs }) => (globalThis.heard = docs[0]?.data.n));
      // The pod becomes large while an upload waits for its stream, for longer than a handover does.
      const { readable, writable } = new TransformStream();
      const [writer, upload] = [writable.getWriter(), rhizome.uploadAttachment(readable)];
      await writer.write(new Uint8Array(1_100_000));
      await fill(notes);
      await new Promise((resolve) => setTimeout(resolve, 5000));
      await writer.close();
      await upload;
    }, NOTES);
    await until('the journal is on disk', async () => (await page.evaluate(stored)).blobBytes > 8e6);
    const other = await tab(browser);
    await other.evaluate(() => open());
    await append(other);
    await eventually(() => page.evaluate(() => heard), count - 1);
    await page.close();
    page = other;
    assert.deepEqual(await page.evaluate(() => summary()), expected(count));
    assert.equal(page.workers().length, 1);
  });

  await t.test('loses no acknowledged write when it is killed, and shows no text in its index file', async () => {
    await page.evaluate(() => db.doc('secrets/canary').set({ text: 'canary' }));
    page = await reopened(browser, page);
    await append();
    await browser.kill();
    await browser.launch();
    page = await tab(browser);
    const file = await page.evaluate(async () => {
      const folder = await (await navigator.storage.getDirectory()).getDirectoryHandle('rhizome-index');
      const text = await (await (await folder.getFileHandle('rhizome%2Ftest')).getFile()).text();
      return { isLarge: text.length > 5e6, isReadable: text.includes('canary') };
    });
    assert.deepEqual(file, { isLarge: true, isReadable: false });
    await page.evaluate(() => open());
    assert.deepEqual(await page.evaluate(() => summary()), expected(count));
  });

  await t.test('rebuilds an index whose file is corrupt', async () => {
    await page.evaluate(async () => {
      await rhizome.close();
      const folder = await (await navigator.storage.getDirectory()).getDirectoryHandle('rhizome-index');
      const file = await folder.getFileHandle('rhizome%2Ftest');
      const [{ size }, stream] = [await file.getFile(), await file.createWritable({ keepExistingData: true })];
      await stream.write({ type: 'write', position: size >> 2, data: new Uint8Array(size >> 1) });
      await stream.close();
      await open();
    });
    // A request that meets the corruption may fail, but gives no wrong answer.
    const all = () => page.evaluate(async () => (await db.collection('notes').get()).length);
    assert.equal(await all().catch(all), count);
    await append();
  });

  await t.test('opens in the page where a policy forbids workers, and in a worker again', async () => {
    page = await reopened(browser, page, "worker-src 'none'");
    assert.deepEqual(await page.evaluate(() => summary()), expected(count));
    await append();
    page = await reopened(browser, page);
    assert.deepEqual(await page.evaluate(() => summary()), expected(count));
    assert.equal(page.workers().length, 1);
  });

  await t.test('forgets its history', async () => {
    await page.evaluate(() => rhizome.forgetHistory());
    await append();
    page = await reopened(browser, page);
    assert.deepEqual(await page.evaluate(() => summary()), expected(count, 0));
  });

  await t.test('leaves nothing when it is erased', async () => {
    await page.evaluate(() => rhizome.erase({ force: true }));
    assert.deepEqual(await page.evaluate(stored), { databases: [], files: [] });
  });
});

test('signing in to a large account ends in a worker, with all documents and attachments', { skip: skip || noPod }, async (t) => {
  const [browser, { newLink }] = await Promise.all([Browser.start(t), signupHost(t)]);
  const [first, { url: link }] = [await tab(browser), await newLink({})];
  const kit = await first.evaluate(async ([link, notes]) => {
    await open();
    await rhizome.account.signUp(link);
    await fill(notes);
    return rhizome.account.kit();
  }, [link, NOTES]);
  await until('the journal is on disk', async () => (await first.evaluate(stored)).blobBytes > 8e6);
  await first.evaluate(async () => db.doc('files/one').set({ file: await rhizome.uploadAttachment(new Blob(['a photo'])) }));
  await eventually(() => first.evaluate(async () => [await rhizome.pendingAttachments(), (await rhizome.status()).settled]), [0, true]);
  await first.close();

  // One profile is empty. In the other, a guest's pod is open.
  for (const isGuest of [false, true]) {
    const page = await tab(Object.assign(new Browser(), { site: browser.site, context: await browser.newContext() }));
    const text = await page.evaluate(async ([options, isGuest]) => {
      if (isGuest) await open();
      globalThis.rhizome = await sdk.Rhizome.signIn('test', options);
      globalThis.db = rhizome.connect('org.example.test');
      return (await rhizome.downloadAttachment((await db.doc('files/one').get()).data.file)).text();
    }, [{ link, kit }, isGuest]);
    assert.equal(text, 'a photo');
    assert.equal(await page.evaluate(() => db.collection('notes').count()), NOTES);
    await until('one worker runs the pod', () => page.workers().length === 1);
    await page.close();
  }
});

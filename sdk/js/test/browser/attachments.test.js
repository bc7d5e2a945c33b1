// Attachments in a browser's block store: offline, bounded, and never dropped too early.

/* global db, rhizome, sdk, space, photo, upload, isIntact, storedBytes */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf, newAccount, signupHost } from '../account-support.js';
import { skip as noPod, until } from '../native.js';
import { eventually, hostedTrip } from '../spaces-support.js';
import { Browser, program } from './chromium.js';

const skip = noPod || (program ? false : 'no Chromium');

const PHOTO_BYTES = 1_200_000;

/** Runs in the page. Each number stands for other bytes. */
function tools(bytes) {
  const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  globalThis.photo = (n) => new Uint32Array(bytes / 4).map((_, at) => Math.imul(at + 1, 2 * n + 1));
  globalThis.upload = async (from, n) => from.connect('org.example.test').doc(`photos/${n}`).set({ file: await from.uploadAttachment(photo(n)) });
  globalThis.isIntact = async (from, n, id = n) => {
    const { file } = (await from.connect('org.example.test').doc(`photos/${id}`).get()).data;
    const [found, expected] = [new Uint32Array(await (await from.downloadAttachment(file)).arrayBuffer()), photo(n)];
    return found.length === expected.length && found.every((word, at) => word === expected[at]);
  };
  globalThis.storedBytes = async (store) => {
    let sum = 0;
    for (const { name } of await indexedDB.databases()) {
      const database = await done(indexedDB.open(name));
      for (const value of await done(database.transaction(store).objectStore(store).getAll())) sum += value.length;
      database.close();
    }
    return sum;
  };
}

async function tab(browser, cacheBytes = 500e6) {
  const page = await browser.tab();
  await page.evaluate(tools, PHOTO_BYTES);
  await page.evaluate(async (bytes) => ((await import('/src/disks/blocks.js')).cacheLimit.bytes = bytes), cacheBytes);
  return page;
}

const areIntact = (page, from, numbers) => page.evaluate(async ([from, numbers]) => {
  const found = [];
  for (const n of numbers) found.push(await isIntact(globalThis[from], n).catch(({ code }) => code));
  return found;
}, [from, numbers]);

const range = (length) => Array.from({ length }, (_, n) => n);

const untilSent = (page) => eventually(() => page.evaluate(async () => [await rhizome.pendingAttachments(), (await rhizome.status()).settled]), [0, true]);

test('uploads stay until the host has them, and then only a bounded cache does', { skip }, async (t) => {
  const [browser, { host, invite }] = await Promise.all([Browser.start(t), hostedTrip(t)]);
  const limit = 3 * PHOTO_BYTES;
  let page = await tab(browser, limit);
  await page.evaluate(async (link) => {
    await open();
    globalThis.space = await rhizome.spaces.join(link, { name: 'Trip' });
  }, await invite({}));
  await host.stop();
  await page.evaluate(async () => {
    for (let n = 0; n < 6; n += 1) await upload(space, n);
    globalThis.late = await space.uploadAttachment(photo(6));
    await (await import('/src/disks/blocks.js')).BlockStore.evictDownTo(0);
  });
  assert.deepEqual(await areIntact(page, 'space', range(6)), Array(6).fill(true));
  assert.ok((await page.evaluate(() => storedBytes('blocks'))) > 7 * PHOTO_BYTES, 'nothing is evicted without the host');
  assert.ok((await page.evaluate(() => storedBytes('parts'))) < PHOTO_BYTES / 10, 'the journal has no contents');

  await host.run();
  await untilSent(page);
  await until('the cache is within its limit', async () => (await page.evaluate(() => storedBytes('blocks'))) <= limit);
  await page.evaluate(async () => {
    await (await import('/src/disks/blocks.js')).BlockStore.evictDownTo(0);
    await space.connect('org.example.test').doc('photos/6').set({ file: globalThis.late });
  });
  assert.equal(await page.evaluate(() => storedBytes('blocks')), 0);
  await untilSent(page);

  // Without a saved index, the journal's manifests must not make evicted uploads look stored.
  await page.close();
  page = await tab(browser, limit);
  await host.stop();
  await page.evaluate(async () => {
    const { done } = await import('/src/disks/requests.js');
    for (const { name } of await indexedDB.databases()) {
      const database = await done(indexedDB.open(name));
      await done(database.transaction('identity', 'readwrite').objectStore('identity').delete('index'));
      database.close();
    }
    await open();
    globalThis.space = await rhizome.spaces.open('Trip');
  });
  assert.equal(await page.evaluate(() => rhizome.pendingAttachments()), 0);
  assert.deepEqual(await areIntact(page, 'space', [0]), ['unavailable']);
  await host.run();
  await eventually(() => areIntact(page, 'space', range(7)), Array(7).fill(true));
});

test('another member’s photo is there offline once it was seen, and its document can be moved', { skip }, async (t) => {
  const [browser, { host, invite }] = await Promise.all([Browser.start(t), hostedTrip(t)]);
  const other = Object.assign(new Browser(), { site: browser.site, context: await browser.newContext() });
  const [ben, cleo] = [await tab(other), await tab(browser)];
  for (const page of [ben, cleo]) {
    await page.evaluate(async (link) => {
      await open();
      globalThis.space = await rhizome.spaces.join(link, { name: 'Trip' });
    }, await invite({}));
  }
  await ben.evaluate(() => Promise.all([0, 1].map((n) => upload(space, n))).then(() => {}));
  await untilSent(ben);
  await eventually(() => areIntact(cleo, 'space', [0]), [true]);
  await until('the second document arrives', () => cleo.evaluate(async () => Boolean(await space.connect('org.example.test').doc('photos/1').get())));
  await cleo.evaluate(async () => {
    const shared = space.connect('org.example.test');
    const { data } = await shared.doc('photos/1').get();
    await shared.batch().set(shared.doc('photos/archived'), data).delete(shared.doc('photos/1')).commit();
  });
  await eventually(() => ben.evaluate(() => isIntact(space, 1, 'archived')), true);
  await until('the photo is on disk', async () => (await cleo.evaluate(() => storedBytes('blocks'))) > PHOTO_BYTES);

  await host.stop();
  await cleo.close();
  const again = await tab(browser);
  await again.evaluate(async () => {
    await open();
    globalThis.space = await rhizome.spaces.open('Trip');
  });
  assert.deepEqual(await areIntact(again, 'space', [0, 'archived']), [true, 'unavailable']);
});

test('a browser that is killed during uploads keeps the acknowledged ones, and brings them into an account', { skip }, async (t) => {
  const [browser, { newLink }] = await Promise.all([Browser.withProfile(t), signupHost(t)]);
  let count = 0;
  for (const more of [2, 1, 2]) {
    const page = await tab(browser);
    await page.exposeFunction('acknowledge', (n) => (count = Math.max(count, n + 1)));
    const enough = count + more;
    page.evaluate(async (next) => {
      await open();
      for (let n = next; ; n += 1) await upload(rhizome, n).then(() => void globalThis.acknowledge(n));
    }, count).catch(() => {});
    await until('it has uploaded', () => count >= enough);
    await browser.kill();
    await browser.launch();
  }
  const { url: link } = await newLink({});
  const other = Object.assign(new Browser(), { site: browser.site, context: await browser.newContext() });
  const [guest, owner] = [await tab(browser), await tab(other)];
  const kit = await owner.evaluate(async (link) => {
    await open();
    await rhizome.account.signUp(link);
    return rhizome.account.kit();
  }, link);
  await guest.evaluate(async (options) => void (globalThis.rhizome = await sdk.Rhizome.signIn('test', options)), { link, kit });
  await untilSent(guest);
  await guest.close();
  await eventually(() => areIntact(owner, 'rhizome', range(count)), Array(count).fill(true));
});

test('the cache gives way when documents need the storage, and a refused upload leaves nothing pending', { skip }, async (t) => {
  const [browser, { newLink }] = await Promise.all([Browser.withProfile(t), signupHost(t)]);
  const page = await tab(browser);
  const session = await browser.context.newCDPSession(page);
  await session.send('Storage.overrideQuotaForOrigin', { origin: browser.site.origin, quotaSize: 3.5 * PHOTO_BYTES });
  const refusal = await page.evaluate(async () => {
    await open();
    for (const n of [0, 1]) await upload(rhizome, n);
    return rhizome.uploadAttachment(new Blob([photo(7), photo(8), photo(9)])).catch(({ code }) => code);
  });
  assert.equal(refusal, 'resource-exhausted');
  assert.equal(await page.evaluate(() => rhizome.pendingAttachments()), 2);
  await page.evaluate((link) => rhizome.account.signUp(link).then(() => {}), (await newLink({})).url);
  await untilSent(page);
  await page.evaluate(async () => {
    for (let n = 0; n < 30; n += 1) await db.doc(`notes/${n}`).set({ noise: crypto.getRandomValues(new Uint8Array(60_000)) });
  });
  assert.deepEqual(await areIntact(page, 'rhizome', [0, 1]), [true, true]);
});

test('an upload that exceeds the quota does not keep the storage full, with or without a reload', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  let page = await tab(browser);
  const session = await browser.context.newCDPSession(await browser.tab());
  await session.send('Storage.overrideQuotaForOrigin', { origin: browser.site.origin, quotaSize: 4 * PHOTO_BYTES });
  await page.evaluate(() => open().then(() => {}));
  for (const [n, reloads] of [false, true].entries()) {
    const refusal = await page.evaluate(async (n) => {
      const code = await rhizome.uploadAttachment(new Blob([1, 2, 3, 4, 5].map((at) => photo(10 * n + at)))).catch(({ code }) => code);
      return [code, await rhizome.pendingAttachments()];
    }, n);
    assert.deepEqual(refusal, ['resource-exhausted', n]);
    if (reloads) {
      // Not even the name of the next writer fits.
      const { usage } = await session.send('Storage.getUsageAndQuota', { origin: browser.site.origin });
      await page.close();
      await session.send('Storage.overrideQuotaForOrigin', { origin: browser.site.origin, quotaSize: usage - 1000 });
      page = await tab(browser);
      await page.evaluate(() => open().then(() => {}));
    }
    await page.evaluate((n) => upload(rhizome, n).then(() => {}), n);
  }
  assert.deepEqual(await areIntact(page, 'rhizome', [0, 1]), [true, true]);
});

test('a released upload can get its document while the browser stores it', { skip }, async (t) => {
  const [browser, { newLink }] = await Promise.all([Browser.start(t), signupHost(t)]);
  const { pod } = await newAccount(t, (await newLink({ quota_bytes: 4 << 20 })).url);
  const [own, page] = [await pod.spaces.create('Trip'), await tab(browser)];
  const uploadDraft = async (n) => {
    await page.evaluate(async (n) => (globalThis.drafts[n] = await space.uploadAttachment(photo(n))), n);
    await eventually(() => page.evaluate(() => space.pendingAttachments()), 0);
  };
  const post = (n) => page.evaluate((n) => {
    return space.connect('org.example.test').doc(`photos/${n}`).set({ file: globalThis.drafts[n] }).then(() => 'ok', ({ message }) => message);
  }, n);
  await page.evaluate(async (link) => {
    await open();
    Object.assign(globalThis, { space: await rhizome.spaces.join(link), drafts: [] });
  }, await own.invite());
  await uploadDraft(0);
  await page.evaluate(async () => (await import('/src/disks/blocks.js')).BlockStore.evictDownTo(0));
  await uploadDraft(1);
  const shared = own.connect('org.example.test');
  await shared.doc('notes/plan').set({}, { wait: 'committed' });
  assert.equal(await pod.account.freeQuota(), 2);
  await until('the host deletes both', async () => (await pod.account.usage()).usedBytes < PHOTO_BYTES);

  assert.match(await post(0), /not stored here; .* deleted to free quota/);
  assert.equal(await post(1), 'ok');
  await until('the host has it again', async () => (await pod.account.usage()).usedBytes > PHOTO_BYTES);
  const { file } = await until('the photo arrives', async () => (await shared.doc('photos/1').get())?.data);
  assert.equal((await bytesOf(own, file)).length, PHOTO_BYTES);
});

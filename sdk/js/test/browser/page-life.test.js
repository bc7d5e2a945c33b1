// A pod in the back/forward cache, in a service worker, and at the site's quota.

import assert from 'node:assert/strict';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { eventually } from '../spaces-support.js';
import { emptyFolder } from './build.js';
import { Browser, program } from './chromium.js';

const skip = !program && 'Chromium is not installed';

const WORKER = `import { Rhizome } from '/src/index.js';
  async function write() {
    const pod = await Rhizome.open('worker');
    await pod.connect('org.example.test').doc('notes/1').set({ by: 'worker' });
    await pod.close();
    return 'saved';
  }
  onmessage = (event) =>
    event.waitUntil(write().catch(String).then((text) => event.source.postMessage(text)));`;

test('a pod outlasts what a browser does to its page', { skip }, async (t) => {
  const folder = emptyFolder(t);
  for (const part of ['src', 'wasm']) {
    symlinkSync(fileURLToPath(new URL(`../../${part}`, import.meta.url)), join(folder, part));
  }
  writeFileSync(join(folder, 'worker.js'), WORKER);
  const browser = await Browser.withProfile(t, folder, { isFull: true });
  const page = await browser.tab();
  const devtools = await browser.context.newCDPSession(page);
  await t.test('a full storage can be freed', () => freesStorage(browser, page, devtools));
  await t.test('a service worker opens it', () => opensInWorker(page));
  await t.test('Back returns to the page as it was left', () => returns(devtools));
});

async function freesStorage({ site: { origin } }, page, devtools) {
  const setQuota = (quotaSize) => devtools.send('Storage.overrideQuotaForOrigin', { origin, quotaSize });
  await page.exposeFunction('setQuota', setQuota);
  await setQuota(3_000_000);
  const steps = await page.evaluate(async () => {
    await globalThis.open('full');
    const { db, rhizome } = globalThis;
    const scans = db.collection('scans');
    const outcome = (work) => work.then(() => 'ok', ({ code }) => code);
    const random = (length) => crypto.getRandomValues(new Uint8Array(length));
    const save = (length) => outcome(scans.add({ a: random(length), b: random(length) }));
    let full;
    for (const length of [60_000, 5_000, 100]) while ((full = await save(length)) === 'ok');
    // Small writes sometimes exceed the quota by about 230 kB. Lowering it makes that happen every time.
    await globalThis.setQuota((await navigator.storage.estimate()).usage - 400_000);
    const batch = db.batch();
    for (const { ref } of await scans.get()) batch.delete(ref);
    const all = [full, await outcome(batch.commit()), await outcome(rhizome.forgetHistory())];
    // More than the reserve held.
    for (let n = 0; n < 8; n += 1) all.push(await save(60_000));
    await rhizome.erase({ force: true });
    const root = await navigator.storage.getDirectory();
    const reserves = await root.getDirectoryHandle('rhizome-reserve');
    return [...all, await Array.fromAsync(reserves.keys())];
  });
  await devtools.send('Storage.overrideQuotaForOrigin', { origin });
  assert.deepEqual(steps, ['resource-exhausted', ...Array(10).fill('ok'), []]);
}

async function opensInWorker(page) {
  const seen = await page.evaluate(async () => {
    const { serviceWorker } = navigator;
    await serviceWorker.register('/worker.js', { type: 'module' });
    (await serviceWorker.ready).active.postMessage('write');
    const { data } = await new Promise((resolve) => (serviceWorker.onmessage = resolve));
    await globalThis.open('worker');
    return [data, (await globalThis.db.doc('notes/1').get())?.data];
  });
  assert.deepEqual(seen, ['saved', { by: 'worker' }]);
}

/** Playwright loses track of a restored page, so this uses the DevTools protocol. */
async function returns(devtools) {
  const run = async (expression) =>
    (await devtools.send('Runtime.evaluate', { expression, awaitPromise: true })).result.value;
  await run(`db.collection('notes').watch(({ docs }) => (globalThis.count = docs.length))`);
  await eventually(() => run('globalThis.count'), 1);
  await run(`setTimeout(() => (location.href = '/?elsewhere'))`);
  await eventually(() => run('location.search + document.readyState'), '?elsewherecomplete');
  await run(`import('/src/index.js').then(({ Rhizome }) => Rhizome.open('worker'))
    .then((pod) => pod.connect('org.example.test').doc('notes/2').set({}))`);
  await run('setTimeout(() => history.back())');
  await eventually(() => run('globalThis.count'), 2);
  await run(`db.doc('notes/3').set({})`);
  await eventually(() => run('globalThis.count'), 3);
}

// Storage of each release opens whole if its migration is interrupted, or runs out of space, at any step.

/* global rhizome, sdk */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { RELEASES, released } from '../compat/releases.js';
import { LONG } from '../support/long.js';
import { Browser, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

const WORKER = readFileSync(new URL('../../wasm/rhizome_worker.js', import.meta.url), 'utf8');

/**
 * Runs in a page or a worker. A step is an upgrade or a writing transaction. From step `first` on,
 * the storage is `full`, or the program ends in the middle of the step.
 */
function injectFault({ first, fault }) {
  let step = 0;
  const fails = (transaction) => {
    if ((step += 1) < first) return;
    console.log('fault');
    if (fault === 'full') Object.defineProperty(transaction, 'error', { value: new DOMException('full', 'QuotaExceededError') });
    transaction.commit = () => {};
    if (fault === 'full') queueMicrotask(() => transaction.abort());
    // Keeps the transaction open until the page is closed.
    else queueMicrotask(function hold() {
      transaction.objectStore('identity').count().onsuccess = hold;
    });
  };
  const [{ open }, { transaction: begin }] = [IDBFactory.prototype, IDBDatabase.prototype];
  IDBFactory.prototype.open = function (name, version) {
    const opening = open.call(this, name, version);
    const upgrades = ({ oldVersion }) => oldVersion === 1 && fails(opening.transaction);
    // After the SDK's own handler.
    queueMicrotask(() => opening.addEventListener('upgradeneeded', upgrades));
    return opening;
  };
  IDBDatabase.prototype.transaction = function (...how) {
    const transaction = begin.apply(this, how);
    if (how[1] === 'readwrite') fails(transaction);
    return transaction;
  };
}

/** Runs in the page: upgrades fail, as in a full storage, until `allowUpgrades` is called. */
function refuseUpgrades() {
  const { open } = IDBFactory.prototype;
  IDBFactory.prototype.open = function (name, version) {
    const opening = open.call(this, name, version);
    queueMicrotask(() => opening.addEventListener('upgradeneeded', () => opening.transaction.abort()));
    return opening;
  };
  globalThis.allowUpgrades = () => (IDBFactory.prototype.open = open);
}

/** Runs in the page. While upgrades are refused, the SDK writes version 1, with uploads in the journal. */
async function enlarge() {
  globalThis.rhizome = await sdk.Rhizome.open('test');
  const file = await rhizome.uploadAttachment(new Uint32Array(300_000).map((_, at) => at));
  await rhizome.connect('org.example.test').doc('items/large').set({ n: 9, file });
  await rhizome.close();
  globalThis.allowUpgrades();
  return (await indexedDB.databases()).map(({ version }) => version);
}

/** Runs in the page. */
async function readAll() {
  const rhizome = await sdk.Rhizome.open('test');
  const all = [];
  for (const pod of [rhizome, ...(await Promise.all((await rhizome.spaces.list()).map(({ name }) => rhizome.spaces.open(name))))]) {
    const db = pod.connect('org.example.test');
    for (const { id, data } of [...(await db.collection('items').get()), ...(await db.collection('notes').get())]) {
      const hash = data.file && (await crypto.subtle.digest('SHA-256', await (await pod.downloadAttachment(data.file)).arrayBuffer()));
      all.push([id, data.n, data.body, new Uint8Array(hash).join()]);
    }
    const { settled, damaged } = await pod.status();
    all.push({ settled, damaged });
  }
  await rhizome.close();
  return all;
}

async function migrate(browser, recorded, injection) {
  const profile = Object.assign(new Browser(), { site: browser.site, context: await browser.newContext() });
  const page = await profile.tab();
  await page.evaluate(async (all) => (await import('/test/compat/storage.js')).restore(all), recorded);
  await page.evaluate(refuseUpgrades);
  assert.deepEqual(new Set(await page.evaluate(enlarge)), new Set([1]));
  await page.evaluate(async () => (await import('/src/disks/large.js')).markLarge('rhizome/test'));
  const body = `(${injectFault})(${JSON.stringify(injection)});${WORKER}`;
  await page.route('**/rhizome_worker.js', (route) => route.fulfill({ contentType: 'text/javascript', body }));
  let hasFailed = false;
  const failed = new Promise((resolve) => page.on('console', (message) => message.text() === 'fault' && resolve(void (hasFailed = true))));
  const reading = page.evaluate(readAll);
  const during = await (injection.fault === 'kill' ? Promise.race([failed, reading]) : reading);
  reading.catch(() => {});
  await page.close();
  const after = await (await profile.tab()).evaluate(readAll);
  await profile.context.close();
  return { hasFailed, results: during ? [during, after] : [after] };
}

/** The releases that wrote version 1. */
const VERSION_1 = RELEASES.slice(0, RELEASES.indexOf('aaf5e505'));

for (const release of VERSION_1) {
  const file = release === RELEASES[0] ? 'indexeddb.json.gz' : 'indexeddb-space.json.gz';
  test(`storage of ${release} survives each step of its migration`, { skip }, async (t) => {
    const [browser, recorded] = [await Browser.start(t), JSON.parse(gunzipSync(readFileSync(released(release, file))))];
    const { results: [expected] } = await migrate(browser, recorded, { first: 1000, fault: 'full' });
    assert.ok(expected.some((row) => row[0] === 'large'));
    assert.equal(expected.at(-1).settled, release === RELEASES[0], 'the space has unsent changes');
    // By default, the releases share the steps between them.
    const [start, stride] = LONG ? [1, 1] : [1 + VERSION_1.indexOf(release), VERSION_1.length];
    for (const fault of ['kill', 'full']) {
      for (let first = start; ; first += stride) {
        const { hasFailed, results } = await migrate(browser, recorded, { first, fault });
        for (const result of results) assert.deepEqual(result, expected, `${fault} at step ${first}`);
        assert.ok(hasFailed || first > start, 'the fault was injected');
        if (!hasFailed) break;
      }
    }
  });
}

const FIXTURE = new URL('indexeddb.v2.json.gz', import.meta.url);

/** Runs in the page. */
async function recordVersion2() {
  const { allowKeyExport, dump } = await import('/test/compat/storage.js');
  allowKeyExport();
  const rhizome = await sdk.Rhizome.open('test');
  await rhizome.connect('org.example.test').doc('items/one').set({ n: 1, file: await rhizome.uploadAttachment(new Blob(['seat 12'])) });
  await rhizome.close();
  // The worker stores a file in this way only from 1 MiB on.
  const { done, rowsOf } = await import('/src/disks/requests.js');
  const database = await done(indexedDB.open('rhizome/test'));
  const parts = database.transaction('parts', 'readwrite').objectStore('parts');
  const [[first], values] = await rowsOf(parts);
  parts.clear();
  await done(parts.put(new Blob(values), first));
  database.close();
  return dump();
}

test('the fixture of version 2 opens in a page, in a worker and in a full storage', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const tab = async () => Object.assign(new Browser(), { site: browser.site, context: await browser.newContext() }).tab();
  if (process.env.UPDATE_EXPECT) writeFileSync(FIXTURE, gzipSync(JSON.stringify(await (await tab()).evaluate(recordVersion2))));
  const hash = new Uint8Array(await crypto.subtle.digest('SHA-256', Buffer.from('seat 12'))).join();
  for (const [place, version] of [['page', 3], ['worker', 3], ['full', 2]]) {
    const page = await tab();
    await page.evaluate(async (all) => (await import('/test/compat/storage.js')).restore(all), JSON.parse(gunzipSync(readFileSync(FIXTURE))));
    if (place === 'full') await page.evaluate(refuseUpgrades);
    if (place === 'worker') await page.evaluate(async () => (await import('/src/disks/large.js')).markLarge('rhizome/test'));
    assert.deepEqual(await page.evaluate(readAll), [['one', 1, undefined, hash], { settled: true, damaged: false }]);
    assert.equal(await page.evaluate(async () => (await indexedDB.databases()).find(({ name }) => name === 'rhizome/test').version), version);
  }
});

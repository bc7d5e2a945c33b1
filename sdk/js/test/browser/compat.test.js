// The IndexedDB storage that each release wrote still opens.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { HOST, HOST_PORT, RELEASES, inAccount, lockPorts, readJson, released, releasesSince } from '../compat/releases.js';
import { NativePod, skip as noPod } from '../native.js';
import { eventually } from '../spaces-support.js';
import { Browser, program } from './chromium.js';

const databases = (release, name) => JSON.parse(gunzipSync(readFileSync(released(release, name))));

const skip = program ? false : 'Chromium is not installed';

for (const release of RELEASES) {
  test(`storage of ${release} opens, with and without its saved index, and accepts writes`, { skip }, (t) => checkIdentity(t, release));
}

for (const release of RELEASES.slice(1)) {
  test(`a space of ${release} opens offline, and its host confirms the unsent change`, { skip: skip || noPod }, (t) => checkSpace(t, release));
}

for (const release of releasesSince('250cd8e3')) {
  test(`an account of ${release} opens offline, sends its changes, and accepts its words and passkey`, { skip: skip || noPod }, (t) => checkAccount(t, release));
}

for (const release of releasesSince('aaf5e505')) {
  test(`pruned storage of ${release} opens from its checkpoints, twice, and accepts writes`, { skip }, (t) => checkPruned(t, release));
}

async function tabWith(browser, recorded) {
  const page = await browser.tab();
  await page.evaluate(async (all) => (await import('/test/compat/storage.js')).restore(all), recorded);
  return page;
}

async function checkIdentity(t, release) {
  const [recorded] = databases(release, 'indexeddb.json.gz');
  const identity = recorded.stores.identity.filter(([key]) => key !== 'index');
  assert.equal(identity.length, recorded.stores.identity.length - 1);
  const unindexed = { ...recorded, name: 'rhizome/unindexed', stores: { ...recorded.stores, identity } };
  const page = await tabWith(await Browser.start(t), [recorded, unindexed]);
  for (const name of ['test', 'unindexed']) {
    assert.deepEqual(await page.evaluate(writeAndRead, name), {
      documents: [
        { n: 1, name: 'Zoë 🌱', large: 2n ** 62n, at: new Date(1000), bytes: Uint8Array.of(0, 255) },
        { n: 2, body: 'oat milk' },
        { n: 3 },
        { n: 5 },
      ],
      marks: [[0, 3, 'bold']],
      history: ['update', 'set'],
      damaged: false,
    });
  }
}

async function checkPruned(t, release) {
  // The space dials its host, which is not recorded.
  await lockPorts(HOST_PORT);
  const page = await tabWith(await Browser.start(t), databases(release, 'indexeddb-pruned.json.gz'));
  const own = [['own', 'second', 'seat 14']];
  const shared = [['plan', 'Rome', undefined], ['sent', 'confirmed', 'seat 12']];
  const written = ['written', 'later', undefined];
  assert.deepEqual(await page.evaluate(readAndWrite), [own, shared].map((notes) => ({ notes, damaged: false })));
  // This open uses the index that the first one saved.
  assert.deepEqual(await page.evaluate(readAndWrite), [own, shared].map((notes) => ({ notes: [...notes, written], damaged: false })));
}

async function stoppedHost(t, archive) {
  await lockPorts(HOST_PORT);
  const host = await NativePod.empty(t, HOST);
  await host.stop();
  rmSync(host.folder, { recursive: true });
  mkdirSync(host.folder);
  execFileSync('tar', ['-xmzf', archive], { cwd: host.folder });
  return host;
}

async function checkAccount(t, release) {
  const { link, kit, prf, account, contents, sent, synced, passkeys } = readJson(release, 'account.json');
  const [host, browser] = [await stoppedHost(t, released(release, 'account-host.tar.gz')), await Browser.start(t)];
  const page = await tabWith(browser, databases(release, 'indexeddb-account.json.gz'));
  assert.deepEqual(await inAccount(page, 'readAccount'), account);
  assert.deepEqual(await inAccount(page, 'readContents'), contents);
  assert.deepEqual((await inAccount(page, 'readSync')).map(({ settled }) => settled), [false, false]);
  await page.close();

  // The recorded browser is closed, so all data must come from the host.
  await host.run();
  const other = await browser.tab();
  await inAccount(other, 'signIn', { link, prf });
  await eventually(() => inAccount(other, 'readContents'), sent);

  const reopened = await browser.tab();
  await eventually(() => inAccount(reopened, 'readSync'), synced);
  await eventually(() => inAccount(other, 'readContents'), contents);
  assert.deepEqual(await inAccount(reopened, 'readPasskeys'), passkeys);
  await reopened.evaluate((words) => globalThis.rhizome.account.confirmKit(words), kit);
}

async function checkSpace(t, release) {
  const host = await stoppedHost(t, released(release, 'space-host.tar.gz'));
  const page = await tabWith(await Browser.start(t), databases(release, 'indexeddb-space.json.gz'));
  const contents = { members: ['Ana', 'Cleo'], notes: [['Rome', undefined], ['confirmed', 'seat 12'], ['offline', 'seat 13']], damaged: false };
  assert.deepEqual(await page.evaluate(readSpace), { ...contents, settled: false });
  await host.run();
  await eventually(() => page.evaluate(readSpace), { ...contents, settled: true });
}

/** Runs in the page. */
async function readSpace() {
  globalThis.space ??= await (await globalThis.sdk.Rhizome.open('test')).spaces.open('Trip');
  const { space } = globalThis;
  const read = async ({ data: { body, file } }) => [body, file && (await (await space.downloadAttachment(file)).text())];
  const notes = await Promise.all((await space.connect('org.example.test').collection('notes').get()).map(read));
  const { settled, damaged } = await space.status();
  return { members: (await space.info()).members.map(({ name }) => name), notes, settled, damaged };
}

/** Runs in the page. */
async function readAndWrite() {
  const [rhizome, found] = [await globalThis.sdk.Rhizome.open('test'), []];
  for (const replica of [rhizome, await rhizome.spaces.open('Trip')]) {
    const db = replica.connect('org.example.test');
    const read = async ({ id, data: { body, file } }) => [id, body, file && (await (await replica.downloadAttachment(file)).text())];
    found.push({ notes: await Promise.all((await db.collection('notes').get()).map(read)), damaged: (await replica.status()).damaged });
    await db.doc('notes/written').set({ body: 'later' });
  }
  await rhizome.close();
  return found;
}

/** Runs in the page. */
async function writeAndRead(name) {
  const rhizome = await globalThis.sdk.Rhizome.open(name);
  const db = rhizome.connect('org.example.test');
  await db.doc('items/new').set({ n: 5 });
  return {
    documents: (await db.collection('items').orderBy('n').get()).map(({ data }) => data),
    marks: (await db.doc('items/shared').text('body')).marks.map((mark) => [mark.at, mark.length, mark.name]),
    history: (await db.doc('items/changed').history()).map(({ kind }) => kind),
    damaged: (await rhizome.status()).damaged,
  };
}

// A browser sees its quota and a full host, and frees a space without a pod.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { bytesOf, closing, joinOn, linkDevice, newAccount, signupHost, uploaded } from './account-support.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, skip } from './native.js';
import { APP, eventually } from './spaces-support.js';
import { nightly } from './support/long.js';
import { until } from './support/wait.js';

const QUOTA = 8 << 20;

const photo = (space, id) => space.connect(APP).doc(`photos/${id}`);
const fileOf = (space, id) => until(`photo ${id} arrives`, async () => (await photo(space, id).get())?.data.file);

async function post(space, id, bytes) {
  const data = randomBytes(bytes);
  await photo(space, id).set({ file: await space.uploadAttachment(data) });
  return data;
}

async function sharedAlbum(t) {
  const { url: link } = await (await signupHost(t)).newLink({ quota_bytes: QUOTA });
  const [ana, ben] = [await newAccount(t, link), await newAccount(t, link)];
  const own = await ana.pod.spaces.create('Album');
  return { ana, ben, own, joined: await ben.pod.spaces.join(await own.invite()) };
}

test("an owner frees a full space of a member's deleted uploads", { skip }, async (t) => {
  const { ana, ben, own, joined } = await sharedAlbum(t);
  const { account } = ana.pod;
  const before = await account.usage();
  assert.deepEqual([before.quotaBytes, before.full, before.usedBytes < 1e6], [QUOTA, false, true]);
  const kept = await post(joined, 'kept', 1e5);
  for (const id of [1, 2, 3]) await post(joined, id, 2e6);
  await uploaded(joined);
  const late = await post(joined, 'late', 3e6);
  for (const space of [joined, own]) {
    await until('the full host shows', async () => (await space.status()).hostFull);
    assert.match((await space.info()).warnings.join(), /quota/);
  }
  const { full, usedBytes } = await account.usage();
  assert.ok(full && usedBytes > 6e6);
  assert.equal((await ben.pod.account.usage()).full, false);

  await fileOf(own, 'late');
  assert.equal(await account.freeQuota(), 0);
  for (const id of [1, 2, 3]) await photo(own, id).delete();
  await assert.rejects(ben.pod.account.freeQuota('Album'), { code: 'permission-denied' });
  assert.equal(await ben.pod.account.freeQuota(), 0);
  assert.equal(await account.freeQuota('Album'), 3);
  await uploaded(joined);
  await eventually(async () => (await joined.status()).hostFull, undefined);
  assert.ok((await account.usage()).usedBytes < 4e6);

  // Removing the device that signed the release must not bring the uploads back.
  await ana.pod.erase();
  const next = await (await ana.signIn('next')).spaces.open('Album');
  await eventually(async () => (await joined.info()).members.find(({ me }) => !me).devices, 1);
  assert.equal(await joined.pendingAttachments(), 0);
  assert.ok(kept.equals(await bytesOf(next, await fileOf(next, 'kept'))));
  assert.ok(late.equals(await bytesOf(next, await fileOf(next, 'late'))));
});

test('a full account says so, and frees its private attachments', { skip }, async (t) => {
  const { pod } = await newAccount(t, (await (await signupHost(t)).newLink({ quota_bytes: 4 << 20 })).url);
  await post(pod, 'old', 3e6);
  await uploaded(pod);
  await post(pod, 'new', 15e5);
  await until('the full host shows', async () => (await pod.status()).hostFull);
  assert.equal((await pod.account.usage()).full, true);
  await photo(pod, 'old').delete();
  await pod.forgetHistory();
  await uploaded(pod);
  await eventually(async () => [(await pod.status()).hostFull, (await pod.account.usage()).full], [undefined, false]);
});

/** An account whose folder has a current file, its earlier version, a moved file and a deleted one. */
async function usedFolder(t) {
  const { host, newLink } = await signupHost(t);
  const account = await newAccount(t, (await newLink({ quota_bytes: QUOTA })).url);
  const [{ files }, current] = [account.pod, { edited: randomBytes(1e5), moved: randomBytes(12e5) }];
  await files.create('docs');
  await files.upload('docs', 'deleted', randomBytes(2e6));
  const { version: base } = await files.upload('docs', 'edited', randomBytes(2e6));
  await files.upload('docs', 'edited', current.edited, { base });
  await files.upload('docs', 'before', current.moved);
  await files.move('docs', 'before', 'moved');
  await files.delete('docs', 'deleted');
  await uploaded(account.pod);
  return { ...account, host, current };
}

async function assertFiles({ files }, expected) {
  await eventually(async () => (await files.list('docs').catch(() => [])).map(({ path }) => path), Object.keys(expected));
  for (const [path, data] of Object.entries(expected)) {
    assert.ok(data.equals(Buffer.from(await (await files.download('docs', path)).arrayBuffer())), path);
  }
}

const untilFreed = (pod) => until('the host frees the versions', async () => (await pod.account.usage()).usedBytes < 2e6);

test('expired file versions are freed, and current files stay', { skip }, async (t) => {
  const { pod, signIn, current } = await usedFolder(t);
  await pod.forgetHistory();
  assert.equal((await pod.files.trash('docs')).length, 1);
  assert.ok((await pod.account.usage()).usedBytes > 5e6);
  assert.equal(await pod.account.expireFiles(), 3);
  assert.deepEqual(await pod.files.trash('docs'), []);
  await pod.forgetHistory();
  await untilFreed(pod);
  await pod.close();
  await assertFiles(await signIn('next'), current);
});

/** A linked pod that has the folder in a directory. */
async function syncingPod(t, { pod, current }, cache) {
  const [native, dir] = [await NativePod.empty(t), emptyFolder(t)];
  await native.ask('folder.cache', cache);
  await linkDevice(pod.account.link, joinOn(native));
  await until('the pod has the folder', async () => (await native.ask('files.folders', {})).folders.length === 1);
  await native.ask('folder.add', { dir, name: 'docs' });
  await until('the pod has the file', async () => current.moved.equals(await readFile(join(dir, 'moved')).catch(() => Buffer.alloc(0))));
  return { native, dir };
}

test('with a pod that keeps files on demand, the host delays the deletion', { skip }, async (t) => {
  const { pod, host, current } = await usedFolder(t);
  const { native } = await syncingPod(t, { pod, current }, { limit_bytes: 1 });
  const isNote = (path) => path.includes('caches-');
  await until('the pod has left a file to the host', async () => (await readdir(host.folder, { recursive: true })).some(isNote));
  await pod.account.expireFiles();
  await pod.forgetHistory();
  await until('the pod has the release', async () => (await native.ask('status', {})).storage.attachments === 2);
  await assertFiles(pod, current);
  assert.ok((await pod.account.usage()).usedBytes > 5e6);
});

test('expiry waits for an offline pod, and keeps the file that it renamed', { skip: skip || nightly }, async (t) => {
  const { pod, signIn, current } = await usedFolder(t);
  const { native, dir } = await syncingPod(t, { pod, current }, { keep_all: true });
  await native.stop();
  await rename(join(dir, 'moved'), join(dir, 'renamed'));
  await pod.files.delete('docs', 'moved');
  assert.equal(await pod.account.expireFiles(), 4);
  await assert.rejects(pod.forgetHistory(), /still need the history: laptop/);
  assert.ok((await pod.account.usage()).usedBytes > 5e6);

  await native.run();
  await until('the rename arrives', () => pod.files.stat('docs', 'renamed').catch(() => false));
  await pod.forgetHistory();
  await untilFreed(pod);
  await Promise.all([pod.close(), native.stop()]);
  await assertFiles(await signIn('next'), { edited: current.edited, renamed: current.moved });
});

test('neither a linked app nor a browser beside a pod frees a space', { skip }, async (t) => {
  const [{ ana, own }, native] = [await sharedAlbum(t), await NativePod.empty(t)];
  const linked = await linkDevice(ana.pod.account.link, (code) => closing(t, Rhizome.join(undefined, code)));
  await assert.rejects(linked.account.freeQuota(), { id: 'RZ-0211' });
  await assert.rejects(linked.account.expireFiles(), { id: 'RZ-0211' });
  await linkDevice(ana.pod.account.link, joinOn(native));
  await eventually(async () => (await own.info()).members.find(({ me }) => me).devices, 3);
  await assert.rejects(ana.pod.account.freeQuota(), /space Album: an owner of this space has a pod/);
});

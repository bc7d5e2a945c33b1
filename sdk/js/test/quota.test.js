// A browser sees its quota and a full host, and frees a space without a pod.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { bytesOf, closing, joinOn, linkDevice, newAccount, signupHost, uploaded } from './account-support.js';
import { NativePod, skip } from './native.js';
import { APP, eventually } from './spaces-support.js';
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

test('neither a linked app nor a browser beside a pod frees a space', { skip }, async (t) => {
  const [{ ana, own }, native] = [await sharedAlbum(t), await NativePod.empty(t)];
  const linked = await linkDevice(ana.pod.account.link, (code) => closing(t, Rhizome.join(undefined, code)));
  await assert.rejects(linked.account.freeQuota(), { id: 'RZ-0211' });
  await linkDevice(ana.pod.account.link, joinOn(native));
  await eventually(async () => (await own.info()).members.find(({ me }) => me).devices, 3);
  await assert.rejects(ana.pod.account.freeQuota(), /space Album: an owner of this space has a pod/);
});

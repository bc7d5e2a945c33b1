// Signing out retires the device in the account and in its spaces, with a real host.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { step } from '../src/account/steps.js';
import { Rhizome } from '../src/index.js';
import { closing, newAccount, signupHost, uploaded } from './account-support.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, skip } from './native.js';
import { APP, dataOf, eventually } from './spaces-support.js';
import { LONG, nightly } from './support/long.js';
import { untilOk } from './support/wait.js';

const names = async (pod) => (await pod.account.devices()).filter((it) => it.trusted).map((it) => it.name).sort();
const ownDevices = async (space) => (await space.info()).members.find(({ me }) => me).devices;

/** Ana owns the space Trip, and is a writer in Ben's space Band. */
async function twoSpaces(t) {
  const { url: link } = await (await signupHost(t)).newLink();
  const [ana, ben] = [await newAccount(t, link), await newAccount(t, link)];
  const [trip, band] = [await ana.pod.spaces.create('Trip'), await ben.pod.spaces.create('Band')];
  await ana.pod.spaces.join(await band.invite());
  for (const space of [trip, band]) await space.connect(APP).doc('notes/plan').set({ round: 0 });
  await Promise.all([ana.pod, trip, band].map(uploaded));
  return { ana, ben, trip, band };
}

/** Reads the previous round's write in both spaces, and replaces it. */
async function playRound(pod, round) {
  const spaces = await Promise.all(['Trip', 'Band'].map((name) => pod.spaces.open(name)));
  for (const space of spaces) {
    await eventually(() => dataOf(space.connect(APP)), { round: round - 1 });
    await space.connect(APP).doc('notes/plan').set({ round });
  }
  await Promise.all(spaces.map(uploaded));
  return spaces;
}

test('many sign-ins and sign-outs leave one device, both spaces and an open invite', { skip }, async (t) => {
  const { ana, ben, trip, band } = await twoSpaces(t);
  const [rounds, invite] = [LONG ? 100 : 20, await trip.invite()];
  await ana.pod.erase();
  for (let round = 1; round <= rounds; round += 1) {
    const pod = await ana.signIn(`round ${round}`);
    assert.deepEqual(await names(pod), [`round ${round}`]);
    await playRound(pod, round);
    await pod.erase();
    if (round === 3) await ben.pod.spaces.join(invite);
  }
  await eventually(() => dataOf(band.connect(APP)), { round: rounds });
  await eventually(async () => dataOf((await ben.pod.spaces.open('Trip')).connect(APP)), { round: rounds });
  const last = await ana.signIn('last');
  await last.forgetHistory();
  if (LONG) await last.account.move((await (await signupHost(t)).newLink()).url, ana.kit);
});

test('devices that were erased offline give way in a space, and a connected one stays', { skip }, async (t) => {
  const { ana, trip } = await twoSpaces(t);
  let wasCutOff = false;
  t.after(trip.watchStatus(({ removed }) => (wasCutOff ||= removed)));
  for (let round = 1; round <= (LONG ? 40 : 17); round += 1) {
    const pod = await ana.signIn(`round ${round}`);
    await playRound(pod, round);
    await uploaded(pod);
    await pod._setOnline(false);
    await pod.erase({ force: true });
  }
  assert.equal(await ownDevices(trip), 16);
  assert.equal(wasCutOff, false);
});

test('an open admin removes the device, which then has no keys to a space', { skip }, async (t) => {
  const { ana, trip } = await twoSpaces(t);
  const visitor = await ana.signIn('library');
  await playRound(visitor, 1);
  await eventually(() => ownDevices(trip), 2);
  await visitor.erase({ force: true });
  await eventually(() => names(ana.pod), ['JavaScript']);
  await eventually(() => ownDevices(trip), 1);
});

test('one of three admins stops counting at once, and the next sign-in removes it', { skip }, async (t) => {
  const { pod, signIn } = await newAccount(t, (await (await signupHost(t)).newLink()).url);
  await signIn('tablet');
  await (await signIn('library')).erase();
  await eventually(async () => (await pod.account.devices()).find(({ signedOut }) => signedOut)?.name, 'library');
  await pod.connect(APP).doc('notes/plan').set({ n: 1 });
  await pod.forgetHistory();
  assert.deepEqual(await names(await signIn('work')), ['JavaScript', 'tablet', 'work']);
});

test('a device whose erasure was interrupted takes its notice back', { skip }, async (t) => {
  const [folder, { url: link }] = [emptyFolder(t), await (await signupHost(t)).newLink()];
  const { pod, signIn } = await newAccount(t, link, folder);
  const other = await signIn('other');
  await signIn('third');
  const signedOut = async () => (await other.account.devices()).filter((it) => it.signedOut).length;
  await step(pod, 'signOut');
  await eventually(signedOut, 1);
  await pod.close();
  await closing(t, Rhizome.open(folder));
  await eventually(signedOut, 0);
  assert.deepEqual(await names(await signIn('next')), ['JavaScript', 'next', 'other', 'third']);
});

test('a pod removes a linked browser that has signed out', { skip }, async (t) => {
  const native = await NativePod.start(t);
  const pod = await native.link((invitation) => closing(t, Rhizome.join(undefined, invitation)));
  await pod.connect(APP).doc('notes/plan').set({ n: 1 });
  await pod.erase();
  const live = async () => (await native.ask('device.list', {})).devices.filter((it) => !it.removed).map((it) => it.name);
  await eventually(live, ['laptop']);
  assert.equal((await native.ask('data.get', { app: APP, path: 'notes/plan' })).document.fields.n, 1);
});

test('a full host neither prevents signing out nor loses the key of a space', { skip }, async (t) => {
  const { host, newLink, tenants } = await signupHost(t);
  const { pod, signIn } = await newAccount(t, (await newLink()).url);
  const [[{ id: tenant }], trip] = [await tenants(), await pod.spaces.create('Trip')];
  await trip.connect(APP).doc('notes/plan').set({ file: await trip.uploadAttachment(randomBytes(15e5)), n: 1 });
  const other = await signIn('other');
  await eventually(() => ownDevices(trip), 2);
  await Promise.all([pod, trip, other].map(uploaded));
  await pod.erase();
  await other.close();
  const read = async (pod) => (await dataOf((await pod.spaces.open('Trip')).connect(APP)))?.n;

  // The removal asks for a new member key, which the full host does not store.
  await host.ask('admin.tenant.quota', { tenant, quota_bytes: 1 << 20 });
  const stuck = await signIn('stuck');
  await eventually(() => read(stuck), 1);
  await eventually(async () => (await stuck.ask('replica.overview', '{}')).unsent, 2);
  await assert.rejects(stuck.erase(), /unsynced/);
  await stuck.erase({ force: true });

  await host.ask('admin.tenant.quota', { tenant, quota_bytes: 8 << 20 });
  const last = await signIn('last');
  await eventually(() => read(last), 1);
  await eventually(async () => ownDevices(await last.spaces.open('Trip')), 2);
  await uploaded(last);
  await host.ask('admin.tenant.quota', { tenant, quota_bytes: 1 << 20 });
  await eventually(async () => (await last.status()).hostFull, true);
  await last.erase();
});

test('the checkpoints of signed-out devices do not fill the quota', { skip: skip || nightly }, async (t) => {
  const { url: link } = await (await signupHost(t)).newLink({ quota_bytes: 4 << 20 });
  const { pod: first, signIn } = await newAccount(t, link);
  const noise = new Uint8Array(randomBytes(6e5));
  await first.connect(APP).doc('notes/plan').set({ noise });
  await first.forgetHistory();
  await first.erase();
  for (let round = 1; round <= 10; round += 1) {
    const pod = await signIn(`round ${round}`);
    assert.deepEqual(await dataOf(pod.connect(APP)), { noise });
    await eventually(() => step(pod, 'upkeep'), true);
    await eventually(async () => (await step(pod, 'status')).isUploading, false);
    await untilOk('the host has freed the earlier ones', async () => (await pod.account.usage()).usedBytes < 3e6);
    await pod.erase();
  }
});

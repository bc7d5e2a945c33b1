// Accounts in Node, with a real host: refusals, interruptions and quota. `browser/account.test.js`
// has the whole journey.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { readdirSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { derive } from '../src/account/passkeys.js';
import { step, untilSynced } from '../src/account/steps.js';
import { Upkeep } from '../src/account/upkeep.js';
import { seal } from '../src/disks/sealed.js';
import { Rhizome } from '../src/index.js';
import { closing, linkDevice, signupHost } from './account-support.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, program, skip } from './native.js';
import { APP, dataOf, eventually } from './spaces-support.js';

const long = { skip: skip || (process.env.RHIZOME_LONG ? false : 'needs RHIZOME_LONG=1') };

const PLAN = { body: 'Rome' };
const plan = (pod) => pod.connect(APP).doc('notes/plan');
const planOf = (pod) => dataOf(pod.connect(APP));
const ownId = async (pod) => (await pod.account.devices()).find((device) => device.this).id;

/** An account with a document and a confirmed kit. */
async function signedUp(t, limits) {
  const [hosting, pod] = [await signupHost(t), await closing(t, Rhizome.open())];
  const [{ url: link }, kit] = [await hosting.newLink(limits), await pod.account.kit()];
  await plan(pod).set(PLAN);
  await pod.account.signUp(link);
  await pod.account.confirmKit(kit);
  const signIn = (as, folder) => closing(t, Rhizome.signIn(folder, { link, kit, as }));
  return { ...hosting, pod, link, kit, signIn };
}

/** Fails the pod's account steps after the first `count`, as if its page had been closed. */
function interrupt(pod, count) {
  const ask = pod.ask.bind(pod);
  pod.ask = async (method, request) => {
    if (method.startsWith('account.') && count-- <= 0) throw new Error('interrupted');
    return ask(method, request);
  };
  return () => delete pod.ask;
}

/** Resolves with whether `action` finished. It may fail only with the `expected` message. */
function finishes(action, expected = /^interrupted$/) {
  return action.then(() => true, ({ message }) => assert.match(message, expected));
}

test("a passkey's id and key follow the documented derivation", async () => {
  const secret = randomBytes(32);
  const expand = (info) => Buffer.from(hkdfSync('sha256', secret, 'rhizome passkey v1', info, 32));
  const { id, key } = await derive(secret);
  assert.equal(id, expand('id').toString('hex'));
  const stored = await seal(key, Buffer.from('words'));
  const cipher = createDecipheriv('aes-256-gcm', expand('key'), stored.subarray(0, 12));
  cipher.setAuthTag(stored.subarray(-16));
  assert.equal(`${cipher.update(stored.subarray(12, -16))}${cipher.final()}`, 'words');
});

test('each refusal has its own error and stores nothing', { skip }, async (t) => {
  const { host, newLink, tenants } = await signupHost(t);
  const pods = [await closing(t, Rhizome.open()), await closing(t, Rhizome.open())];
  const { id, url: link } = await newLink({ count: 1 });
  const race = await Promise.all(pods.map((pod) => pod.account.signUp(link).catch(({ id }) => id)));
  assert.deepEqual([...race].sort(), ['RZ-0221', undefined]);
  const [winner, loser] = race[0] ? pods.reverse() : pods;
  const [kit, otherKit] = [await winner.account.kit(), await loser.account.kit()];

  const forged = link.replace(/(?<=#signup=)[^.]+/, await ownId(loser));
  await assert.rejects(loser.account.signUp(forged), { id: 'RZ-0223' });
  await assert.rejects(loser.account.signUp(link.split('@')[0]), { id: 'RZ-0104' });
  await host.ask('admin.signup.revoke', { link: id });
  await assert.rejects(loser.account.signUp(link), { id: 'RZ-0220' });
  assert.equal((await loser.account.devices()).length, 1);
  assert.equal((await tenants()).length, 1);

  const folder = emptyFolder(t);
  await assert.rejects(Rhizome.signIn(folder, { link, kit: kit.slice(1) }), { id: 'RZ-0205' });
  await assert.rejects(Rhizome.signIn(folder, { link, kit: otherKit }), { id: 'RZ-0206' });
  await assert.rejects(Rhizome.signIn(folder, { link, kit: 'passkey' }), { id: 'RZ-0005' });
  assert.deepEqual(readdirSync(folder), []);

  await assert.rejects(winner.account.confirmKit(otherKit), { id: 'RZ-0206' });
  await assert.rejects(linkDevice(winner.account.link), /must be confirmed/);
  await assert.rejects(winner.erase(), /only copy of the keys/);
  await winner.account.confirmKit(kit);
  const join = (invitation) => closing(t, Rhizome.join(undefined, invitation));
  await assert.rejects(linkDevice(winner.account.link, join, () => '1'), { id: 'RZ-0202' });
  const devices = await winner.account.devices();
  assert.equal(devices.length, 2);
  for (const { id } of devices) await assert.rejects(winner.account.remove(id), { id: 'RZ-0108' });

  const { url: slow } = await newLink({ per_hour: 1 });
  await loser.account.signUp(slow);
  await assert.rejects((await closing(t, Rhizome.open())).account.signUp(slow), { id: 'RZ-0222' });
});

test('the kit of an identity that a pod created is refused', long, async (t) => {
  const [{ host, newLink }, native] = [await signupHost(t), await NativePod.start(t)];
  await native.addHost(host);
  const [{ words: kit }, { url: link }] = [await native.ask('recovery.kit', {}), await newLink()];
  await assert.rejects(Rhizome.signIn(undefined, { link, kit }), /created on a pod/);
  const page = await native.link((invitation) => closing(t, Rhizome.join(undefined, invitation)));
  await assert.rejects(page.account.promote(kit), /created on a pod/);
});

test('a sign-up that is interrupted after any step resumes with the same use', long, async (t) => {
  const { newLink } = await signupHost(t);
  for (let [count, isDone] = [2, false]; !isDone; count += 1) {
    const [folder, { url: link }] = [emptyFolder(t), await newLink({ count: 1 })];
    let pod = await closing(t, Rhizome.open(folder));
    const kit = await pod.account.kit();
    await plan(pod).set(PLAN);
    if (count % 2) await pod.forgetHistory();
    interrupt(pod, count);
    isDone = await finishes(pod.account.signUp(link));
    await pod.close();
    pod = await closing(t, Rhizome.open(folder));
    await pod.account.signUp(link);
    await pod.close();
    pod = await closing(t, Rhizome.signIn(undefined, { link, kit }));
    assert.deepEqual(await planOf(pod), PLAN);
    assert.equal((await pod.account.devices()).length, 3);
    await pod.close();
  }
});

test('a sign-in that loses any packet keeps local data and can be repeated', long, async (t) => {
  const [{ pod, signIn }, { send }] = [await signedUp(t), WebSocket.prototype];
  await pod.close();
  for (let [count, isDone] = [0, false]; !isDone; count += 1) {
    const [folder, path] = [emptyFolder(t), `drafts/${count}`];
    let local = await Rhizome.open(folder);
    await local.connect(APP).doc(path).set({ count });
    await local.close();
    let left = count;
    const { mock } = t.mock.method(WebSocket.prototype, 'send', function (packet) {
      return left-- === 0 ? this.close() : send.call(this, packet);
    });
    isDone = await finishes(signIn('new', folder).then((pod) => pod.close()), /cannot reach/);
    mock.restore();
    local = await signIn('new', folder);
    assert.deepEqual(await planOf(local), PLAN);
    assert.deepEqual(await dataOf(local.connect(APP), path), { count });
    await local.close();
  }
});

test('an account stays recoverable if pruning or a removal is interrupted', long, async (t) => {
  const { signIn, kit, ...account } = await signedUp(t, { quota_bytes: 4 << 20 });
  let { pod } = account;
  // Above half of its quota, the host deletes released history at once.
  await pod.connect(APP).doc('photos/a').set({ a: await pod.uploadAttachment(randomBytes(25e5)) });
  await eventually(() => pod.pendingAttachments(), 0);
  for (let count = 1; count <= 5; count += 1) {
    await plan(pod).set({ count });
    const lost = await ownId(pod);
    interrupt(pod, count);
    await finishes(pod.forgetHistory());
    await pod.close();
    pod = await signIn('remover');
    const remover = await ownId(pod);
    interrupt(pod, count);
    await finishes(pod.account.remove(lost, kit));
    await pod.close();
    pod = await signIn('next');
    assert.deepEqual(await planOf(pod), { count });
    for (const id of [lost, remover]) await pod.account.remove(id, kit);
  }
});

test("the words restore a removed device's checkpoint if there is no other", long, async (t) => {
  const { pod, signIn, tenants } = await signedUp(t, { quota_bytes: 2 << 20 });
  for (let n = 0; n < 3; n += 1) await plan(pod).set({ noise: randomBytes(4e5) });
  await plan(pod).set(PLAN);
  await pod.forgetHistory();
  await eventually(async () => (await tenants())[0].bytes < 4e5, true);
  t.mock.method(Upkeep.prototype, 'schedule', () => {});
  const remover = await signIn('remover');
  await step(remover, 'remove', { id: await ownId(pod) });
  await untilSynced(remover);
  await remover.close();
  assert.deepEqual(await planOf(await signIn('next')), PLAN);
});

test('linking starts again after a cancellation and survives a host restart', long, async (t) => {
  const { host, pod, kit } = await signedUp(t);
  const join = (invitation) => closing(t, Rhizome.join(undefined, invitation));
  const controller = new AbortController();
  const [showCode, { signal }] = [() => controller.abort(), controller];
  await assert.rejects(pod.account.link({ showCode, askDigits() {}, signal }), { id: 'RZ-0004' });
  host.options = ['--host', '--browsers', new URL((await pod.account.status()).address).host];
  const restart = (digits) => host.stop().then(() => host.run()).then(() => digits);
  const second = await linkDevice(pod.account.link, join, restart);
  assert.deepEqual(await planOf(second), PLAN);
  await assert.rejects(linkDevice(second.account.link), { id: 'RZ-0211' });
  await second.account.promote(kit);
  assert.deepEqual(await planOf(await linkDevice(second.account.link, join)), PLAN);
});

test("a full quota is freed of a dormant device's uploads, and it can return", long, async (t) => {
  const { pod, signIn, tenants } = await signedUp(t, { quota_bytes: 4 << 20 });
  const [folder, kept] = [emptyFolder(t), randomBytes(1e5)];
  const photo = (pod, id) => pod.connect(APP).doc(`photos/${id}`);
  const add = async (on, id, data) => photo(on, id).set({ file: await on.uploadAttachment(data) });
  let absent = await signIn('tablet', folder);
  await add(absent, 'old', randomBytes(3e6));
  await add(absent, 'kept', kept);
  await eventually(() => absent.pendingAttachments(), 0);
  await eventually(async () => (await absent.status()).settled, true);
  await absent.close();
  await add(pod, 'new', randomBytes(15e5));
  await photo(pod, 'old').delete();
  await assert.rejects(pod.forgetHistory(), /still need the history: tablet/);
  assert.equal(await pod.pendingAttachments(), 1);

  let absences = [];
  for (let day = 0; day <= 30; day += 1) {
    const note = JSON.stringify([0, absences.map(([id, it]) => [id, { ...it, last_day: 0 }])]);
    [, absences] = JSON.parse(await step(pod, 'countAbsences', { note }));
    assert.equal(absences.length, day < 30 ? 1 : 0);
  }
  await pod.forgetHistory();
  await eventually(() => pod.pendingAttachments(), 0);
  await eventually(async () => (await tenants())[0].bytes < 2e6, true);
  const blob = await pod.downloadAttachment((await photo(pod, 'kept').get()).data.file);
  assert.ok(kept.equals(Buffer.from(await blob.arrayBuffer())));

  absent = await closing(t, Rhizome.open(folder));
  await plan(absent).set({ body: 'back' });
  await eventually(() => planOf(pod), { body: 'back' });
  await eventually(() => dataOf(absent.connect(APP), 'photos/old'), undefined);
  await eventually(() => step(absent, 'upkeep'), true);
  await absent.close();
  await plan(pod).set(PLAN);
  await assert.rejects(pod.forgetHistory(), /still need the history: tablet/);
});

test('a pod restores an account from its words', long, async (t) => {
  const [{ pod, kit }, native] = [await signedUp(t), await NativePod.empty(t)];
  await pod.forgetHistory();
  const request = { words: kit.join(' '), peer: (await pod.account.status()).address };
  await pod.erase();
  for await (const { error } of native.lines('recovery.restore', request)) assert.ifError(error);
  const { document } = await native.ask('data.get', { app: APP, path: 'notes/plan' });
  assert.deepEqual(document.fields, PLAN);
});

test('a restored host admits a signed-out user, and a lost account is kept', long, async (t) => {
  const { host, newLink, pod, link, kit } = await signedUp(t);
  const erased = await ownId(pod);
  await pod.erase();
  const backup = (...rest) => {
    const all = ['--dir', host.folder, '--json', 'admin', 'backup', ...rest];
    return JSON.parse(execFileSync(program, all)).data;
  };
  const { path } = backup('create', '--to', emptyFolder(t));
  const newer = await closing(t, Rhizome.open());
  await newer.account.signUp(link);
  await newer.account.confirmKit(await newer.account.kit());
  await host.stop();
  rmSync(host.folder, { recursive: true });
  backup('restore', path);
  await host.run();

  await eventually(async () => (await newer.status()).connected, false);
  await assert.rejects(newer.erase(), /host still has this account/);
  const back = await closing(t, Rhizome.signIn(undefined, { link: (await newLink()).url, kit }));
  assert.deepEqual(await planOf(back), PLAN);
  await back.account.remove(erased, kit);
  await plan(back).set({ body: 'Oslo' });
  await eventually(async () => (await back.status()).settled, true);
});

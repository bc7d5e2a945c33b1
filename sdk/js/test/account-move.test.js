// `account.move` between two real hosts.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { call, ownHost } from '../src/account/host.js';
import { Rhizome } from '../src/index.js';
import { bytesOf, closing, newAccount, signupHost, uploaded } from './account-support.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, skip } from './native.js';
import { APP, dataOf, eventually, hostedTrip } from './spaces-support.js';
import { nightly } from './support/long.js';
import { until } from './support/wait.js';

const doc = (replica, path) => replica.connect(APP).doc(path);
const addressOf = (link) => link.split('@').at(-1);
const hostsOf = async (pod) => (await pod.account.devices()).filter(({ trusted }) => !trusted).length;

/** Posts random files, and returns a function that checks them on another device. */
async function post(replica, sizes) {
  const all = sizes.map((bytes) => [`photos/${randomBytes(4).toString('hex')}`, randomBytes(bytes)]);
  for (const [path, data] of all) await doc(replica, path).set({ file: await replica.uploadAttachment(data) });
  await uploaded(replica);
  return async (reader) => {
    for (const [path, data] of all) {
      const { file } = await until(`${path} arrives`, () => dataOf(reader.connect(APP), path));
      assert.ok(data.equals(await bytesOf(reader, file)), path);
    }
  };
}

test("a new device moves the account with its space, passkey, handle and others' uploads", { skip }, async (t) => {
  const [old, next] = await Promise.all([signupHost(t), signupHost(t)]);
  const [{ url: from }, { url: link }] = [await old.newLink({ handles: true }), await next.newLink({ handles: true, count: 1 })];
  const [laptop, bens] = [emptyFolder(t), emptyFolder(t)];
  const [ana, ben] = [await newAccount(t, from, laptop), await newAccount(t, from, bens)];
  const { kit } = ana;
  const hasPrivate = await post(ana.pod, [9e6, ...Array(12).fill(1e3)]);
  await ana.pod.forgetHistory();
  const trip = await ana.pod.spaces.create('Trip');
  const hasShared = await post(await ben.pod.spaces.join(await trip.invite()), [3e6, 1e3]);
  await ana.pod.account.claimHandle('ana');
  const passkey = { id: randomBytes(32).toString('hex'), encryptedKit: 'abcd', name: 'Key' };
  await call(ana.pod, await ownHost(ana.pod), 'addPasskey', { ...passkey, kit: kit.join(' ') });
  await uploaded(ana.pod);
  await Promise.all([ana.pod.close(), ben.pod.close()]);

  const mover = await ana.signIn('mover');
  await assert.rejects(mover.account.move(link, ben.kit), { id: 'RZ-0206' });
  const controller = new AbortController();
  const interrupted = mover.account.move(link, kit, { signal: controller.signal, onProgress: () => controller.abort() });
  await assert.rejects(interrupted, { name: 'AbortError' });
  assert.equal(await hostsOf(mover), 2);
  // Private data is copied again only after the space has moved, when it is too late to abort.
  const [late, spaces] = [new AbortController(), new Set()];
  const onProgress = ({ space }) => (space ? spaces.add(space) : spaces.size > 0 && late.abort());
  assert.deepEqual(await mover.account.move(link, kit, { signal: late.signal, onProgress }), { warnings: [] });
  assert.ok(late.signal.aborted);
  assert.deepEqual(await mover.account.move(link, kit), { warnings: [], alreadyThere: true });
  assert.equal(await hostsOf(mover), 1);
  assert.equal((await mover.account.status()).address, addressOf(link));
  await mover.erase();
  await assert.rejects(ana.signIn('stale'), /moved to another host/);

  // Devices that were closed learn the new address from the old host.
  const [returned, member] = [await closing(t, Rhizome.open(laptop)), await closing(t, Rhizome.open(bens))];
  const shared = await member.spaces.open('Trip');
  for (const replica of [returned, shared]) {
    await doc(replica, 'notes/plan').set({ body: 'after' });
    await uploaded(replica);
  }
  await old.host.stop();
  await eventually(async () => (await returned.ask('account.peers', '{}')).map(({ address }) => address), [addressOf(link)]);
  await Promise.all([returned.close(), member.close()]);

  const pod = await closing(t, Rhizome.signIn(undefined, { link, kit }));
  const space = await pod.spaces.open('Trip');
  await Promise.all([hasPrivate(pod), hasShared(space)]);
  for (const replica of [pod, space]) await eventually(() => dataOf(replica.connect(APP)), { body: 'after' });
  assert.equal((await pod.account.handle()).handle, `ana@${new URL(addressOf(link)).host}`);
  assert.deepEqual((await pod.account.passkeys()).map(({ name }) => name), ['Key']);
  assert.equal(await call(pod, { address: addressOf(link) }, 'fetchKit', passkey), 'abcd');
});

test('the old host stays if the data does not fit, and another move cleans up', { skip }, async (t) => {
  const [old, small, large] = await Promise.all([signupHost(t), signupHost(t), signupHost(t)]);
  const { pod: first, kit, signIn } = await newAccount(t, (await old.newLink()).url);
  const hasFiles = await post(first, [3e6]);
  await first.erase();
  const [pod, { url: link }] = [await signIn('mover'), await large.newLink()];
  await assert.rejects(pod.account.move((await small.newLink({ quota_bytes: 2 << 20 })).url, kit), { id: 'RZ-0303' });
  assert.deepEqual([(await pod.status()).hostFull, (await pod.account.usage()).full], [undefined, false]);
  const reader = await signIn('reader');
  await hasFiles(reader);
  await reader.erase();

  await pod.account.move(link, kit);
  assert.equal(await hostsOf(pod), 1);
  await Promise.all([pod.close(), old.host.stop(), small.host.stop()]);
  await hasFiles(await closing(t, Rhizome.signIn(undefined, { link, kit })));
});

test("the current host's link cleans up an aborted move, and reports no move", { skip }, async (t) => {
  const [current, next] = await Promise.all([signupHost(t), signupHost(t)]);
  const [{ url: link }, controller] = [await current.newLink(), new AbortController()];
  const { pod, kit } = await newAccount(t, link);
  const options = { signal: controller.signal, onProgress: () => controller.abort() };
  await assert.rejects(pod.account.move((await next.newLink()).url, kit, options), { name: 'AbortError' });
  assert.equal((await pod.account.status()).address, addressOf(link));
  assert.equal((await pod.account.move(link, kit)).alreadyThere, true);
  assert.equal(await hostsOf(pod), 1);
});

test('a pod in a space follows the move of its browser owner', { skip: skip || nightly }, async (t) => {
  const [old, next, native] = await Promise.all([signupHost(t), signupHost(t), NativePod.start(t)]);
  const { pod, kit } = await newAccount(t, (await old.newLink()).url);
  const trip = await pod.spaces.create('Trip');
  await native.ask('space.join', { link: await trip.invite() });
  await native.stop();
  await pod.account.move((await next.newLink()).url, kit);
  await native.run();
  await native.ask('data.set', { space: 'Trip', app: APP, path: 'notes/plan', fields: { by: 'pod' } });
  await eventually(() => dataOf(trip.connect(APP)), { by: 'pod' });
});

test("a browser in a space follows the move of its owner's pod", { skip: skip || nightly }, async (t) => {
  const [{ ana, invite, onPod }, next, folder] = [await hostedTrip(t), await NativePod.host(t), emptyFolder(t)];
  const guest = await closing(t, Rhizome.open(folder));
  await guest.spaces.join(await invite());
  await guest.close();
  const address = (await next.ask('admin.invite.create', {})).url;
  for await (const { error } of ana.lines('peer.move', { address })) assert.ifError(error);
  await doc(await (await closing(t, Rhizome.open(folder))).spaces.open('Trip'), 'notes/plan').set({ by: 'guest' });
  await eventually(onPod, { by: 'guest' });
});

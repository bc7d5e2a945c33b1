// A replica that belongs to one account does not enter another.

import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, skip } from './native.js';
import { APP, dataOf, eventually } from './spaces-support.js';
import { REFUSAL, contents, twoUsers, untilSettled } from './two-users.js';

/** Resolves with the replica's contents after `use`, and closes it. */
async function visit(opening, use) {
  const pod = await opening;
  try {
    await use?.(pod);
    return await contents(pod);
  } finally {
    await pod.close();
  }
}

const write = (pod, id) => pod.connect(APP).doc(`notes/${id}`).set({});

function readsTrip(pod) {
  const read = async () => dataOf((await pod.spaces.open('Trip')).connect(APP));
  return eventually(read, { body: 'Rome' });
}

/** Ends at the new device's result: after a refusal, the other side waits for its timeout. */
function linkTo(native, folder, options) {
  return new Promise((resolve, reject) => {
    const enter = (offer) => Rhizome.join(folder, { ...offer, ...options }).then(resolve, reject);
    native.link(enter).catch(reject);
  });
}

test('accounts on a shared computer', { skip }, async (t) => {
  const [{ ana, ben, trip, link }, shared] = [await twoUsers(t), emptyFolder(t)];

  await t.test('a second sign-in is refused, and changes nothing', async () => {
    await visit(Rhizome.signIn(shared, ana.login), async (pod) => {
      await readsTrip(pod);
      await pod._setOnline(false);
      await write(pod, 'unsent');
    });
    for (const merge of [undefined, 'false']) {
      await assert.rejects(visit(Rhizome.signIn(shared, { ...ben.login, merge })), REFUSAL);
    }
    assert.deepEqual(await contents(ben.pod), ['ben']);
    assert.equal((await ben.pod.account.devices()).length, 2);
  });

  await t.test('the first user signs in again, and has everything', async () => {
    const found = await visit(Rhizome.signIn(shared, ana.login), readsTrip);
    assert.deepEqual(found, ['ana', 'unsent', 'Trip']);
    await write(trip, 'later');
    await untilSettled(trip);
    await assert.rejects(visit(Rhizome.signIn(shared, ben.login)), REFUSAL);
  });

  await t.test('a guest who signs up abandons an unfinished sign-in', async () => {
    const [folder, bens] = [emptyFolder(t), emptyFolder(t)];
    await visit(Rhizome.open(folder), async (pod) => {
      await write(pod, 'cleo');
      await pod.account.signUp(link);
    });
    // What a sign-in leaves if the host is lost before the documents arrive.
    await visit(Rhizome.signIn(bens, ben.login));
    cpSync(bens, join(folder, 'next'), { recursive: true, filter: (at) => !/\/lock/.test(at) });
    writeFileSync(join(folder, 'joins'), 'linked');
    assert.deepEqual(await visit(Rhizome.open(folder)), ['cleo']);
    await assert.rejects(visit(Rhizome.signIn(folder, ben.login)), REFUSAL);

    const merging = Rhizome.signIn(folder, { ...ben.login, merge: true });
    assert.deepEqual(await visit(merging, untilSettled), ['ben', 'cleo']);
  });

  await t.test("a guest's documents and spaces are carried over", async () => {
    const folder = emptyFolder(t);
    await visit(Rhizome.open(folder), async (pod) => {
      await write(pod, 'guest');
      await pod.spaces.join(await trip.invite(), { memberName: 'Ben' });
    });
    const found = await visit(Rhizome.signIn(folder, ben.login), readsTrip);
    assert.deepEqual(found, ['ben', 'cleo', 'guest', 'Trip']);
  });
});

test('a linked replica refuses another identity, even after its removal', { skip }, async (t) => {
  const [own, other, merged] = await Promise.all([1, 2, 3].map(() => NativePod.start(t)));
  const folder = emptyFolder(t);
  await visit(linkTo(own, folder, { as: 'script' }), async (pod) => {
    await write(pod, 'mine');
    await untilSettled(pod);
    await own.ask('device.lost', { device: 'script', confirm: 'script' });
    await eventually(async () => (await pod.status()).removed, true);
  });
  await assert.rejects(visit(linkTo(other, folder)), REFUSAL);
  assert.deepEqual(await visit(Rhizome.open(folder)), ['mine']);
  const onPod = (pod) => pod.ask('data.get', { app: APP, path: 'notes/mine' });
  await assert.rejects(onPod(other));
  await visit(linkTo(merged, folder, { merge: true }), untilSettled);
  assert.deepEqual((await onPod(merged)).document.fields, {});
});

// Invites by handle between accounts and a pod, on two real hosts.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newAccount, signupHost } from './account-support.js';
import { NativePod, skip } from './native.js';
import { APP, dataOf, eventually } from './spaces-support.js';

test('accounts on different hosts and a pod invite each other by handle', { skip }, async (t) => {
  const [one, two, native] = await Promise.all([signupHost(t), signupHost(t), NativePod.start(t)]);
  const { pod: ana } = await newAccount(t, (await one.newLink({ handles: true })).url);
  const { pod: ben } = await newAccount(t, (await two.newLink({ handles: true })).url);
  assert.equal(await ben.account.handle(), undefined);
  const [{ handle: from }, { handle: to }] = [await ana.account.claimHandle('Ana'), await ben.account.claimHandle('ben')];
  assert.match(from, /^ana@127/);
  const trip = await ana.spaces.create('Trip');
  await trip.connect(APP).doc('notes/plan').set({ body: 'Rome' });

  await assert.rejects(ana.account.invite(to.replace('ben', 'nobody'), 'Trip'), { code: 'not-found' });
  await assert.rejects(ana.account.invite('ben', 'Trip'), { code: 'invalid-argument' });
  assert.deepEqual((await trip.info()).invites, []);
  await ana.account.invite(to, 'Trip', { role: 'reader' });
  const [{ id, received, ...invite }] = await ben.account.inbox();
  assert.deepEqual([invite, received instanceof Date], [{ from, name: 'Trip', verified: false }, true]);
  const joined = await ben.account.accept(id, { memberName: 'Ben' });
  await eventually(() => dataOf(joined.connect(APP)), { body: 'Rome' });
  assert.equal((await joined.info()).role, 'reader');
  assert.deepEqual(await ben.account.inbox(), []);

  await ben.account.claimHandle('ben', { newKey: true });
  await assert.rejects(ana.account.invite(to, 'Trip'), { id: 'RZ-0503', hint: /trustNewKey/ });
  await ana.account.invite(to, 'Trip', { trustNewKey: true });
  const [second] = await ben.account.inbox();
  assert.equal(second.verified, true);
  await ben.account.dismiss(second.id);
  assert.deepEqual(await ben.account.inbox(), []);
  await ben.account.releaseHandle();
  await assert.rejects(ana.account.invite(to, 'Trip'), { code: 'not-found' });

  await native.addHost(two.host);
  const { handle } = await native.ask('space.handle', { name: 'cleo' });
  await ana.account.invite(handle, trip.id);
  await native.ask('space.accept', { id: (await native.ask('space.inbox', {})).items[0].id });
  await native.ask('space.create', { name: 'Band' });
  await native.ask('space.send', { to: from, invite: { space: 'Band' } });
  const band = await ana.account.accept((await ana.account.inbox())[0].id);
  assert.equal((await band.info()).members.find(({ me }) => me).name, from);

  await two.host.stop();
  await assert.rejects(ana.account.invite(handle, 'Trip'), { code: 'unavailable' });
});

test('an account has no handle unless its sign-up link allows it', { skip }, async (t) => {
  const { pod } = await newAccount(t, (await (await signupHost(t)).newLink()).url);
  await assert.rejects(pod.account.claimHandle('admin'), /offers no handles/);
  await assert.rejects(pod.account.inbox(), { code: 'failed-precondition', hint: 'account.claimHandle(name)' });
});

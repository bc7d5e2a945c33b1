// A rekey that was made offline cuts off a device that has enrolled in the space since.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { spaceSettled } from '../../../sdk/js/test/support/barrier.js';
import { eventually, until } from '../../../sdk/js/test/support/wait.js';
import { addTenant, linkDevice, startHost } from '../../hosting/admin/test/support.js';
import { file, run } from './story/commands.js';

// Hashes decide whether a device's own record outranks the rekey, so one space is not enough.
const SPACES = ['A', 'B', 'C', 'D', 'E', 'F'];

const each = (action) => Promise.all(SPACES.map(action));
const deviceCount = async (pod, space) => (await pod.ask('space.show', { space })).members[0].devices;
const unconfirmed = async (pod) =>
  (await pod.ask('status')).holdings.filter(({ kind }) => kind === 'space').map((it) => it.unconfirmed);
const confirmed = (pod) => eventually(() => unconfirmed(pod), SPACES.map(() => 0));

test('a device enrolls again if it was cut off while it had an unsent invite', async (t) => {
  const host = await startHost(t);
  const laptop = await addTenant(t, host, 'Ana');
  const words = await file('words', (await run(laptop, 'recovery kit')).words);
  const lost = await linkDevice(t, laptop, 'phone');
  await run(laptop, 'device rename second lost');
  const desktop = await linkDevice(t, laptop, 'desktop');
  await Promise.all([lost.stop(), desktop.stop()]);
  await each((space) => run(laptop, 'space create', space));
  await confirmed(laptop);
  await until('the host has the keyring', async () =>
    (await laptop.ask('status')).devices.find(({ trusted }) => !trusted).holds_all);

  await host.stop();
  await run(laptop, 'device lost lost --confirm lost --words-file', words);
  await until('the laptop has rekeyed', async () => (await unconfirmed(laptop)).every((it) => it > 0));
  await laptop.stop();

  await Promise.all([host.start(), desktop.start()]);
  await each((space) => eventually(() => deviceCount(desktop, space), 2));
  await confirmed(desktop);
  await host.stop();
  await each((space) => desktop.ask('space.invite', { space, role: 'writer' }));
  await desktop.stop();

  await Promise.all([host.start(), laptop.start()]);
  await confirmed(laptop);
  await each(async (space) => assert.equal(await deviceCount(laptop, space), 1));

  await desktop.start();
  await each((space) => eventually(() => deviceCount(laptop, space), 2));
  await confirmed(desktop);
  await each(async (space) => {
    await spaceSettled(space, laptop, desktop);
    await desktop.ask('data.set', { path: 'notes/plan', space, fields: { space }, wait: 'committed' });
    await spaceSettled(space, laptop, desktop);
    assert.deepEqual((await run(laptop, 'data get notes/plan --space', space)).document.fields, { space });
  });
});

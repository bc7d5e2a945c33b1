// History has a retention, on real pods whose clock the test advances.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { settled, spaceSettled } from '../../../sdk/js/test/support/barrier.js';
import { eventually, until } from '../../../sdk/js/test/support/wait.js';
import { addTenant, linkDevice, startHost } from '../../hosting/admin/test/support.js';
import { PROGRAM } from '../../console/test/pod.js';
import { Clock } from './clock.js';
import { HOST, Recording } from './compat/recording.js';
import { storeNoise, stored } from './stored.js';

const MB = 1_000_000;

const clock = await Clock.start();

const retention = (pod, space) => pod.ask('snapshot.retention', { space });

function status({ dir }) {
  const { stdout, stderr } = spawnSync(PROGRAM, ['status', '--no-start', '--dir', dir]);
  return `${stdout}${stderr}`;
}

test('expired history and deleted attachments leave pods and host, and not early', async (t) => {
  const host = await startHost(t);
  const laptop = await addTenant(t, host, 'Ana');
  const desktop = await linkDevice(t, laptop, 'desktop');
  await laptop.run('space', 'create', 'Trip');
  const places = [undefined, 'Trip'];
  for (const space of places) assert.equal((await retention(laptop, space)).days, 365);
  assert.doesNotMatch(status(desktop), /retention/);
  await assert.rejects(laptop.run('snapshot', 'retention', '30d'), ({ stdout }) => /--yes/.test(stdout));
  await assert.rejects(laptop.ask('snapshot.retention', { days: 29 }), /30 to 36500 days/);
  await laptop.run('snapshot', 'retention', '30d', '--yes');
  await eventually(async () => (await retention(desktop)).days, 30);

  const write = (method, path, space, fields) => laptop.ask(method, { path, space, fields, wait: 'committed' });
  const attach = async (path, space, bytes, toFields = (file) => ({ file })) => {
    const attachment = await storeNoise(laptop, bytes, space);
    await write('data.set', path, space, toFields(attachment.file));
    return attachment;
  };
  const read = async (pod, path, space) =>
    Buffer.from((await pod.ask('file.read', { path, space, pointer: '/file' })).data, 'base64');
  const [quoted, later] = [new Map(), new Map()];
  for (const space of places) {
    await attach('photos/old', space, 2 * MB);
    await write('data.delete', 'photos/old', space);
    quoted.set(space, await attach('photos/quoted', space, 50_000, (file) => ({ json: JSON.stringify(file) })));
    later.set(space, await attach('photos/later', space, 50_000));
  }
  const pods = [laptop, desktop, host];
  const sizes = () => pods.map((pod) => Math.floor(stored(pod).packs / MB));
  await eventually(sizes, [4, 4, 4]);
  // Daily changes make the pods release old checkpoints, those of the milestones included.
  const live = async (days) => {
    for (let day = 0; day < days; day++) {
      for (const space of places) await write('data.set', 'diary/today', space, { day: clock.days });
      await clock.pass(1);
    }
  };
  await live(12);
  await clock.jump(3_650);
  await clock.jump(-3_650);
  await live(18);
  for (const space of places) await write('data.delete', 'photos/later', space);
  assert.deepEqual(sizes(), [4, 4, 4], 'after 30 days');

  await live(21);
  await until('the space returns everywhere', async () => {
    assert.ok(clock.days < 60, `on day ${clock.days}: ${sizes()} MB, ${JSON.stringify(await retention(laptop))}`);
    await settled(laptop, desktop);
    return sizes().every((size) => size === 0) || live(1);
  });
  for (const space of places) {
    const { entries } = await laptop.ask('data.history', { path: 'diary/today', space, limit: 100 });
    assert.ok(entries.length >= 30 && entries.length < 45, `${entries.length} versions`);
    await laptop.run('data', 'undelete', 'photos', '--since', '2000-01-01', ...(space ? ['--space', space] : []))
      .catch(({ code }) => assert.equal(code, 9, 'the old photo is gone'));
    assert.deepEqual(await read(laptop, 'photos/later', space), later.get(space).bytes);
    await write('data.set', 'photos/quoted', space, { file: quoted.get(space).file });
    assert.deepEqual(await read(laptop, 'photos/quoted', space), quoted.get(space).bytes);
  }
  const fresh = await linkDevice(t, laptop, 'laptop');
  await eventually(() => read(fresh, 'photos/later').catch(String), later.get(undefined).bytes);
});

test('an owner who never meets a member prunes their space after losing its index', async (t) => {
  const host = await startHost(t);
  const [ana, ben] = [await addTenant(t, host, 'Ana'), await addTenant(t, host, 'Ben')];
  await ana.run('space', 'create', 'Trip');
  await ben.run('space', 'join', '--as', 'Ben', (await ana.run('space', 'invite', '--role', 'writer', 'Trip')).link);
  await ben.ask('data.set', { path: 'diary/today', space: 'Trip', fields: { day: 1 }, wait: 'committed' });
  await spaceSettled('Trip', ana, ben);
  await ben.stop();
  await ana.stop();
  await rm(join(ana.dir, 'spaces/index'), { recursive: true });
  await ana.start();
  await ana.run('snapshot', 'create', '--space', 'Trip');
  await eventually(async () => (await ana.ask('snapshot.prune', { space: 'Trip' })).needed, null);
});

test('an identity of an earlier release keeps everything until its owner answers', async (t) => {
  clock.days = 0;
  const recording = await Recording.open(t, '250cd8e3', 'files');
  await recording.start(HOST);
  const [home, office] = [await recording.start('home'), await recording.start('office')];
  await settled(home, office);
  recording.write('home/port', home.listen.split(':')[1]);
  const linked = await linkDevice(t, home, 'laptop');
  for (const [pod, space] of [[home], [home, 'Family'], [linked]]) {
    const { days, undecided } = await retention(pod, space);
    assert.deepEqual({ days, undecided }, { days: null, undecided: true });
  }
  assert.match(status(home), /rhizome snapshot retention 1y/);

  await home.run('snapshot', 'retention', 'forever');
  await eventually(async () => (await retention(office)).undecided, false);
  assert.doesNotMatch(status(office), /retention/);
  await home.run('snapshot', 'retention', '2y', '--space', 'Family', '--yes');
  assert.deepEqual([(await retention(home)).days, (await retention(home, 'Family')).days], [null, 730]);
});

test('a restored identity of an earlier release is asked too', async (t) => {
  const recording = await Recording.open(t, '250cd8e3', 'files');
  const host = await recording.start(HOST);
  const restored = await recording.restore('recovery', '--peer', host.listen);
  assert.equal((await retention(restored)).undecided, true);
});

// A release's one-way, renamed and deleted folders keep their state, and its dated backups open.

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { releasesSince } from '../../../sdk/js/test/compat/releases.js';
import { settled } from '../../../sdk/js/test/support/barrier.js';
import { eventually } from '../../../sdk/js/test/support/wait.js';
import { readFolder } from './compat/contents.js';
import { readDevice, readDisks } from './compat/lifecycle.js';
import { HOST, Recording, sha256 } from './compat/recording.js';

for (const release of releasesSince('aaf5e505')) {
  test(`folders of ${release} keep their modes, names and deletions, and its backups their dates`, async (t) => {
    const recording = await Recording.open(t, release, 'lifecycle');
    const { expected } = recording;
    const pods = [];
    for (const name of ['home', 'office']) {
      const pod = await recording.start(name);
      await pod.run('folder', 'wait');
      await eventually(() => readDevice(pod), expected[name]);
      if (name === 'home') await assertPin(recording, pod);
      await pod.stop();
      pods.push(pod);
    }
    assert.deepEqual(readDisks(recording), expected.disks);

    const host = await recording.start(HOST);
    for (const pod of pods) await pod.start();
    await assertModes(recording, ...pods);
    const [home] = pods;
    await home.run('folder', 'undelete', 'Deleted');
    assert.deepEqual(await readFolder(home, 'Deleted'), expected.earlier.Deleted);
    await assert.rejects(home.run('folder', 'undelete', 'Erased'), { code: 6 });
    // The next run adds to the recorded packs.
    await home.run('pin', 'verify', 'disk');

    const tenants = await readTenants(host);
    for (const pod of [...pods, host]) await pod.stop();
    await assertHostBackups(recording, tenants);
  });
}

async function assertPin(recording, pod) {
  const { dates, earlier, home } = recording.expected;
  for (const [root, folders] of [[dates.earlier, earlier], [dates.later, home.files]]) {
    await pod.run('pin', 'extract', recording.path('pin'), '--root', root, '--to', recording.path(root), ...recording.words);
    const files = Object.entries(folders).flatMap(([name, tree]) => Object.entries(tree).map(([path, hash]) => [`${name}/${path}`, hash]));
    assert.deepEqual(recording.tree(root), Object.fromEntries(files));
  }
}

/** Each one-way directory still passes changes in its own direction only. */
async function assertModes(recording, home, office) {
  const { disks } = recording.expected;
  const write = (pod, path) => recording.write(`${pod.name}-disk/${path}`, 'later');
  rmSync(recording.path('home-disk/Card/b'));
  const [sent, received] = [['Sent/up', 'Card/up', 'Drafts/up'], ['Music/down']];
  for (const path of sent) write(home, path);
  for (const path of [...received, 'Sent/down', 'Card/down']) write(office, path);
  for (const pod of [home, office]) await pod.run('folder', 'wait');
  await settled(home, office);
  for (const pod of [home, office]) await pod.run('folder', 'wait');

  const added = (...paths) => Object.fromEntries(paths.map((path) => [path, sha256('later')]));
  const { 'Card/b': _, ...kept } = disks.home;
  await eventually(() => readDisks(recording), {
    home: { ...kept, ...added(...sent, ...received) },
    office: { ...disks.office, ...added(...sent, ...received, 'Sent/down', 'Card/down') },
  });
}

const readTenants = async (host) => (await host.run('admin', 'tenant', 'list')).tenants.map(({ id }) => id).sort();

/** The second backup shares files with the first, and a third one continues them. */
async function assertHostBackups(recording, tenants) {
  await recording.restoreHost();
  const [host, folder] = [await recording.start(HOST), recording.path('host-backup')];
  assert.deepEqual(await readTenants(host), tenants);
  await host.run('admin', 'backup', 'create', '--to', folder);
  const { backups } = await host.run('admin', 'backup', 'list', folder);
  assert.equal(backups.length, 3);
  for (const { path } of backups) await host.run('admin', 'backup', 'verify', path);
}

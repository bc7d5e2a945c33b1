// A release's synced folders open whole, with their old, evicted and expired versions.

import assert from 'node:assert/strict';
import { chmodSync, readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { releasesSince } from '../../../sdk/js/test/compat/releases.js';
import { eventually, untilOk } from '../../../sdk/js/test/support/wait.js';
import { FAMILY, connect } from './compat/calendars.js';
import { readCache, readContents, readVersions } from './compat/evicted.js';
import { HOST, Recording, assertContains } from './compat/recording.js';

const FOLDERS = { Papers: [], Vault: ['--notes'], Album: FAMILY };
const CARD = 'BEGIN:VCARD\r\nVERSION:3.0\r\nUID:c1\r\nFN:Zoë Test\r\nN:Test;Zoë;;;\r\nX-KEPT:yes\r\nEND:VCARD\r\n';

for (const release of releasesSince('250cd8e3')) {
  const check = (name, title, body) => test(`${release}: ${title}`, async (t) => body(await Recording.open(t, release, name)));

  check('files', 'folders open alone, with their history, a card and write rules', async (recording) => {
    const [{ tree, first, login, rules }, home] = [recording.expected, await recording.start('home')];
    await eventually(async () => (await home.run('space', 'rules', 'Family', '--app', 'org.example.board')).rules, rules);
    await home.run('folder', 'wait');
    assert.deepEqual(recording.tree('home-disk'), tree);
    await home.run('folder', 'restore', 'Papers/plan.txt', '--version', first, '--yes');
    await home.run('folder', 'restore', 'Papers/gone.txt', '--yes');
    await home.run('folder', 'wait');
    const read = (name) => readFileSync(recording.path('home-disk/Papers', name), 'utf8');
    assert.deepEqual(['plan.txt', 'gone.txt'].map(read), ['first\n', 'deleted\n']);
    assert.equal(await (await connect(home, login))('GET', login.path), CARD);
  });

  check('files', 'a file that was saved while its pod was off syncs without conflict copies', async (recording) => {
    const wanted = recording.tree('office-disk');
    assert.notDeepEqual(recording.tree('home-disk'), wanted);
    await recording.start(HOST);
    const pods = [await recording.start('home'), await recording.start('office')];
    await eventually(() => recording.tree('home-disk'), wanted);
    for (const pod of pods) {
      await pod.run('folder', 'wait');
      assert.deepEqual(recording.tree(`${pod.name}-disk`), wanted);
    }
  });

  check('files', 'folders return from the host', async (recording) => {
    await assertJoins(recording, await recording.restore('recovery', '--peer', (await recording.start(HOST)).listen));
  });

  check('files', 'folders return from the dated pin', async (recording) => {
    // An empty host refuses at once, so the restore does not wait for timeouts.
    rmSync(recording.path(HOST), { recursive: true });
    await recording.start(HOST);
    recording.expectLostVoter();
    const pod = await recording.restore('pin', recording.path('dated'), '--offline');
    await untilOk('the space continues', () => pod.run('space', 'reform', 'Family', '--anyway', '--yes'));
    await assertJoins(recording, pod);
  });

  check('evicted', 'evicted files are fetched, and neither they nor expired ones count as lost', async (recording) => {
    // 250cd8e3 did not record modes. Unpacking counts as a change, so private directories would get new versions.
    if (release === '250cd8e3') for (const name of ['work', 'archive']) chmodSync(recording.path('Papers', name), 0o755);
    const [{ expected }, home] = [recording, await recording.start('home')];
    await home.run('folder', 'wait');
    assert.deepEqual(recording.tree('Papers'), expected.disk);
    assertContains(await readCache(home), expected.cache);
    await assertVersions(home, expected);
    await home.run('log', 'verify');
    await home.run('doctor', '--rebuild');
    await home.stop();
    await recording.start(HOST);
    await home.start();
    await eventually(() => readContents(home), expected.contents);
    await assertVersions(home, expected);
    await home.run('folder', 'only', 'Papers', '--all');
    await eventually(() => recording.tree('Papers'), expected.tree);
  });

  check('evicted', 'evicted files return from the host backup, and expired ones do not', async (recording) => {
    await recording.restoreHost();
    const pod = await recording.restore('recovery', '--peer', (await recording.start(HOST)).listen);
    await eventually(() => readContents(pod), recording.expected.contents);
    await assertVersions(pod, recording.expected);
  });
}

async function assertJoins(recording, pod) {
  await eventually(async () => (await pod.ask('folder.list', {})).folders.map(({ name }) => name).sort(), Object.keys(FOLDERS).sort());
  for (const [name, flags] of Object.entries(FOLDERS)) await pod.run('folder', 'add', recording.path('new-disk', name), ...flags);
  await eventually(() => recording.tree('new-disk'), recording.expected.tree);
}

async function assertVersions(pod, { versions, expired }) {
  assertContains(await readVersions(pod), versions);
  await assert.rejects(pod.ask('files.read', { folder: 'Papers', version: expired }), { code: 'not-found' });
  await eventually(async () => {
    const { damaged = false, attachments_missing: missing = 0 } = (await pod.ask('status', {})).storage;
    return { damaged, missing };
  }, { damaged: false, missing: 0 });
}

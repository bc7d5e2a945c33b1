// Backing up a running host, losing it, and continuing from the backup.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { appendFile, cp, mkdir, readFile, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Pod, folderWith, until } from '../../../console/test/pod.js';
import { CONFIRMED, addTenant, linkDevice, startHost } from './support.js';

const check = async (host, name) => (await host.run('admin', 'health')).checks.find((one) => one.name === name);
const order = async (pod) => (await pod.run('status')).order;

async function replaceFromBackup(host, backups) {
  await host.stop('SIGKILL');
  await rm(host.dir, { recursive: true });
  await host.run('admin', 'backup', 'restore', backups);
  await host.start();
}

test('the recovery words restore a tenant from a backup that was made under load', async (t) => {
  const [host, backups] = [await startHost(t), await folderWith('backups')];
  const laptop = await addTenant(t, host, 'Ana');
  const { words } = await laptop.run('recovery', 'kit');
  let [written, writing] = [0, true];
  const load = (async () => {
    for (; writing; written++) await laptop.run('data', 'set', `notes/${written}`, `n=${written}`, ...CONFIRMED);
  })();
  await until('writes are flowing', () => written >= 5);
  assert.equal((await check(host, 'backup')).level, 'warning');
  let before;
  for (let round = 0; round < 3; round++) {
    before = written;
    assert.equal((await host.run('admin', 'backup', 'create', '--to', backups, '--keep', '2')).identities, 1);
  }
  writing = false;
  await load;
  assert.equal((await check(host, 'backup')).level, 'ok');
  await laptop.stop();
  await replaceFromBackup(host, backups);

  const [fresh, kit] = [await Pod.empty(t), join(await folderWith('kit', { words }), 'words')];
  await fresh.run('recovery', 'restore', '--peer', host.listen, '--words-file', kit, '--retire', 'first', '--yes');
  for (let n = 0; n < before; n++) assert.match(await fresh.output(['data', 'get', `notes/${n}`]), RegExp(`"n":${n}`));
  await fresh.run('data', 'set', 'notes/after', 'n=0', ...CONFIRMED);
});

/** Each way to copy a host resolves with the function that goes back to the copy. */
const COPIES = {
  async backup(host, backups) {
    await host.run('admin', 'backup', 'create', '--to', backups);
    return () => replaceFromBackup(host, backups);
  },
  async snapshot(host, snapshot) {
    await assert.rejects(host.run('admin', 'storage', 'restored', '--yes'), { stdout: /a host is running/ });
    await host.stop('SIGKILL');
    await cp(host.dir, snapshot, { recursive: true, filter: (path) => !path.endsWith('.sock') });
    await host.start();
    return async () => {
      await host.stop('SIGKILL');
      await rm(host.dir, { recursive: true });
      await cp(snapshot, host.dir, { recursive: true });
      assert.deepEqual(await host.run('admin', 'storage', 'restored', '--yes'), { tenants: 1 });
      await host.start();
    };
  },
};

const CASES = [['backup', 'phone', 1], ['backup', 'desktop', 3], ['snapshot', 'phone', 1]];
if (process.env.RHIZOME_LONG) CASES.push(['snapshot', 'desktop', 3]);

for (const [copy, kind, voters] of CASES) {
  test(`a host from a ${copy} does not fork the order of ${voters} voter(s) for a stale device`, async (t) => {
    const [host, backups] = [await startHost(t), await folderWith('backups')];
    const current = await addTenant(t, host, 'Ana');
    const stale = await linkDevice(t, current, kind);
    await until('the voters are planned', async () => (await order(stale)).voters.length === voters);
    await stale.run('data', 'set', 'notes/before', 'n=1', ...CONFIRMED);
    await stale.stop();
    const goBack = await COPIES[copy](host, backups);
    await current.run('data', 'set', 'notes/not-in-backup', 'n=2', ...CONFIRMED);
    await current.stop();
    await goBack();

    await stale.start();
    await stale.run('data', 'set', 'notes/copied', 'n=3', ...CONFIRMED.with(1, 'copied'));
    await assert.rejects(stale.run('data', 'set', 'notes/stale', 'n=4', ...CONFIRMED.with(3, '8s')), { code: 7 });
    assert.equal((await check(host, 'confirmation')).level, 'warning');

    await current.start();
    for (const pod of [current, stale]) await pod.run('data', 'set', 'notes/after', 'n=5', ...CONFIRMED);
    for (const pod of [current, stale]) {
      await until('all notes arrive', async () => (await pod.run('data', 'ls', 'notes')).documents.length === 5);
      assert.deepEqual((await pod.run('alarm', 'list')).alarms, []);
    }
    await until('the host stops waiting', async () => (await check(host, 'confirmation')).level === 'ok');
    const { id } = (await host.run('admin', 'tenant', 'list')).tenants[0];
    const note = join(host.dir, 'identities', id, 'rolled-back');
    await until('its Raft log has caught up', () => voters === 1 || !existsSync(note));
    await current.stop();
    await stale.run('data', 'set', 'notes/with-the-host-alone', 'n=6', ...CONFIRMED);
  });
}

test('health warns until the Raft log of a restored host has caught up', async (t) => {
  const [host, backups] = [await startHost(t), await folderWith('backups')];
  const current = await addTenant(t, host, 'Ana');
  const stale = await linkDevice(t, current, 'desktop');
  await until('the voters are planned', async () => (await order(stale)).voters.length === 3);
  await stale.run('data', 'set', 'notes/a', 'n=1', ...CONFIRMED);
  await stale.stop();
  await host.run('admin', 'backup', 'create', '--to', backups);
  await current.run('data', 'set', 'notes/b', 'n=2', ...CONFIRMED);
  await replaceFromBackup(host, backups);
  await current.run('data', 'set', 'notes/c', 'n=3', ...CONFIRMED.with(1, 'copied'));
  await current.stop();

  await stale.start();
  await stale.run('data', 'set', 'notes/d', 'n=4', ...CONFIRMED.with(1, 'copied'));
  assert.equal((await check(host, 'confirmation')).level, 'warning');
  await current.start();
  await stale.run('data', 'set', 'notes/e', 'n=5', ...CONFIRMED);
  await until('the host stops waiting', async () => (await check(host, 'confirmation')).level === 'ok');
});

test('removing a lost voter ends the wait after a restore', async (t) => {
  const [host, backups] = [await startHost(t), await folderWith('backups')];
  const first = await addTenant(t, host, 'Ana');
  const lost = await linkDevice(t, first, 'desktop');
  await until('the voters are planned', async () => (await order(lost)).voters.length === 3);
  await first.run('data', 'set', 'notes/a', 'n=1', ...CONFIRMED);
  await first.stop();
  await lost.run('data', 'set', 'notes/b', 'n=2', ...CONFIRMED);
  await lost.stop();
  await host.run('admin', 'backup', 'create', '--to', backups);
  await replaceFromBackup(host, backups);
  await first.start();
  await until('the devices sync', () => first.run('data', 'get', 'notes/b').catch(() => false));
  await first.run('device', 'lost', 'second', '--confirm', 'second');
  await first.run('data', 'set', 'notes/c', 'n=3', ...CONFIRMED);
});

test('a backup is complete and private, and a restore neither overwrites nor accepts damage', async (t) => {
  const host = await startHost(t, { advertise: ['wss://pods.test'] });
  const [backups, link] = [await folderWith('backups'), await host.run('admin', 'signup', 'create')];
  await mkdir(join(host.dir, 'feature'));
  await writeFile(join(host.dir, 'feature/state'), 'kept');
  const invitations = await host.run('admin', 'invite', 'list');
  await assert.rejects(host.run('admin', 'backup', 'create', '--to', join(host.dir, 'inside')), { code: 2 });
  await assert.rejects(host.run('admin', 'backup', 'verify', backups), { code: 5 });
  const { path } = await host.run('admin', 'backup', 'create', '--to', backups);
  assert.equal((await host.run('admin', 'backup', 'verify', backups)).path, path);
  for (const name of ['.', ...(await readdir(path, { recursive: true }))]) {
    assert.equal((await stat(join(path, name))).mode & 0o077, 0, name);
  }
  await assert.rejects(host.run('admin', 'backup', 'restore', path), { code: 6 });
  await replaceFromBackup(host, path);
  assert.equal(await readFile(join(host.dir, 'feature/state'), 'utf8'), 'kept');
  assert.deepEqual(await host.run('admin', 'invite', 'list'), invitations);
  assert.deepEqual((await host.run('admin', 'signup', 'list')).links, [link]);
  assert.equal((await host.run('admin', 'audit')).entries[0].action, 'admin.backup.restore');

  const target = Object.assign(new Pod(), { dir: await folderWith('target') });
  for (const damage of [(file) => appendFile(file, '!'), rm]) {
    await damage(join(path, 'data/feature/state'));
    for (const verb of ['verify', 'restore']) {
      await assert.rejects(target.run('admin', 'backup', verb, path), { code: 8, stdout: /feature\/state/ });
    }
    assert.deepEqual(await readdir(target.dir), ['run']);
  }
  await writeFile(join(host.dir, 'node-id'), '');
  await assert.rejects(host.run('admin', 'backup', 'create', '--to', backups), { stdout: /cannot read .*host-storage.json/ });
});

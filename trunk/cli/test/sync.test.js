// `rhizome sync --once`, with two pods that never run at the same time, and with a full host.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { addTenant, linkDevice, startHost } from '../../hosting/admin/test/support.js';
import { PROGRAM, TIMEOUT_MS, folderWith, until } from '../../console/test/pod.js';

function syncOnce({ dir, home }, timeoutMs = TIMEOUT_MS) {
  const env = { ...process.env, HOME: home, RHIZOME_LAN: 'false' };
  const args = ['sync', '--once', '--timeout', `${timeoutMs}ms`, '--json', '--dir', dir];
  return JSON.parse(spawnSync(PROGRAM, args, { env }).stdout);
}

test('pods that are never up together exchange files and documents', async (t) => {
  const host = await startHost(t);
  const first = await addTenant(t, host, 'Ana');
  const second = await linkDevice(t, first, 'laptop');
  const [here, there] = [await folderWith('Photos', { old: 'old' }), await folderWith('Photos')];
  const sync = (pod) => assert.equal(syncOnce(pod).error ?? null, null);
  await first.run('folder', 'add', here);
  await first.run('space', 'create', 'Trip');
  // A pod that was running keeps running.
  [first, second].forEach(sync);
  await second.run('folder', 'add', there);
  await second.stop();
  await first.run('data', 'set', 'plans/rome', 'days=3', '--space', 'Trip');
  await first.stop();

  const photo = randomBytes(3 << 20);
  writeFileSync(join(here, 'photo.jpg'), photo);
  writeFileSync(join(there, 'reply.txt'), 'reply');
  for (const pod of [first, second, first]) {
    sync(pod);
    await assert.rejects(pod.run('status'));
  }
  assert.ok(readFileSync(join(there, 'photo.jpg')).equals(photo));
  assert.equal(readFileSync(join(here, 'reply.txt'), 'utf8'), 'reply');

  // A killed host closes no connection, so the pod still counts it as connected.
  await second.start();
  sync(second);
  await host.stop('SIGKILL');
  assert.match(syncOnce(second, 3000).error?.id ?? 'synced', /^RZ-0(107|201)$/);
  await second.stop();
  assert.equal(syncOnce(second, 500).error.id, 'RZ-0201');
  await assert.rejects(second.run('status'));
  await second.start();
  assert.equal((await second.run('data', 'get', 'plans/rome', '--space', 'Trip')).document.fields.days, 3);
});

test('a file that exceeds the quota is not reported as synced', async (t) => {
  const host = await startHost(t);
  const pod = await addTenant(t, host, 'Ana');
  const setQuota = (bytes) => host.ask('admin.tenant.quota', { tenant: 'Ana', quota_bytes: bytes });
  await setQuota(4 << 20);
  await pod.run('folder', 'add', await folderWith('Videos', { video: randomBytes(6 << 20) }));
  await until('the host declines the file', async () => {
    return (await pod.run('status')).state.reason?.includes('out of storage space');
  });
  assert.equal(syncOnce(pod, 3000).error?.id ?? 'synced', 'RZ-0107');

  await setQuota(1 << 30);
  assert.equal(syncOnce(pod).error ?? null, null);
  assert.equal((await pod.run('status')).holdings[0].attachments_only_here, 0);
});

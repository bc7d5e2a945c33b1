// Setup runs with a PATH that holds only a scripted `systemctl`, so it reaches no real service.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { PROGRAM, Pod } from '../../../console/test/pod.js';
import { freeAddress, portOf, request, skip, startPebble } from './pebble.js';

async function newServer(t) {
  const root = fs.mkdtempSync(join(tmpdir(), 'rhizome-setup-'));
  const [dir, listen, browsers] = [join(root, 'data'), await freeAddress(), await freeAddress()];
  const run = async (...args) => {
    const [all, env] = [[...args, '--json', '--dir', dir], { PATH: root, HOME: root }];
    return JSON.parse((await promisify(execFile)(server.program, all, { env }).catch((it) => it)).stdout);
  };
  const flags = ['--domain', 'localhost', '--listen', listen, '--browsers', browsers, '--unit-dir', root];
  const setup = (...args) => run('serve', 'setup', ...flags, ...args);
  const server = { root, dir, browsers, program: PROGRAM, run, setup };
  t.after(async () => {
    await run('stop');
    fs.rmSync(root, { recursive: true, maxRetries: 5 });
  });
  return server;
}

test('setup checks first, survives a failed order, and ends with a usable invitation', { skip }, async (t) => {
  const [pebble, server] = [await startPebble(t), await newServer(t)];
  const acme = ['--http', pebble.http, '--acme-directory', pebble.directory, '--acme-root', pebble.root];
  const setup = (...args) => server.setup('--no-service', ...acme, ...args);

  const taken = createServer().listen(portOf(server.browsers), '127.0.0.1').unref();
  await once(taken, 'listening');
  assert.match((await setup('--yes')).error.causes[0], /in use.*--behind-proxy/);
  await once(taken.close(), 'close');
  const { checks } = (await setup('--dry-run')).data;
  assert.equal(checks.find((check) => check.name === 'firewall').status, 'unknown');
  assert.match((await setup('--yes', '--quota', '5')).error.message, /quota/);
  assert.equal((await setup()).ok, false, 'the terms need consent');
  assert.deepEqual(fs.readdirSync(server.root), []);

  await pebble.breakDns('localhost');
  assert.match((await setup('--yes')).error.message, /cannot obtain a certificate/);
  await pebble.repairDns('localhost');
  const { data, error } = await setup('--yes');
  assert.ifError(error);
  assert.equal(data.invitation.quota_bytes, 5 * 2 ** 30);
  assert.equal((await request(server.browsers, 'localhost', '/app', { ca: pebble.ca })).status, 308);

  const again = (await setup('--yes')).data;
  assert.deepEqual([again.invitation, again.settings, pebble.orders()], [data.invitation, data.settings, 2]);
  const kept = await server.setup('--no-service', '--dry-run', '--http', pebble.http);
  assert.deepEqual(kept.data.settings, data.settings, 'omitted flags keep their values');
  await (await Pod.withIdentity(t)).run('peer', 'add', data.invitation.url, '--yes');
  assert.deepEqual((await server.run('admin', 'invite', 'list')).data.invitations, []);
});

test("behind a proxy, the unit runs the host as the folder's owner", async (t) => {
  const server = await newServer(t);
  const { root, dir } = server;
  assert.match((await server.setup('--behind-proxy', '--yes')).error.causes[0], /--no-service/);

  const [uid, gid] = process.getuid() === 0 ? [65534, 65534] : [process.getuid(), process.getgid()];
  fs.chmodSync(root, 0o755);
  fs.mkdirSync(dir, { mode: 0o700 });
  fs.chownSync(dir, uid, gid);
  fs.copyFileSync(PROGRAM, (server.program = join(root, 'rhizome')));
  const script = `#!${process.execPath}
    const fs = require('fs');
    fs.appendFileSync(__dirname + '/calls', process.argv[2] + ' ');
    if (process.argv[2] === 'restart') {
      const unit = fs.readFileSync(__dirname + '/' + process.argv[3], 'utf8');
      const options = { uid: Number(/^User=(.*)/m.exec(unit)[1]), gid: ${gid}, shell: true, stdio: 'ignore' };
      require('child_process').spawn(/^ExecStart=(.*)/m.exec(unit)[1], options).unref();
    }`;
  fs.writeFileSync(join(root, 'systemctl'), script, { mode: 0o755 });

  const { data, error } = await server.setup('--behind-proxy', '--backup-keep', '1', '--yes');
  assert.ifError(error);
  assert.equal(fs.readFileSync(join(root, 'calls'), 'utf8'), 'show daemon-reload enable restart daemon-reload enable ');
  assert.ok(data.proxy_config.includes(`reverse_proxy ${server.browsers}`));
  for (const file of ['config.toml', 'records/domains']) assert.equal(fs.statSync(join(dir, file)).uid, uid);
  assert.deepEqual((await server.run('admin', 'invite', 'list')).data.invitations, [data.invitation]);
  assert.equal((await request(server.browsers, 'localhost', '/app')).status, 308);
  assert.deepEqual((await server.setup('--behind-proxy', '--dry-run')).data.settings, data.settings);

  const schedule = (...flags) => server.setup('--behind-proxy', '--dry-run', ...flags);
  assert.deepEqual((await schedule()).data.backups, data.backups, 'omitted flags keep their values');
  assert.equal((await schedule('--no-backup')).data.backups.enabled, false);
  assert.match((await schedule('--backup-to', join(dir, 'inside'))).error.message, /inside the host's folder/);
  const bucket = join(root, 'bucket.json');
  const refusal = async () => (await schedule('--backup-to', bucket)).error.message;
  assert.match(await refusal(), /the bucket's file is missing/);
  fs.writeFileSync(bucket, '');
  assert.match(await refusal(), /neither a folder nor a bucket's file/);
  fs.writeFileSync(bucket, JSON.stringify({ version: 1, bucket: 's3://b', endpoint: 'http://127.0.0.1:1', secret: '', heartbeat_ms: 100 }));
  fs.chownSync(bucket, uid, gid);
  assert.ok(Object.values((await schedule('--backup-to', bucket)).data.backups.units)[0].includes('bucket.json'));
  assert.match(fs.readFileSync(join(root, 'rhizome-backup.timer'), 'utf8'), /^OnCalendar=/m);
  const [, nightly] = /^ExecStart=(.*)/m.exec(fs.readFileSync(join(root, 'rhizome-backup.service'), 'utf8'));
  await promisify(execFile)('/bin/sh', ['-c', `${nightly} && ${nightly}`], { uid, gid, env: {} });
  assert.equal(fs.readdirSync(`${dir}-backups`).filter((name) => name.startsWith('rhizome-host-')).length, 1);

  await server.run('stop');
  assert.match((await server.run('admin', 'tenant', 'list')).error.message, /no host is running/);
});

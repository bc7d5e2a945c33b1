// A pod on a system that, like Android, has neither /etc/resolv.conf nor /etc/ssl.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { folderWith } from '../../console/test/pod.js';
import { SERVER, newInternet, skip as noNamespaces } from './network.js';

const skip = noNamespaces || (Boolean(spawnSync('dnsmasq', ['--version']).error) && 'dnsmasq is not installed');

test('dns_servers and SSL_CERT_DIR replace the files in /etc', { skip }, async (t) => {
  const internet = await newInternet(t);
  const host = await internet.host(`--listen ${SERVER}:7733 --advertise pods.test:7733 --browsers ${SERVER}:443 ${internet.tlsFlags}`);
  const flags = `--no-daemon --conf-file=/dev/null --no-resolv --no-hosts --bind-interfaces --listen-address=${SERVER} --local=/test/`;
  await once(internet.spawn(['dnsmasq', ...flags.split(' '), `--address=/pods.test/${SERVER}`]).stderr, 'data');
  // Only this test's mount namespace sees the empty folder.
  internet.sh(`mount --bind '${await folderWith('etc')}' /etc`);

  const roots = await folderWith('roots', { '01234567.0': readFileSync(internet.env.SSL_CERT_FILE) });
  const env = { SSL_CERT_FILE: undefined, SSL_CERT_DIR: roots, RHIZOME_DNS_SERVERS: SERVER };
  await assert.rejects(internet.pod({ env: { ...env, SSL_CERT_DIR: `${roots}/absent` } }), /SSL_CERT_DIR names no/);
  await assert.rejects(internet.pod({ env: { ...env, RHIZOME_DNS_SERVERS: 'dns.test' } }), /expected an IP address/);

  const pod = await internet.pod({ env });
  await pod.run('init', '--name', 'Ana');
  await pod.run('peer', 'add', host.invitation);
  const { probes } = await pod.run('netcheck');
  assert.deepEqual(probes.map(({ address, error }) => error ?? address), [`${SERVER}:7733`, 'wss://pods.test']);
});

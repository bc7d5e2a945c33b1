// Runs a script again in a network namespace that has only loopback.

import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { folderWith } from '../../../../console/test/pod.js';

/** Holds `hosts`, `ca.pem`, `cert.pem` and `key.pem`. Set only inside the namespace. */
export const FOLDER = process.env.RHIZOME_NAMESPACE;

const HOSTS = ['pods.test', 'other.test', 'new.test'].flatMap((domain) => [domain, `social.${domain}`, `*.sites.${domain}`]);
const NAMES = [...HOSTS, 'snac.test', 'fedify.test', '*.mock.test'];

const ENTER = `ip link set lo up
mount --bind "$0/hosts" /etc/hosts
mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf
mount --bind "$0/ca.pem" /etc/ssl/certs/ca-certificates.crt
exec "$@"`;

export function missing(...tools) {
  const name = tools.find((tool) => spawnSync('sh', ['-c', 'command -v "$0"', tool]).status !== 0);
  return name !== undefined && `${name} is not installed`;
}

/** Returns false inside the namespace. Outside, it returns only with a reason to skip. */
export async function isolate(...tools) {
  if (FOLDER) {
    assert.deepEqual(Object.keys(networkInterfaces()), ['lo']);
    return false;
  }
  const reason = missing('unshare', 'ip', 'openssl', ...tools);
  if (reason) return reason;
  if (spawnSync('unshare', ['-Urnm', 'ip', 'link', 'set', 'lo', 'up']).status !== 0) return 'network namespaces are not permitted';
  const folder = await folderWith('namespace', { hosts: '127.0.0.1 localhost\n', 'nsswitch.conf': 'hosts: files\n' });
  const ca = createCertificates(folder);
  const inherited = Object.entries(process.env).filter(([name]) => !/proxy|^SSL_|_CA_/i.test(name));
  const trust = { SSL_CERT_FILE: ca, NODE_EXTRA_CA_CERTS: ca, REQUESTS_CA_BUNDLE: ca };
  const env = { ...Object.fromEntries(inherited), ...trust, RHIZOME_NAMESPACE: folder };
  const args = ['-Urnm', 'sh', '-ec', ENTER, folder, process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const child = spawn('unshare', args, { env, stdio: 'inherit' });
  process.once('exit', () => child.kill());
  const [code] = await once(child, 'exit');
  return process.exit(code ?? 1);
}

function createCertificates(cwd) {
  const common = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
  const request = (flags) => execFileSync('openssl', `${common} ${flags}`.split(/\s+/), { cwd, stdio: 'pipe' });
  request('-subj /CN=ca -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign');
  request(`-subj /CN=servers -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca.key
    -addext basicConstraints=critical,CA:FALSE -addext subjectAltName=${NAMES.map((name) => `DNS:${name}`)}`);
  return join(cwd, 'ca.pem');
}

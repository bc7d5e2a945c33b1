// A real cloud peer that serves HTTPS with a throwaway certificate.

import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { builtOnce } from '../../../sdk/js/test/support/once.js';
import { Pod, ROOT, folderWith } from './pod.js';
import { freePort } from './ports.js';

export { freePort };

export const skip = Boolean(spawnSync('openssl', ['version']).error) && 'OpenSSL is not installed';

/** The paths of a new certificate for `pods.test` and `static.test`, and of its key. */
export async function newCertificate() {
  const folder = await folderWith('tls');
  const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pods.test
    -addext subjectAltName=DNS:pods.test,DNS:static.test`;
  execFileSync('openssl', [...request.split(/\s+/), '-keyout', key, '-out', cert], { stdio: 'pipe' });
  return { cert, key };
}

/** The folder of the phone app. All tests of a run share it, and must not change it. */
export async function buildApp() {
  const script = join(ROOT, 'trunk/console/phone/build.js');
  return builtOnce('phone-app', (folder) => execFileSync(process.execPath, [script, '--quick', folder]));
}

/** Starts a host that calls itself `pods.test` and serves the phone app from the folder `app`. */
export async function startHost(t, app) {
  const [{ cert, key }, port] = [await newCertificate(), await freePort()];
  const settings = { host: true, browsers: `127.0.0.1:${port}`, advertise: ['wss://pods.test'], app_dir: app };
  const host = await Pod.configured(t, settings, '--tls-cert', cert, '--tls-key', key);
  return Object.assign(host, { cert, key, port, invitation: (await host.run('admin', 'invite', 'create')).url });
}

// Folders whose contents are only on a host in a bucket, a link, and that host's backups in a bucket.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { untilOk } from '../../../../sdk/js/test/support/wait.js';
import { CREDENTIALS, Minio, sign } from '../../../hosting/fleet/test/servers.js';
import { FAMILY } from './calendars.js';
import { TEN_YEARS, readFolder, readLink } from './contents.js';
import { readContents } from './evicted.js';
import { HOST, Recording } from './recording.js';

const PORT = 24653;
export const WEB = { browsers: `127.0.0.1:${PORT}` };

export async function recordVolumes(t, out) {
  const [recording, minio] = [await Recording.create(t, { [HOST]: PORT, home: PORT + 1 }), await startMinio(t)];
  const [host, backups] = [await recording.start(HOST, WEB), recording.path('backups.json')];
  const home = await recording.startTenant(host);
  await home.run('space', 'create', 'Family');
  const folder = (...words) => home.run('folder', ...words, '--yes');
  async function save(files) {
    for (const [path, contents] of Object.entries(files)) recording.write(path, contents);
    await folder('wait');
    for (const flags of [[], FAMILY]) await home.run('data', 'settle', ...flags);
  }
  await folder('add', recording.path('Papers'));
  await folder('add', recording.path('Album'), ...FAMILY);
  await save({ 'Papers/plan': randomBytes(5_000), 'Papers/ü/large': Buffer.alloc(3_000_000, randomBytes(1_009)), 'Album/a': randomBytes(5_000) });
  await host.stop();
  await host.output(['admin', 'storage', 'migrate', 's3://rhizome/host', '--endpoint', minio.url, '--yes'], CREDENTIALS);
  await host.start();
  await host.output(['admin', 'backup', 'init', 's3://rhizome/backups', '--endpoint', minio.url, '--file', backups], CREDENTIALS);
  // Freeing a file packs the volume, which moves its block packs to a table. Later ones are only in
  // the log. The host frees at once only if over half of the quota is used.
  const quota = async (size) => host.run('admin', 'tenant', 'quota', (await host.run('admin', 'tenant', 'list')).tenants[0].id, size);
  await save({ 'Papers/freed': randomBytes(600_000) });
  await quota('1MiB');
  rmSync(recording.path('Papers/freed'));
  await save({});
  await untilOk('the file expires', () => folder('expire', 'Papers'));
  await untilOk('the volume is packed', () => keysOf(minio).filter((key) => /\/log\/0+1$/.test(key)).length === 1);
  await quota('1GiB');
  await host.run('admin', 'backup', 'create', '--to', backups);
  await save({ 'Papers/plan': randomBytes(5_000) });
  const { url } = (await home.run('link', 'create', recording.path('Papers/plan'), ...TEN_YEARS)).link;
  const views = { link: { url, served: await readLink({ url }) }, ...(await readStored(home)) };
  await folder('cache', '0');
  await folder('remove', 'Papers');
  await folder('remove', 'Album', ...FAMILY);
  for (const name of ['Papers', 'Album']) rmSync(recording.path(name), { recursive: true });
  await untilOk('the cache is empty', async () => (await folder('cache')).cached_bytes === 0);
  await host.run('admin', 'backup', 'create', '--to', backups);
  await recording.save(out, views, { hasHostBackup: false, whenStopped: () => download(recording, minio) });
}

export async function readStored(pod) {
  return { files: [await readFolder(pod, 'Papers'), await readFolder(pod, 'Album', 'Family')], versions: await readContents(pod) };
}

/** Serves the recorded objects, and points the recorded settings at that server. */
export async function serveBucket(t, recording) {
  const minio = await startMinio(t);
  for (const key of Object.keys(recording.tree('objects'))) await request(minio, 'PUT', key, readFileSync(recording.path('objects', key)));
  for (const file of [recording.path(HOST, 'host-storage.json'), recording.path('backups.json')]) {
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), endpoint: minio.url }));
  }
}

async function startMinio(t) {
  const minio = new Minio();
  await minio.start();
  t.after(() => minio.stop());
  return minio;
}

/** Saves one file per object, which does not depend on MinIO's own format. */
async function download(recording, minio) {
  for (const key of keysOf(minio)) recording.write(`objects/${key}`, await request(minio, 'GET', key));
}

const keysOf = (minio) => readdirSync(minio.bucket, { recursive: true }).filter((path) => path.endsWith('/xl.meta')).map(dirname);

async function request({ address, url, credentials: [id, secret] }, method, key, body) {
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const signed = { host: address, 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD', 'x-amz-date': date };
  const [names, scope, path] = [Object.keys(signed).join(';'), `${date.slice(0, 8)}/us-east-1/s3/aws4_request`, `/rhizome/${key}`];
  const lines = [method, path, '', ...Object.entries(signed).map((header) => header.join(':')), '', names, 'UNSIGNED-PAYLOAD'];
  const authorization = `AWS4-HMAC-SHA256 Credential=${id}/${scope}, SignedHeaders=${names}, Signature=${sign(secret, scope, date, lines)}`;
  const response = await fetch(url + path, { method, headers: { ...signed, authorization }, body });
  assert.ok(response.ok, `${method} ${key}: ${response.status}`);
  return response.bytes();
}

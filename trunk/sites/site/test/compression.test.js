// A real host sends a site's files and blocks compressed to the clients that accept it.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { folderWith } from '../../../console/test/pod.js';
import { MIB, get, site, startHost, tenant } from './support.js';

const GZIP = { 'accept-encoding': 'gzip, br' };

const prose = (bytes) => {
  const lines = Array.from({ length: bytes / 16 }, (_, at) => `line ${at} of many\n`);
  return Buffer.from(lines.join('')).subarray(0, bytes);
};

/** Four blocks, of which the second does not shrink. */
const MODULE = Buffer.concat([prose(MIB), randomBytes(MIB), prose(1.5 * MIB)]);
const [SCRIPT, EXACT, NOISE] = [prose(40_000), prose(MIB), randomBytes(40_000)];

const pick = ({ status, headers }, ...names) => [status, ...names.map((name) => headers[name])];

test('a site is served compressed', async (t) => {
  const host = await startHost(t);
  const ana = await tenant(t, host);
  const url = `http://app.localhost:${host.port}`;
  const files = { 'app.wasm': MODULE, 'app.js': SCRIPT, 'exact.json': EXACT, 'noise.txt': NOISE };
  const others = { 'index.html': 'small', '404.html': SCRIPT, 'film.mp4': SCRIPT };
  await site(ana, 'publish', await folderWith('app', { ...files, ...others }));
  const served = async () => (await site(ana, 'list')).sites[0].served_bytes;

  await t.test('files arrive whole, and only the bytes sent count as traffic', async () => {
    const sizes = {};
    for (const [name, content] of Object.entries(files)) {
      const got = await get(url, `/${name}`, GZIP);
      assert.deepEqual(pick(got, 'content-encoding', 'vary'), [200, 'gzip', 'Accept-Encoding']);
      assert.ok(gunzipSync(got.body).equals(content), name);
      sizes[name] = got.body.length;
    }
    assert.ok(sizes['app.wasm'] < 1.5 * MIB && sizes['app.js'] < SCRIPT.length / 4);
    assert.equal(await served(), Object.values(sizes).reduce((sum, size) => sum + size));
    const lost = await get(url, '/lost', GZIP);
    assert.deepEqual([lost.status, gunzipSync(lost.body)], [404, SCRIPT]);
  });

  await t.test('other clients, small files and media get the file itself', async () => {
    const names = ['content-encoding', 'content-length', 'vary'];
    for (const accepted of [{}, { 'accept-encoding': 'br' }, { 'accept-encoding': 'gzip;q=0' }]) {
      const got = await get(url, '/app.js', accepted);
      assert.deepEqual(pick(got, ...names), [200, undefined, '40000', 'Accept-Encoding']);
      assert.ok(got.body.equals(SCRIPT));
    }
    for (const [path, length] of [['/', '5'], ['/film.mp4', '40000']]) {
      assert.deepEqual(pick(await get(url, path, GZIP), ...names), [200, undefined, length, undefined]);
    }
  });

  await t.test('HEAD, revalidation and ranges agree with the coding', async () => {
    const fetch = (...options) => get(url, '/app.wasm', ...options);
    const [plain, whole] = [await fetch({}, 'HEAD'), await fetch(GZIP)];
    const { etag } = whole.headers;
    assert.equal(etag, `W/${plain.headers.etag}`);
    const names = ['content-type', 'content-encoding', 'content-length', 'accept-ranges', 'etag', 'vary'];
    assert.deepEqual(pick(await fetch(GZIP, 'HEAD'), ...names), pick(whole, ...names));
    const cached = await fetch({ ...GZIP, 'if-none-match': etag });
    assert.deepEqual(pick(cached, 'etag', 'vary'), [304, etag, 'Accept-Encoding']);

    const range = { ...GZIP, range: 'bytes=100-4099' };
    const part = await fetch({ ...range, 'if-range': plain.headers.etag });
    assert.deepEqual(pick(part, 'content-encoding', 'etag'), [206, undefined, plain.headers.etag]);
    assert.ok(part.body.equals(MODULE.subarray(100, 4100)));
    // An interrupted compressed download cannot be continued with the file's own bytes.
    const resumed = await fetch({ ...range, 'if-range': etag });
    assert.ok(resumed.status === 200 && resumed.body.equals(MODULE));
  });

  await t.test('blocks are compressed if they shrink, at the origin and the gateway', async () => {
    const cidOf = async (name) => JSON.parse((await get(url, `/${name}`, {}, 'HEAD')).headers.etag);
    const [script, noise] = [await cidOf('app.js'), await cidOf('noise.txt')];
    const gateway = `http://127.0.0.1:${host.port}`;
    for (const [origin, folder] of [[url, '/_rhizome/ipfs'], [gateway, '/ipfs']]) {
      const block = (cid, ...options) => get(origin, `${folder}/${cid}?format=raw`, ...options);
      const got = await block(script, GZIP);
      assert.ok(gunzipSync(got.body).equals(SCRIPT));
      assert.match(got.headers.vary, /Accept-Encoding/);
      const head = await block(script, GZIP, 'HEAD');
      assert.deepEqual(pick(head, 'content-encoding', 'content-length'), [200, 'gzip', `${got.body.length}`]);
      assert.deepEqual([(await block(script)).body, (await block(noise, GZIP)).body], [SCRIPT, NOISE]);
    }
    const etag = `W/"${script}.raw"`;
    const cached = await get(gateway, `/ipfs/${script}?format=raw`, { ...GZIP, 'if-none-match': etag });
    assert.deepEqual(pick(cached, 'etag', 'vary'), [304, etag, 'Accept, Accept-Encoding']);
    const worker = (headers) => get(url, '/_rhizome/sw.js', headers);
    assert.deepEqual(gunzipSync((await worker(GZIP)).body), (await worker({})).body);
  });
});

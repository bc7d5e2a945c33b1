// A real host's gateway, read by plain HTTP clients and by Helia.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { nightly } from '../../../../sdk/js/test/support/long.js';
import { linkDevice } from '../../../hosting/admin/test/support.js';
import { TIMEOUT_MS, until } from '../../../console/test/pod.js';
import { MIB, addTenant, bytesOf, cidOf, fetchCar, fetchFile, publish, refused, startHost, statusOf } from './support.js';

const [PAGE, VIDEO] = ['<h1>Hello</h1>', randomBytes(2.5 * MIB)];
const [RAW, CAR] = ['application/vnd.ipld.raw', 'application/vnd.ipld.car'];
const FILES = { 'index.html': PAGE, 'copy.html': PAGE, 'media/2026/é 1.bin': VIDEO };
const VIDEO_PATH = encodeURI('media/2026/é 1.bin');
const UNKNOWN = cidOf('unknown');
const OTHER_NAME = 'k51qzi5uqu5dlynuggalvh5lqg69ok74phfrizhry8ugvxeaaeo8mf850ty7g2';

test('the gateway', async (t) => {
  const host = await startHost(t);
  const [ana, ben] = await Promise.all([addTenant(t, host, 'Ana'), addTenant(t, host, 'Ben')]);
  const { root, key } = await publish(ana, 'blog', FILES);
  const get = (path, headers, method) => fetch(host.url + path, { headers, method });
  const status = (path, headers, method) => statusOf(host.url + path, { headers, method });
  const providers = async (cid) => (await (await get(`/routing/v1/providers/${cid}`)).json()).Providers;

  await t.test('serves raw blocks that are cacheable and never rendered', async () => {
    const [path, cid] = [`/ipfs/${root}/index.html`, cidOf(PAGE)];
    const expected = {
      'content-type': RAW,
      'content-length': `${PAGE.length}`,
      'content-disposition': `attachment; filename="${cid}.bin"`,
      'cache-control': 'public, max-age=29030400, immutable',
      'access-control-allow-origin': '*',
      'x-content-type-options': 'nosniff',
      'x-ipfs-path': path,
      'x-ipfs-roots': `${root},${cid}`,
      etag: `"${cid}.raw"`,
    };
    for (const [response, body] of [
      [await get(`${path}?format=raw`, { accept: CAR }), PAGE],
      [await get(path, { accept: `text/html, ${CAR};q=0.1, ${RAW}` }), PAGE],
      [await get(`${path}?format=raw`, {}, 'HEAD'), ''],
    ]) {
      assert.equal(await response.text(), body);
      for (const [name, value] of Object.entries(expected)) assert.equal(response.headers.get(name), value);
    }
    assert.equal(await status(`${path}?format=raw`, { 'if-none-match': `"a", W/${expected.etag}` }), 304);
    assert.equal(await status(path, {}, 'OPTIONS'), 204);
    assert.equal(await status('/ipfs/bafkqaaa?format=raw'), 200);
    assert.deepEqual(await fetchCar(`${host.url}/ipfs/bafkqaaa`), []);
  });

  await t.test('names the download and the negotiated URL', async () => {
    const path = `/ipfs/${root}`;
    const header = async (name, query, accept = RAW) => (await get(path + query, { accept }, 'HEAD')).headers.get(`content-${name}`);
    assert.equal(await header('disposition', '?filename=foobar.bin'), 'attachment; filename="foobar.bin"');
    assert.equal(await header('disposition', '?filename=%C3%A9%22%0A'), `attachment; filename="___"; filename*=UTF-8''%C3%A9%22%0A`);
    assert.equal(await header('location', ''), `${path}?format=raw`);
    assert.equal(await header('location', '?format=raw'), null);
    assert.equal(await header('location', '?dag-scope=all', `${CAR};dups=y`), `${path}?dag-scope=all&format=car&car-dups=y`);
  });

  await t.test('a CAR has every directory on the path', async () => {
    const count = async (query, headers) => (await fetchCar(`${host.url}/ipfs/${root}${query}`, headers)).length;
    assert.ok(VIDEO.equals(await fetchFile(host.url, root, VIDEO_PATH)));
    assert.equal(await count(`/${VIDEO_PATH}?dag-scope=block`), 4);
    assert.equal(await count(`/${VIDEO_PATH}?entity-bytes=-1:*`), 5);
    assert.equal(await count(`/${VIDEO_PATH}?entity-bytes=0:-${MIB / 2}`), 7);
    assert.equal(await count(`/${VIDEO_PATH}?entity-bytes=0:-${MIB / 2 + 1}`), 6);
    assert.equal(await count(''), 8);
    assert.equal(await count('', { accept: `${CAR};order=foo, ${CAR};order=dfs;dups=y;q=0.5` }), 9);
    assert.equal(await count('', { accept: `${CAR}; version=1; order=dfs; dups=y` }), 9);
    assert.equal(await count('?car-dups=n', { accept: `${CAR}; dups=y` }), 8);
    assert.equal((await fetchCar(`${host.url}/ipns/${key}/index.html`)).length, 2);
  });

  await t.test('explains each refusal', async () => {
    for (const [path, expected, message, headers] of [
      ['/ipfs/nonsense?format=raw', 400, /invalid CID/],
      [`/ipfs/${'z'.repeat(8000)}?format=raw`, 400, /invalid CID/],
      [`/ipfs/${cidOf('{}', 0x129)}?format=raw`, 404, /not found/],
      ['/ipfs/bafkqaatine?format=raw', 400, /invalid CID/],
      [`/ipfs/${root}`, 400, /CAR order/, { accept: `${CAR};order=foo` }],
      [`/ipfs/${root}/media%2F..%2Fa?format=car`, 400, /invalid file name/],
      [`/ipfs/${root}/%FF?format=car`, 400, /UTF-8/],
      [`/ipfs/${root}${'/a'.repeat(65)}?format=car`, 400, /path depth/],
      [`/ipfs/${root}?format=tar`, 400, /tar/],
      [`/ipfs/${root}?format=car&dag-scope=most`, 400, /dag-scope/],
      [`/ipfs/${root}?format=car&entity-bytes=9:1`, 400, /entity-bytes/],
      [`/ipfs/${root}?format=car&car-version=2`, 400, /CAR version/],
      [`/ipfs/${root}/index.html`, 406, /format=raw/, { accept: 'text/html' }],
      [`/ipfs/${root}/absent?format=car`, 404, /absent/],
      [`/ipfs/${UNKNOWN}?format=car`, 404, /not found/],
      [`/ipfs/${UNKNOWN}?format=raw`, 412, /not found/, { 'cache-control': 'only-if-cached' }],
      [`/ipfs/${UNKNOWN}?format=raw`, 401, /token/, { authorization: 'Bearer ../a.b' }],
      ['/ipns/example.org?format=ipns-record', 400, /IPNS name/],
      [`/ipns/${OTHER_NAME}?format=ipns-record`, 404, /no valid record/],
    ]) {
      const response = await get(path, headers);
      assert.match(await response.text(), message);
      assert.deepEqual([response.status, await status(path, headers, 'HEAD')], [expected, expected], path);
      assert.equal(response.headers.get('access-control-allow-origin'), '*');
    }
  });

  await t.test('answers delegated routing requests', async () => {
    const [provider] = await providers(root);
    assert.deepEqual(provider.Addrs, [`/ip4/127.0.0.1/tcp/${new URL(host.url).port}/http`]);
    const peers = await get(`/routing/v1/peers/${provider.ID}`, { accept: 'application/x-ndjson' });
    assert.deepEqual(await peers.json(), provider);
    assert.deepEqual(await providers(UNKNOWN), []);
    assert.match((await get(`/routing/v1/ipns/${OTHER_NAME}`)).headers.get('content-type'), /text\/plain/);
    assert.ok('/ipfs/gateway' in (await (await get('/.well-known/libp2p/protocols')).json()));
  });

  await t.test('Helia reads by CID and by name', { skip: nightly }, async () => {
    const routers = [host.url];
    const ok = (code, body) => RegExp(`^${code} ${hash('sha256', body)}$`);
    const car = await bytesOf(await get(`/ipfs/${cidOf(PAGE)}?format=car`));
    const headers = { range: `bytes=${MIB - 5}-${MIB + 4}` };
    const cases = [
      [{ url: `ipfs://${cidOf(PAGE)}`, routers }, ok(200, PAGE)],
      [{ url: `ipfs://${cidOf(PAGE)}`, routers, headers: { accept: CAR } }, ok(200, car)],
      [{ url: `ipfs://${root}/${VIDEO_PATH}`, routers }, ok(200, VIDEO)],
      [{ url: `ipfs://${root}/${VIDEO_PATH}`, routers, headers }, ok(206, VIDEO.subarray(MIB - 5, MIB + 5))],
      [{ url: `ipns://${key}/`, routers }, ok(200, PAGE)],
    ];
    const args = [fileURLToPath(new URL('helia.js', import.meta.url)), JSON.stringify(cases.map(([one]) => one))];
    const results = JSON.parse((await promisify(execFile)(process.execPath, args, { timeout: TIMEOUT_MS })).stdout);
    cases.forEach(([, expected], index) => assert.match(results[index], expected));
  });

  await t.test("encrypted blocks need their owner's token", async () => {
    await ana.run('data', 'set', 'notes/a', 'text=confidential', '--wait', 'confirmed', '--timeout', '2m');
    const { id } = (await ana.run('snapshot', 'create')).snapshot;
    await until('the host has the checkpoint', async () => {
      return (await ana.run('snapshot', 'list')).snapshots.find((one) => one.id === id).pinned_by.length > 0;
    });
    const create = (pod) => pod.run('gateway', 'token', 'create', '--for', 'archive');
    const [own, other, path] = [await create(ana), await create(ben), `/ipfs/${id}?format=car`];
    const bearer = ({ token }) => ({ authorization: `Bearer ${token}` });
    const blocks = await fetchCar(own.url + path, bearer(own));
    assert.ok(blocks.length > 1 && !blocks.some(({ bytes }) => Buffer.from(bytes).includes('confidential')));
    assert.equal((await get(path, bearer(own), 'HEAD')).headers.get('cache-control'), 'private, no-store');
    assert.deepEqual([await status(path), await status(path, bearer(other)), await providers(id)], [404, 404, []]);
    assert.equal(await status(path, bearer({ token: `${own.token}0` })), 401);
    await refused(create(ana), /is in use/);
    await refused(ben.run('gateway', 'token', 'revoke', own.id), /no gateway token/);
    assert.deepEqual((await ana.run('gateway', 'token', 'list')).tokens.map((token) => token.id), [own.id]);
    await ana.run('gateway', 'token', 'revoke', 'archive');
    await host.run('admin', 'tenant', 'remove', 'Ben', '--yes');
    assert.deepEqual([await status(path, bearer(own)), await status(path, bearer(other))], [401, 401]);
  });

  await t.test('only publishing changes a name, and unpublishing removes it', async () => {
    const response = await get(`/ipns/${key}?format=ipns-record`);
    assert.match(response.headers.get('cache-control'), /^public, max-age=\d+$/);
    const record = await bytesOf(response);
    const put = (body) => statusOf(`${host.url}/routing/v1/ipns/${key}`, { method: 'PUT', body });
    assert.deepEqual([await put(record), await put(record.subarray(1)), await put(Buffer.alloc(11_000))], [200, 400, 413]);
    await publish(ana, 'blog', { 'index.html': PAGE });
    assert.deepEqual([await put(record), await status(`/ipfs/${root}?format=raw`)], [409, 404]);
    await ana.run('site', 'unpublish', 'blog', '--yes');
    assert.deepEqual([await put(record), await status(`/ipfs/${cidOf(PAGE)}?format=raw`)], [403, 404]);
  });

  await t.test('a token ends with the device that created it', async (t) => {
    const phone = await linkDevice(t, ana, 'phone');
    await until('the phone reaches the host', () => phone.run('gateway', 'token', 'list').catch(() => false));
    const { token } = await phone.run('gateway', 'token', 'create');
    const request = () => status(`/ipfs/${UNKNOWN}?format=raw`, { authorization: `Bearer ${token}` });
    assert.equal(await request(), 404);
    await ana.run('device', 'lost', 'second', '--confirm', 'second');
    await until('the token is refused', async () => (await request()) === 401);
  });
});

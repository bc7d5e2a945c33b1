// An error from the bucket must not be read as "exists" or "absent".

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { LISTEN, Mirror } from '../../../sites/gateway/test/support.js';
import { Fleet, move, skip } from './fleet.js';
import { Minio, folder, proxy, until } from './servers.js';

/** The S3 client makes this many attempts before it reports a conflict. */
const ATTEMPTS = 4;

/** A mirror's waiting request is answered after 20 seconds. */
const AFTER_LONG_POLL_MS = 25_000;

/** Refuses the next writes to matching keys. The result tells whether all of them happened. */
function conflicts(front, pattern) {
  let left = ATTEMPTS;
  front.fault = ({ method, url }) =>
    method === 'PUT' && pattern.test(url) && left-- > 0 && { status: 409, code: 'ConditionalRequestConflict' };
  return () => left <= 0;
}

async function statusOf(node, path, headers) {
  const [response] = await once(get(`http://127.0.0.1:${node.port}${path}`, { headers, agent: false }), 'response');
  return response.resume().statusCode;
}

test('storage errors', { skip }, async (t) => {
  const minio = new Minio();
  t.after(() => minio.stop());
  await minio.start();
  const front = await proxy(t, minio);
  const fleet = await Fleet.create(t, front.url);
  await fleet.migrate(await fleet.host());
  let node = await fleet.node();
  let laptop;

  await t.test('conflicts on absent keys leave no tenant without a head, and no gap in its log', async () => {
    const wasHeadRefused = conflicts(front, /volumes\/.*\/head/);
    laptop = await fleet.tenant('Ana', node);
    assert.ok(wasHeadRefused());
    await node.stop();
    const wasFenceRefused = conflicts(front, /volumes\/.*\/log\//);
    node = await fleet.node();
    laptop = await fleet.recover(laptop, node);
    assert.ok(wasFenceRefused());
  });

  await t.test('an outage is 503 on every public route, and a mirror keeps its copy', async (t) => {
    const { root, key } = await laptop.publish('blog', 'one');
    const mirror = await Mirror.start(t, (await laptop.command('mirror invite blog')).invite, ...LISTEN);
    await mirror.next('synced');
    const paths = [`/ipfs/${root}?format=raw`, `/ipns/${key}?format=ipns-record`, `/routing/v1/providers/${root}`];
    const page = () => statusOf(node, '/', { host: 'blog.localhost' });
    const statuses = () => Promise.all([page(), ...paths.map((path) => statusOf(node, path))]);
    for (const fault of [{ status: 404, code: 'NoSuchBucket' }, { status: 404 }, 'refuse']) {
      front.fault = () => fault;
      await until('the cached list of sites expires', async () => (await statusOf(node, paths[1])) !== 200);
      assert.deepEqual(await statuses(), [503, 503, 503, 503]);
      await assert.rejects(node.command('admin invite list'));
      if (process.env.RHIZOME_LONG) await sleep(AFTER_LONG_POLL_MS);
      assert.equal(await mirror.statusOf('one'), 200);
    }
    front.fault = undefined;
    assert.deepEqual(await statuses(), [200, 200, 200, 200]);
  });

  await t.test('an unreadable block is 503, and a served one is cached', async () => {
    const { root } = await laptop.publish('shop', 'two');
    const statuses = () => Promise.all([
      ...['/', `/_rhizome/ipfs/${root}`].map((path) => statusOf(node, path, { host: 'shop.localhost' })),
      statusOf(node, `/ipfs/${root}?format=raw`, { 'cache-control': 'only-if-cached' }),
    ]);
    for (const [fault, status] of [['refuse', 503], [undefined, 200], ['refuse', 200]]) {
      front.fault = ({ url }) => url.includes('/blocks/') && fault;
      assert.deepEqual(await statuses(), [status, status, status]);
    }
  });

  await t.test("a site's blocks are uploaded in parallel", async () => {
    const held = new Set();
    front.fault = async ({ method, url }) => {
      if (method === 'PUT' && url.includes('/blocks/')) await until('all have begun', () => held.add(url).size === 4);
    };
    await laptop.publish('shop', 'three', { a: 'a', b: 'b' });
    assert.equal(held.size, 4);
  });

  await t.test('an error page with status 200 is not an empty listing', async () => {
    front.fault = ({ url }) => url.includes('list-type') && { status: 200, code: 'Maintenance' };
    await assert.rejects(node.command('admin storage status'), /not a bucket listing/);
    front.fault = undefined;
  });

  await t.test('a node whose heartbeat is late does not count as stopped', async () => {
    let readsLeft = Infinity;
    front.fault = async ({ method, url }) => {
      if (!url.includes('/nodes/')) return;
      if (method === 'PUT') await until('the command has seen the late heartbeat', () => readsLeft <= 0);
      else readsLeft -= 1;
    };
    await until('the heartbeat is late', async () => !(await node.command('admin storage status')).nodes[0].alive);
    readsLeft = 2;
    await assert.rejects(node.command('admin storage repair'), /stop all nodes/);
    front.fault = undefined;
  });

  await t.test('a gap in a log is repaired, and a tenant without a head is removed', async () => {
    const volumes = join(minio.bucket, fleet.prefix, 'volumes');
    const volume = join(volumes, readdirSync(volumes)[0]);
    const entries = () => readdirSync(join(volume, 'log')).sort();
    await node.stop();
    // Each failed claim leaves a fence. Without the first, the log looks as if a claim had skipped it.
    const before = entries().length;
    front.fault = ({ method, url }) => method === 'PUT' && url.endsWith('/head') && 'refuse';
    await move(laptop, (node = await fleet.node()));
    await until('two claims have failed', () => entries().length >= before + 2);
    rmSync(join(volume, 'log', entries()[before]), { recursive: true });
    front.fault = undefined;
    await move(laptop, node);
    const tenants = async () => (await node.ask('admin.tenant.list', {})).tenants;
    await until('the operator gets advice', async () => /storage repair/.test((await tenants())[0].action));
    assert.match(JSON.stringify(await node.ask('admin.health', {})), /On this node only: 1 not served/);
    assert.match((await node.command(`admin backup create --to ${folder('backups')}`)).unreadable[0].error, /is missing/);
    const repair = async () => {
      await node.stop();
      return (await node.command('admin storage repair')).tenants.map((it) => it.repaired);
    };
    assert.deepEqual([await repair(), await repair()], [[true], []]);
    await move(laptop, await node.run());
    await laptop.confirm();
    await laptop.isComplete();

    await node.stop();
    rmSync(join(volume, 'head'), { recursive: true });
    assert.deepEqual(await repair(), [false]);
    await (await node.run()).command('admin tenant remove Ana --now');
    assert.deepEqual(await tenants(), []);
  });

  await t.test('temporary credentials, on a server without bulk delete that limits writes', async (t) => {
    const [strict, file] = [await proxy(t, minio), join(folder('credentials'), 's3')];
    let [role, limitedUntil] = [await minio.assumeRole()];
    strict.fault = ({ method, headers }) => {
      if (headers['x-amz-security-token'] !== role.SessionToken) return { status: 400, code: 'ExpiredToken' };
      if (method === 'POST') return { status: 400, code: 'InvalidArgument' };
      return method === 'PUT' && Date.now() < (limitedUntil ??= Date.now() + 1000) && { status: 429 };
    };
    const [first, second] = [await Fleet.create(t, strict.url), await Fleet.create(t, strict.url)];
    const { AccessKeyId: id, SecretAccessKey: secret, SessionToken: token } = role;
    const fixed = await first.host({ AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_SESSION_TOKEN: token });
    await first.migrate(fixed);
    assert.equal((await fixed.command('admin storage status')).kind, 'bucket');

    writeFileSync(file, [id, secret, token].join('\n'));
    await laptop.command(`pin add spare s3://rhizome/pins --endpoint ${strict.url} --credentials ${file}`);
    await laptop.command('data set notes/late text=late');
    assert.equal((await laptop.command('pin sync')).pins[0].last.backups, 1);

    await second.migrate(await second.host(), '--credentials', file);
    const renewing = await second.node();
    role = await minio.assumeRole();
    await assert.rejects(renewing.command('admin invite list'), /ExpiredToken/);
    writeFileSync(file, JSON.stringify(role));
    await renewing.command('admin invite create');
  });
});

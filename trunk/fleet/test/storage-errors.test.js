// An error from the bucket must not be read as "exists" or "absent".

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { LISTEN, Mirror } from '../../gateway/test/support.js';
import { Fleet, skip } from './fleet.js';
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
    const pages = folder('blog');
    writeFileSync(join(pages, 'index.html'), 'one');
    await laptop.command(`site publish ${pages} --name blog`);
    const [{ root, key }] = (await laptop.command('site list')).sites;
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
});

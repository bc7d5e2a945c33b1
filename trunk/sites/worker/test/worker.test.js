// The service worker in Chromium, with a real host and three real mirrors.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { launch, skip } from '../../../console/test/browser.js';
import { get } from '../../site/test/support.js';
import { verifyRecord } from '../js/ipns.js';
import { World, fetchIn, hash, listen, newPage, visit } from './world.js';

const MIB = 2 ** 20;
const FILM = randomBytes(5 * MIB + 123);
const SCRIPT = Array.from({ length: 100_000 }, (_, n) => `// Line ${n}.\n`).join('');
const OTHER_KEY = 'k51qzi5uqu5dgy6fu9073kxwabcdefghijklmnopqrstuvwxyz0123456789ab';

const html = (heading, rest = '') => `<!doctype html><link rel="icon" href="data:,"><h1>${heading}</h1>${rest}`;

/** Enough long names for a sharded directory, with every length modulo the hash's block size. */
const MANY = Array.from({ length: 1100 }, (_, n) => `many/${n}-${'é'.repeat(100)}${'x'.repeat(n % 16)}`);

const TYPED = ['f.py', 'f.log', 'f.c', 'f.yaml', 'f.shtml', 'f.mpd', 'f.gltf', 'f.PNG', 'f.css', 'f.unknown', 'f'];

const FILES = {
  ...Object.fromEntries(TYPED.map((name) => [name, 'text'])),
  'latin.html': Buffer.from(`<META charset="iso-8859-1">${html('Grüße')}`, 'latin1'),
  'long.html': html('Grüße', '<p style="height: 9000px"><p id="end">End'),
  'index.html': html('First', '<a href="docs">Docs</a>'),
  'docs/index.html': html('Docs', '<script type="module" src="../a b.js"></script>'),
  'a b.js': 'document.title = "ran"',
  'empty.txt': '',
  'film.mp4': FILM,
  'large.js': SCRIPT,
  ...Object.fromEntries(MANY.map((name, n) => [name, String(n % 7)])),
};

async function stopWorker(page) {
  const session = await page.context().newCDPSession(page);
  await session.send('ServiceWorker.enable');
  await session.send('ServiceWorker.stopAllWorkers');
}

test('a site with mirrors', { skip }, async (t) => {
  const [world, browser] = await Promise.all([World.start(t, FILES), launch(t)]);
  const { origin, url } = world;
  const [honest, liar, dying] = world.mirrors;
  const page = await newPage(browser);
  const firstRoot = await world.get('/_rhizome/site.json');
  const freshPage = async (t, options) => {
    const page = await newPage(browser, options);
    t.after(() => page.context().close());
    return page;
  };
  const presentRoot = (body) => (origin.tamper = (reply) => reply.path.endsWith('site.json') && (reply.body = body));
  liar.tamper = ({ body }) => (body[body.length >> 1] ^= 1);
  t.beforeEach(() => {
    origin.tamper = honest.tamper = () => {};
    world.takeBlockRequests();
  });

  await t.test('has a worker of under 15 kB gzipped', async (t) => {
    const worker = await world.get('/_rhizome/sw.js');
    t.diagnostic(`${worker.length} bytes, ${gzipSync(worker).length} gzipped`);
    assert.ok(worker.includes('respondWith') && gzipSync(worker).length < 15_000);
  });

  await t.test('loads correctly while one mirror lies and one dies mid-transfer', async () => {
    // Whatever the scores are, the dying mirror is asked for a large block.
    honest.tamper = (reply) => reply.body.length === MIB && !dying.child.killed && (reply.status = 404);
    dying.tamper = (reply) => reply.body.length === MIB && (reply.cut = true) && dying.kill();
    assert.equal(await visit(page, `${url}/?a=1#top`), 'First');
    assert.equal(page.url(), `${url}/?a=1#top`);
    assert.equal((await fetchIn(page, '/film.mp4')).hash, hash(FILM));
    assert.deepEqual([liar.requests.length, dying.child.killed], [1, true]);
    assert.ok(!origin.requests.includes('/film.mp4'));
  });

  await t.test('serves directories and shards without the liar, also after a restart', async () => {
    await stopWorker(page);
    await page.getByRole('link').click();
    await page.waitForFunction(() => document.title === 'ran');
    assert.equal(page.url(), `${url}/docs/`);
    for (const name of [...MANY.slice(0, 26), 'empty.txt']) {
      assert.equal((await fetchIn(page, `/${name}`)).hash, hash(FILES[name]), name);
    }
    assert.deepEqual(liar.requests, []);
    assert.deepEqual(origin.requests.filter((path) => !path.startsWith('/_rhizome/')), []);
    assert.ok([...world.takeBlockRequests()].filter((cid) => cid.startsWith('bafybei')).length > 5, 'inner shards were read');
    assert.equal((await fetchIn(page, '/many/missing')).status, 404);
  });

  await t.test("a first visit lands on its fragment, and gets the origin's types and encodings", async (t) => {
    const page = await freshPage(t);
    assert.equal(await visit(page, `${url}/long.html#end`), 'Grüße');
    await page.waitForFunction(() => scrollY > 5000 && navigator.serviceWorker.controller);
    assert.equal(await visit(page, `${url}/latin.html`), 'Grüße');
    assert.equal((await fetchIn(page, '/f.py'))['content-type'], 'text/plain; charset=utf-8');
    for (const name of [...TYPED, 'latin.html', 'long.html']) {
      const { headers } = await get(url, `/${name}`);
      assert.equal((await fetchIn(page, `/${name}`))['content-type'], headers['content-type'], name);
    }
  });

  await t.test('verifies blocks that a mirror or the origin sends compressed', async (t) => {
    for (const source of [honest, origin]) {
      if (source === origin) honest.tamper = (reply) => (reply.status = 404);
      const page = await freshPage(t);
      await visit(page, url);
      const before = source.bytesSent();
      assert.equal((await fetchIn(page, '/large.js')).hash, hash(SCRIPT));
      const sent = source.bytesSent() - before;
      assert.ok(sent > SCRIPT.length / 20 && sent < SCRIPT.length / 3, `${sent} bytes were sent`);
    }
    assert.ok(!origin.requests.includes('/large.js'));
  });

  await t.test('fetches only the blocks of a range, and streams', async (t) => {
    const page = await freshPage(t);
    await visit(page, url);
    world.takeBlockRequests();
    const range = (bytes, more) => fetchIn(page, '/film.mp4', { headers: { range: `bytes=${bytes}`, ...more } });
    for (const [bytes, start, end] of [
      [`${MIB - 5}-${MIB + 4}`, MIB - 5, MIB + 5],
      ['0-0', 0, 1],
      ['-100', FILM.length - 100, FILM.length],
      [`${5 * MIB}-`, 5 * MIB, FILM.length],
      [`${5 * MIB}-${9 * MIB}`, 5 * MIB, FILM.length],
    ]) {
      const response = await range(bytes);
      assert.deepEqual(
        [response.status, response.hash, response['content-range'], response['content-type']],
        [206, hash(FILM.subarray(start, end)), `bytes ${start}-${end - 1}/${FILM.length}`, 'video/mp4'],
      );
    }
    assert.equal((await range(`${FILM.length}-`)).status, 416);
    assert.equal(world.takeBlockRequests().size, 4, 'the file node and three leaves');

    // The first bytes arrive while nobody sends the middle. The mirror then stalls for good.
    let resume;
    const held = new Promise((resolve) => (resume = resolve));
    origin.tamper = ({ body }) => body.length === MIB && held;
    honest.tamper = () => new Promise(() => {});
    assert.ok(await page.evaluate(async () => (await (await fetch('/film.mp4')).body.getReader().read()).value.length));
    resume();
    assert.equal((await range('0-0', { 'if-range': '"other"' })).hash, hash(FILM));
  });

  await t.test('returns an error if every source lies', async (t) => {
    const page = await freshPage(t);
    await visit(page, url);
    origin.tamper = honest.tamper = (reply) => reply.path.includes('/ipfs/') && liar.tamper(reply);
    assert.equal((await fetchIn(page, '/a b.js')).status, 502);
  });

  await t.test('shows an update on the next navigation, and fetches only its blocks', async () => {
    writeFileSync(join(world.folder, 'index.html'), html('Second', '<a href="docs">Docs</a>'));
    await world.publish();
    assert.equal(await visit(page, url), 'Second');
    assert.equal((await fetchIn(page, '/film.mp4')).hash, hash(FILM));
    assert.equal(world.takeBlockRequests().size, 2, 'the root and the page');
  });

  await t.test('refuses an older root, and one with a forged sequence', async () => {
    const record = Buffer.from(JSON.parse(firstRoot).record, 'base64');
    const at = record.indexOf('Sequence') + 'Sequence'.length;
    record[record[at] < 24 ? at : at + 1] = 23;
    for (const body of [firstRoot, JSON.stringify({ ...JSON.parse(firstRoot), record: record.toString('base64') })]) {
      await stopWorker(page);
      presentRoot(Buffer.from(body));
      assert.equal(await visit(page, url), 'Second');
      assert.deepEqual(origin.requests.splice(0).filter((path) => !path.endsWith('sw.js')), ['/_rhizome/site.json']);
    }
  });

  await t.test('has a record that no corruption or truncation turns into another root', async () => {
    const record = Buffer.from(JSON.parse(firstRoot).record, 'base64');
    const signed = await verifyRecord(world.site.key, record);
    for (const [at, byte] of record.entries()) {
      for (const mutated of [record.subarray(0, at), record.with(at, byte ^ 1), record.with(at, byte ^ 0x80)]) {
        assert.deepEqual(await verifyRecord(world.site.key, mutated).catch(() => signed), signed);
      }
    }
  });

  await t.test('stays up while the origin is down, and follows a rollback', async () => {
    origin.tamper = (reply) => (reply.cut = true);
    assert.equal(await visit(page, url), 'Second');
    origin.tamper = () => {};
    await world.owner.run('site', 'rollback', 'blog', '--yes');
    assert.equal(await visit(page, url), 'First');
    await world.publish();
  });

  await t.test('is served by the origin without JavaScript, or if the worker cannot install', async (t) => {
    origin.tamper = (reply) => reply.path.endsWith('sw.js') && (reply.status = 500);
    for (const javaScriptEnabled of [false, true]) {
      const page = await freshPage(t, { javaScriptEnabled });
      assert.equal(await visit(page, `${url}/?a=1`), 'Second');
      assert.equal(page.url(), `${url}/?a=1&rhizome-direct`);
      await page.getByRole('link').click();
      await page.getByRole('heading', { name: 'Docs' }).waitFor();
    }
    assert.equal(world.takeBlockRequests().size, 0);
  });

  await t.test('serves the media of another server that has the script tag', async (t) => {
    const script = await world.get('/_rhizome/offload.js');
    for (const [key, expected] of [[world.site.key, FILM], [OTHER_KEY, 'own copy']]) {
      const tag = `<script src="/offload.js" async data-site="${url}" data-name="${key}" data-folder="/media/"></script>`;
      const routes = { '/': ['text/html', html('Existing', tag)], '/offload.js': ['text/javascript', script] };
      const { port } = await listen(t, (request, response) => {
        const [type, body] = routes[request.url.split('?')[0]] ?? ['text/plain', 'own copy'];
        response.writeHead(200, { 'content-type': type }).end(body);
      });
      const page = await freshPage(t);
      assert.equal(await visit(page, `http://127.0.0.1:${port}`), 'Existing');
      await page.waitForFunction(() => navigator.serviceWorker.controller);
      assert.equal((await fetchIn(page, '/media/film.mp4')).hash, hash(expected));
      for (const path of ['/media/unpublished.png', '/film.mp4']) {
        assert.equal((await fetchIn(page, path)).hash, hash('own copy'));
      }
    }
  });

  await t.test('keeps the block cache within its bound, also after reopening it', async (t) => {
    const { port } = await listen(t, ({ url }, response) => {
      const name = /^\/(\w+\.js)$/.exec(url)?.[1];
      response.writeHead(200, { 'content-type': name ? 'text/javascript' : 'text/html' });
      response.end(name ? readFileSync(new URL(`../js/${name}`, import.meta.url)) : html('Cache'));
    });
    const page = await freshPage(t);
    await visit(page, `http://127.0.0.1:${port}`);
    const kept = await page.evaluate(async () => {
      const { BlockCache } = await import('/storage.js');
      const [first, second] = [new BlockCache(300_000), new BlockCache(300_000)];
      for (const cid of 'abcd') await first.put(cid, new Uint8Array(100_000));
      if (await second.get('b')) return 'a block that does not match its CID was returned';
      await second.put('e', new Uint8Array(100_000));
      return (await (await caches.open('rhizome-blocks-v1')).keys()).map(({ url }) => url.at(-1)).join('');
    });
    assert.equal(kept, 'bde');
  });

  await t.test('disappears from browsers when it is unpublished or taken down', async (t) => {
    for (const [status, remove] of [
      [410, () => world.owner.run('site', 'unpublish', 'blog', '--yes')],
      [451, () => world.host.run('admin', 'site', 'takedown', 'blog', '--reason', 'test', '--yes')],
    ]) {
      await world.publish();
      const page = await freshPage(t);
      const traces = () =>
        page.evaluate(async () => [await caches.has('rhizome-blocks-v1'), (await navigator.serviceWorker.getRegistrations()).length]);
      await visit(page, url);
      assert.deepEqual(await traces(), [true, 1]);
      await remove();
      assert.equal((await page.goto(url)).status(), status);
      assert.deepEqual(await traces(), [false, 0]);
    }
  });
});

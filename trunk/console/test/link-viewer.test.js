// The viewer's size, and its reader against the fixture and against hostile bytes.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join, posix, win32 } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Random } from '../../cli/test/household/random.js';
import { bundle } from '../bundle.js';
import { load } from './load.js';
import { ROOT } from './pod.js';
import { LONG } from './steps.js';

const { Link, parseListing } = await load('viewer/link.ts', 'viewer/listing.ts');
const FIXTURE = JSON.parse(readFileSync(join(ROOT, 'trunk/sites/links/fixtures/link-v1.json'), 'utf8'));
const VIEWER_BYTES_MAX = 150_000;

/** Reads the fixture's file from a host that passes each response through `change`. */
async function open(t, change = (_, bytes) => bytes) {
  t.mock.method(globalThis, 'fetch', async (url) => {
    const name = url.split('/').at(-1);
    const bytes = name === 'head' ? Buffer.from(FIXTURE.head) : Buffer.from(FIXTURE.blocks[name], 'base64');
    return new Response(change(name, bytes));
  });
  const link = await Link.open(`https://pods.test/link/${FIXTURE.id}#${FIXTURE.key}.`);
  const { files: [file] } = await link.listing(FIXTURE.password.normalize('NFC'));
  return [file.path, file.caption, await (await link.read(file)).text()];
}

test('the viewer is under 150 kB compressed, without the PDF reader', async (t) => {
  const { files } = await bundle('viewer/link-viewer.tsx', ['viewer/link-viewer.html']);
  const sizes = ['html', 'js', 'css'].map((type) => gzipSync(files.get(`link-viewer.${type}`)).length);
  const bytes = sizes.reduce((sum, size) => sum + size);
  t.diagnostic(`link viewer: ${bytes} bytes gzipped`);
  assert.ok(bytes < VIEWER_BYTES_MAX, `${bytes} bytes`);
});

test('a link of version 1 opens', async (t) => {
  assert.deepEqual(await open(t), ['a/b.txt', 'Tea', 'Hello']);
});

test('a block is requested again after a lost connection', async (t) => {
  const lost = new Set();
  const loseOnce = (name, bytes) => {
    if (name === 'head' || lost.has(name)) return bytes;
    lost.add(name);
    return new ReadableStream({ pull: (controller) => controller.error(new TypeError('terminated')) });
  };
  assert.deepEqual([await open(t, loseOnce), lost.size], [['a/b.txt', 'Tea', 'Hello'], 2]);
});

test('a changed, shortened or exchanged block is refused', async (t) => {
  const other = (name) => Object.entries(FIXTURE.blocks).find(([it]) => it !== name)[1];
  for (const change of [
    (_, bytes) => bytes.fill(bytes[14] ^ 1, 14, 15),
    (_, bytes) => bytes.subarray(0, 30),
    (name) => Buffer.from(other(name), 'base64'),
  ]) {
    await assert.rejects(open(t, (name, bytes) => (name === 'head' ? bytes : change(name, bytes))), /not belong/);
  }
  await assert.rejects(open(t, () => '{"v": 2}'), /newer viewer/);
  await assert.rejects(open(t, () => '{"v": 1, "iterations": 1e12, "listing": ""}'), /not belong/);
});

test('no listing yields a path that leaves its archive or hides its extension', () => {
  const random = new Random(1);
  const pieces = ['/', '/', '..', '.', ' ', '\\', 'C:', '\0', '\u202e', 'a', '__proto__'];
  const text = () => Array.from({ length: random.below(7) }, () => random.pick(pieces)).join('');
  const or = (good) => (random.oneIn(12) ? random.pick([null, -1, 1e99, 0.5, [], [good], {}, text()]) : good);
  let accepted = 0;
  for (let run = 0; run < (LONG ? 1e6 : 5000); run++) {
    const file = { path: or(text()), key: or('ab'.repeat(32)), bytes: or(1), caption: or(''), preview: or(null) };
    let listing;
    try {
      listing = parseListing(or({ v: or(1), layout: or('note'), title: or(text()), files: or([or(file)]) }));
    } catch (error) {
      assert.match(error.message, /damaged/);
      continue;
    }
    for (const { path, bytes, caption } of listing.files) {
      assert.ok(posix.resolve('/to', path).startsWith('/to/') && win32.resolve('D:\\to', path).startsWith('D:\\to\\'), path);
      assert.ok(!path.includes('\u202e') && Number.isSafeInteger(bytes) && bytes >= 0 && typeof caption === 'string');
      accepted++;
    }
  }
  assert.ok(accepted > 1000);
});

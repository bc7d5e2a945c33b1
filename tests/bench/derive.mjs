// Compares the CPU time of thumbnails with vipsthumbnail's, and a first sync with and without
// deriving. Linux only; it needs ffmpeg and vipsthumbnail. See `docs/benchmarks.md`.
//
// Usage: node tests/bench/derive.mjs PATH-TO-RHIZOME [PHOTOS] [SAMPLE.jpg]
// Without a sample, it uses a synthetic photo of 12 megapixels.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Pod, freeAddress, until } from './pod.mjs';

const [given, count = '100', sample] = process.argv.slice(2);
const photos = Number(count);
if (!given || !Number.isInteger(photos) || photos < 1) {
  throw new Error('usage: node tests/bench/derive.mjs PATH-TO-RHIZOME [PHOTOS] [SAMPLE.jpg]');
}

const CPU_RUNS = Math.min(photos, 20);
const SYNC_RUNS = 3;
const TICK_MS = 10;

const program = resolve(given);
const root = mkdtempSync(join(tmpdir(), 'rhizome-derive-'));
const [photo, library] = [join(root, 'input'), join(root, 'library')];

/** The mean CPU milliseconds of a command. @param {string} name @param {string[]} words */
function cpuMs(name, words) {
  const children = () => {
    const fields = readFileSync('/proc/self/stat', 'utf8').replace(/^.*\) /, '').split(' ');
    return (Number(fields[13]) + Number(fields[14])) * TICK_MS;
  };
  const [before, env] = [children(), { ...process.env, MIMALLOC_ARENA_RESERVE: '64MiB' }];
  for (let run = 0; run < CPU_RUNS; run++) execFileSync(name, words, { env });
  return (children() - before) / CPU_RUNS;
}

function compareCpu() {
  const entry = { sha256: '0'.repeat(64), version: '0'.repeat(32), state: 'ok' };
  writeFileSync(join(root, 'request.json'), JSON.stringify({ entry, name: 'a.jpg', mtime_ms: 0 }));
  const own = cpuMs(program, ['derive-file', root]);
  if (!JSON.parse(readFileSync(join(root, 'entry.json'), 'utf8')).width) throw new Error('not decoded');
  const [small, large] = [['320', '--smartcrop', 'centre'], ['1600']].map((size) =>
    cpuMs('vipsthumbnail', [photo, '-o', join(root, 'vips.jpg[Q=75,strip]'), '--size', ...size]),
  );
  const vips = Number(small) + Number(large);
  const bytes = ['thumbnail', 'preview'].map((name) => readFileSync(join(root, name)).length);
  console.log(`thumbnail and preview: ${bytes.join(' and ')} bytes, ${own} ms of CPU`);
  console.log(`vipsthumbnail: ${small} + ${large} ms; ratio ${(own / vips).toFixed(2)}`);
}

/**
 * The seconds until the host has every photo, and with `finishes` until each has its results.
 * @param {boolean} derives @param {boolean} finishes
 */
async function firstSync(derives, finishes) {
  const dir = mkdtempSync(join(root, 'pods-'));
  const env = { ...process.env, RHIZOME_DERIVE: String(derives) };
  const host = new Pod(program, join(dir, 'host'), ['--host', '--listen', await freeAddress()], env);
  const pod = new Pod(program, join(dir, 'pod'), [], env);
  try {
    await Promise.all([host.ready(), pod.ready()]);
    await pod.run('init', '--name', 'Ana');
    const { url } = await host.run('admin', 'invite', 'create', '--for', 'Ana', '--quota', '1000GiB');
    await pod.run('peer', 'add', url);
    const started = performance.now();
    const seconds = () => (performance.now() - started) / 1000;
    await pod.run('folder', 'add', library);
    await pod.run('folder', 'wait');
    await until('the upload', async () => {
      const [{ peers, outgoing }] = (await pod.call('pod.backlog')).replicas;
      return peers.length > 0 && outgoing === 0;
    });
    const synced = seconds();
    if (finishes) {
      const collection = `folders/${(await pod.call('files.folders')).folders[0].id}/packs`;
      await until('the results', async () => {
        /** @type {{ documents: { fields: { count: number } }[] }} */
        const { documents } = await pod.call('data.query', { app: 'org.rhizome.files', collection });
        return documents.reduce((sum, { fields }) => sum + fields.count, 0) >= photos;
      });
      console.log(`all results after ${seconds().toFixed(1)} s`);
    }
    return synced;
  } finally {
    await Promise.all([pod.stop(), host.stop()]);
    for (const path of [dir, join(library, '.rhizome')]) rmSync(path, { recursive: true, force: true });
  }
}

async function compareSync() {
  mkdirSync(library);
  for (let number = 0; number < photos; number++) {
    // A comment segment at the start shifts all chunks, so that no two photos share a block.
    const [bytes, comment] = [readFileSync(photo), Buffer.alloc(4 + 16 + (number % 60_000))];
    comment.writeUInt32BE(0xfffe0000 + comment.length - 2);
    randomBytes(16).copy(comment, 4);
    writeFileSync(join(library, `${number}.jpg`), Buffer.concat([bytes.subarray(0, 2), comment, bytes.subarray(2)]));
  }
  /** @type {[number[], number[]]} */
  const [without, deriving] = [[], []];
  for (let run = 1; run <= SYNC_RUNS; run++) {
    without.push(await firstSync(false, false));
    deriving.push(await firstSync(true, run === SYNC_RUNS));
  }
  /** @param {number[]} all */
  const median = (all) => Number([...all].sort((one, other) => one - other)[all.length >> 1]);
  /** @param {number[]} all */
  const show = (all) => all.map((seconds) => seconds.toFixed(2)).join(', ');
  console.log(`first sync of ${photos} photos: ${show(without)} s without deriving, ${show(deriving)} s with`);
  console.log(`ratio of the medians: ${(median(deriving) / median(without)).toFixed(2)}`);
}

try {
  const source = '-v error -f lavfi -i testsrc2=4032x3024,noise=alls=12 -frames:v 1 -q:v 3 -f mjpeg';
  if (sample) copyFileSync(sample, photo);
  else execFileSync('ffmpeg', [...source.split(' '), photo]);
  console.log(`photo: ${readFileSync(photo).length} bytes`);
  compareCpu();
  await compareSync();
} finally {
  rmSync(root, { recursive: true, force: true });
}

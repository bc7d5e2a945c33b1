// Measures how a pod's memory, status and listings grow with the number of synced files.
// Each size gets a new pod and host on loopback. Linux only. See `docs/benchmarks.md`.
//
// Usage: node tests/bench/folder-growth.mjs PATH-TO-RHIZOME [FILES...]
// The data goes to TMPDIR, and takes about 10 kB per file.

import { randomBytes, randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Pod, TIMEOUT_MS, freeAddress, until } from './pod.mjs';

const [program, ...given] = process.argv.slice(2);
const sizes = (given.length > 0 ? given : ['50000', '500000']).map(Number);
if (!program || !sizes.every((files) => Number.isInteger(files) && files >= 200)) {
  throw new Error('usage: node tests/bench/folder-growth.mjs PATH-TO-RHIZOME [FILES...], from 200');
}

const folder = 'bench';
const FILES_PER_DIRECTORY = 100;
// Contents are small to save space, so many more files share a size than in a real library.
const FILE_BYTES = { min: 100, max: 2000 };
const SAMPLES = 5;

/** The time of `work` in ms, and the most memory of `pod` meanwhile.
 * @param {Pod} pod @param {() => Promise<unknown>} work */
async function watch(pod, work) {
  let peak = pod.memory();
  const sampler = setInterval(() => (peak = Math.max(peak, pod.memory())), 50);
  const started = performance.now();
  await work().finally(() => clearInterval(sampler));
  return { ms: performance.now() - started, peak };
}

/** The median time of `work` in ms, after a first call has had its indexes built.
 * @param {Pod} pod @param {() => Promise<unknown>} work @param {() => Promise<unknown>} prepare */
async function median(pod, work, prepare = async () => {}) {
  const times = [];
  for (let sample = 0; sample <= SAMPLES; sample += 1) {
    await prepare();
    if (sample === 0) await work().then(() => pod.rest());
    else times.push((await watch(pod, work)).ms);
  }
  return Number(times.sort((a, b) => a - b)[Math.floor(SAMPLES / 2)]);
}

/** @param {number} n */
const pathOf = (n) => `${Math.floor(n / FILES_PER_DIRECTORY)}/${n}.bin`;

/** @param {string} top @param {number} files
 * @param {(name: string, ...flags: string[]) => Pod} start */
async function measure(top, files, start) {
  const dir = join(top, 'files');
  for (let n = 0; n < files; n += 1) {
    if (n % FILES_PER_DIRECTORY === 0) mkdirSync(join(dir, pathOf(n), '..'), { recursive: true });
    writeFileSync(join(dir, pathOf(n)), randomBytes(randomInt(FILE_BYTES.min, FILE_BYTES.max)));
  }
  const address = await freeAddress();
  const host = start('host', '--host', '--listen', address, '--advertise', address);
  let pod = start('pod', '--listen', '127.0.0.1:0');
  const scan = async () => {
    const { folders } = await pod.call('folder.wait', { folder, timeout_ms: TIMEOUT_MS });
    if (folders[0].files !== files) throw new Error(`not all synced: ${JSON.stringify(folders)}`);
  };
  await Promise.all([host.ready(), pod.ready()]);
  await pod.run('init', '--name', 'Bench');
  await pod.run('peer', 'add', (await host.run('admin', 'invite', 'create')).url);
  const first = await watch(pod, () => pod.call('folder.add', { dir, name: folder }).then(scan));
  await pod.rest();
  await pod.run('data', 'settle', '--level', 'copied');
  await pod.stop();

  pod = start('pod', '--listen', '127.0.0.1:0');
  const restart = await watch(pod, () => pod.ready().then(scan));
  await pod.rest();
  const resting = pod.memory();
  const list = await median(pod, () => pod.call('files.list', { folder, path: '1' }));
  await pod.call('files.delete', { folder, path: pathOf(files - 1) });
  const trash = await median(pod, () => pod.call('files.trash', { folder }));
  let saves = 0;
  const save = async () => {
    const [path, bytes] = [pathOf((saves += 1)), FILE_BYTES.max + saves];
    writeFileSync(join(dir, path), randomBytes(bytes));
    const isSaved = async () => (await pod.call('files.stat', { folder, path })).bytes === bytes;
    await until('a save', isSaved);
  };
  const status = await median(pod, () => pod.call('status'), save);
  await host.stop();
  const offline = await median(pod, () => pod.call('status'), save);
  await pod.rest();
  return {
    'first sync, s': first.ms / 1000,
    'peak during it, MB': first.peak,
    'restart and scan, s': restart.ms / 1000,
    'peak during them, MB': restart.peak,
    'resting after them, MB': resting,
    'listing of 100 files, ms': list,
    'trash with one file, ms': trash,
    'status after a save, ms': status,
    'the same without the host, ms': offline,
    'resting at the end, MB': pod.memory(),
  };
}

/** @type {Record<string, number>[]} */
const columns = [];
for (const files of sizes) {
  const top = mkdtempSync(join(tmpdir(), 'rhizome-growth-'));
  /** @type {Pod[]} */
  const pods = [];
  try {
    const column = await measure(top, files, (name, ...flags) => {
      const pod = new Pod(program, join(top, name), flags);
      pods.push(pod);
      return pod;
    });
    console.error(files, column);
    columns.push(column);
  } finally {
    await Promise.all(pods.map((pod) => pod.stop()));
    rmSync(top, { recursive: true });
  }
}
console.log(`| files | ${sizes.join(' | ')} | last to first |`);
console.log(`|${' --- |'.repeat(sizes.length + 2)}`);
for (const name of Object.keys(columns[0] ?? {})) {
  const values = columns.map((column) => Number(column[name]));
  const cells = [...values, Number(values.at(-1)) / Number(values[0])].map((it) => it.toFixed(1));
  console.log(`| ${name} | ${cells.join(' | ')} |`);
}

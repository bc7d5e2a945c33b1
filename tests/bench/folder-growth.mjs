// Measures how a pod's memory, status and listings grow with the number of synced files.
// Each size gets a new pod and host on loopback. Linux only. See `docs/benchmarks.md`.
//
// Usage: node tests/bench/folder-growth.mjs PATH-TO-RHIZOME [FILES...]
// The data goes to TMPDIR, and takes about 10 kB per file.

import { spawn } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';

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
const TIMEOUT_MS = 4 * 60 * 60 * 1000;

/** Repeats `check` until it is true. @param {string} what @param {() => Promise<boolean>} check */
async function until(what, check) {
  for (const started = Date.now(); !(await check()); await pause(100)) {
    if (Date.now() - started > TIMEOUT_MS) throw new Error(`timed out waiting for ${what}`);
  }
}

/** A process of `program`, and a client of its local API. */
class Pod {
  /** @param {string} dir @param {string[]} flags */
  constructor(dir, flags) {
    this.dir = dir;
    const words = ['run', '--no-lan', '--dir', dir, ...flags];
    this.process = spawn(String(program), words, { stdio: 'ignore' });
    this.exited = once(this.process, 'exit');
  }

  async ready() {
    await until('the pod', async () => {
      if (this.process.exitCode !== null) throw new Error(`the pod in ${this.dir} has exited`);
      return this.call('pod.ping').then(Boolean, () => false);
    });
  }

  /** @param {string} method @param {object} body @returns {Promise<any>} */
  async call(method, body = {}) {
    const socketPath = join(this.dir, 'run/rhizome.sock');
    const headers = { 'content-type': 'application/json' };
    const sent = request({ socketPath, method: 'POST', path: `/v1/${method}`, headers });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    const last = JSON.parse((await text(response)).trim().split('\n').at(-1) ?? '');
    if (last.error) throw new Error(`${method} failed: ${JSON.stringify(last.error)}`);
    return last.data;
  }

  /** Runs a command against this pod. @param {string[]} words @returns {Promise<any>} */
  async run(...words) {
    const flags = ['--json', '--yes', '--no-start', '--dir', this.dir];
    const child = spawn(String(program), [...flags, ...words], { stdio: 'pipe' });
    const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
    if (code !== 0) throw new Error(`rhizome ${words.join(' ')} failed: ${output}`);
    return JSON.parse(output.trim().split('\n').at(-1) ?? '').data;
  }

  /** Its anonymous memory, in MB. The kernel can drop the rest. */
  memory() {
    const status = readFileSync(`/proc/${this.process.pid}/status`, 'utf8');
    return (Number(/RssAnon:\s*(\d+)/.exec(status)?.[1]) * 1024) / 1e6;
  }

  /** Waits until it has used under 5 % of a core for three seconds. */
  async rest() {
    const ticks = () => {
      const stat = readFileSync(`/proc/${this.process.pid}/stat`, 'utf8').replace(/.*\) /, '');
      return stat.split(' ').slice(11, 13).reduce((sum, field) => sum + Number(field), 0);
    };
    await until('the pod to rest', async () => {
      const before = ticks();
      await pause(3000);
      return ticks() - before < 15;
    });
  }

  async stop() {
    this.process.kill();
    await this.exited;
  }
}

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

async function freeAddress() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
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
      const pod = new Pod(join(top, name), flags);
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

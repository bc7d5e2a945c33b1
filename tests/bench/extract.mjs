// Compares `pin extract` with `restic restore`, from a local backup until the files are on disk.
// Linux only; it needs restic. See `docs/benchmarks.md`.
//
// Usage: node tests/bench/extract.mjs PATH-TO-RHIZOME
// The data goes to TMPDIR, and takes about 4 GB.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Pod, TIMEOUT_MS } from './pod.mjs';

const [given] = process.argv.slice(2);
if (!given) throw new Error('usage: node tests/bench/extract.mjs PATH-TO-RHIZOME');

const WORKLOAD = [
  { files: 10_000, bytes: 7_000 },
  { files: 200, bytes: 3 << 20 },
];
const FILES_PER_DIRECTORY = 100;
const RUNS = 3;

const program = resolve(given);
const root = mkdtempSync(join(tmpdir(), 'rhizome-extract-'));
const [source, pin, words, out] = [
  join(root, 'files'),
  join(root, 'pin'),
  join(root, 'words'),
  join(root, 'out'),
];
const env = {
  ...process.env,
  RESTIC_REPOSITORY: join(root, 'restic'),
  RESTIC_CACHE_DIR: join(root, 'restic-cache'),
  RESTIC_PASSWORD: 'bench',
};

/** @param {string} name @param {string[]} flags */
const run = (name, ...flags) => execFileSync(name, flags, { env, stdio: 'pipe' });

function writeFiles() {
  for (const { files, bytes } of WORKLOAD) {
    for (let n = 0; n < files; n += 1) {
      const dir = join(source, `${bytes}-${Math.floor(n / FILES_PER_DIRECTORY)}`);
      mkdirSync(dir, { recursive: true });
      writeFileSync(join(dir, `${n}.bin`), randomBytes(bytes));
    }
  }
}

async function backUp() {
  const pod = new Pod(program, join(root, 'pod'), ['--listen', '127.0.0.1:0']);
  try {
    await pod.ready();
    await pod.run('init', '--name', 'Bench');
    writeFileSync(words, (await pod.run('recovery', 'kit')).words);
    await pod.call('folder.add', { dir: source, name: 'files' });
    await pod.call('folder.wait', { folder: 'files', timeout_ms: TIMEOUT_MS });
    mkdirSync(pin);
    await pod.run('pin', 'add', 'disk', pin);
  } finally {
    await pod.stop();
  }
  run('restic', 'init');
  run('restic', 'backup', source);
}

/** The seconds until a command's files are durable. @param {string} name @param {string[]} flags */
function restore(name, ...flags) {
  rmSync(out, { recursive: true, force: true });
  run('sync', '--file-system', root);
  const started = performance.now();
  run(name, ...flags);
  run('sync', '--file-system', root);
  const seconds = (performance.now() - started) / 1000;
  run('diff', '--recursive', '--exclude', '.rhizome', source, out);
  return seconds;
}

/** @param {number[]} values */
const median = (values) => Number(values.sort((a, b) => a - b)[Math.floor(values.length / 2)]);

try {
  writeFiles();
  await backUp();
  const rounds = Array.from({ length: RUNS }, () => ({
    own: restore(program, 'pin', 'extract', pin, 'files', '--to', out, '--words-file', words),
    restic: restore('restic', 'restore', `latest:${source}`, '--target', out),
  }));
  const [own, restic] = [median(rounds.map((it) => it.own)), median(rounds.map((it) => it.restic))];
  console.log(`Rhizome: ${own.toFixed(2)} s; restic: ${restic.toFixed(2)} s`);
  console.log(`times as fast: ${(restic / own).toFixed(2)}`);
} finally {
  rmSync(root, { recursive: true });
}

// Measures writes in a space with write rules against one without. See `docs/benchmarks.md`.
//
// Usage: node tests/bench/rules.mjs PATH-TO-RHIZOME [ROUNDS]

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';

const [program, rounds = '2000'] = process.argv.slice(2);
if (!program) throw new Error('usage: node tests/bench/rules.mjs PATH-TO-RHIZOME [ROUNDS]');

const RULE = { author: 'uid', create: ['writers'], update: ['author'], delete: ['author'] };
const PATTERNS = [0, 8, 128];

const folder = await mkdtemp(join(tmpdir(), 'rhizome-rules-'));
const options = ['run', '--no-lan', '--listen', '127.0.0.1:0', '--dir', folder];
const pod = spawn(program, options, { stdio: ['ignore', 'ignore', 'inherit'] });
const exited = once(pod, 'exit');

/** @param {string} method @param {object} body */
async function call(method, body) {
  const [socketPath, headers] = [join(folder, 'run/rhizome.sock'), { 'content-type': 'application/json' }];
  const sent = request({ socketPath, headers, method: 'POST', path: `/v1/${method}` });
  const [response] = await once(sent.end(JSON.stringify(body)), 'response');
  const { data, error } = JSON.parse(await text(response));
  if (error) throw new Error(`${method}: ${error.message}`);
  return data;
}

/** A space in which the last of so many patterns matches. @param {number} patterns */
async function createSpace(patterns) {
  const { id: space, member: uid } = await call('space.create', { name: `S${patterns}`, local: true });
  const names = Array.from({ length: patterns }, (_, n) => (n ? `other${n}` : 'rooms/*/messages'));
  await call('space.rules.set', { space, rules: Object.fromEntries(names.reverse().map((it) => [it, RULE])) });
  return { space, uid };
}

/**
 * The median latency in each space. The spaces take turns, so that they share any disturbance.
 * @param {{ space: string, uid: string }[]} spaces @param {string} op @param {number} size
 */
async function measure(spaces, op, size) {
  /** @type {number[][]} */
  const times = spaces.map(() => []);
  for (let round = 0; round < Number(rounds) / Math.sqrt(size); round += 1) {
    for (const turn of spaces.keys()) {
      const at = (round + turn) % spaces.length;
      const { space, uid } = spaces[at];
      const fields = op === 'delete' ? undefined : { uid, text: op.repeat(20) };
      const ops = Array.from({ length: size }, (_, n) => ({ op, path: `rooms/${size}/messages/${round}-${n}`, fields }));
      const started = performance.now();
      await call('data.batch', { space, ops, wait: 'committed' });
      times[at].push(performance.now() - started);
    }
  }
  return times.map((all) => all.sort((a, b) => a - b)[all.length >> 1]);
}

try {
  while (pod.exitCode === null && !(await call('pod.ping', {}).catch(() => false))) await pause(50);
  await call('identity.create', { name: 'Ana', device_name: 'laptop', kind: 'laptop' });
  const spaces = [];
  for (const patterns of PATTERNS) spaces.push(await createSpace(patterns));
  console.log('| write | no rules | 8 patterns | 128 patterns |\n| --- | ---: | ---: | ---: |');
  for (const size of [1, 100]) {
    for (const op of ['set', 'update', 'delete']) {
      const [base, ...ruled] = await measure(spaces, op, size);
      const ratios = ruled.map((ms) => `${(ms / base).toFixed(2)}×`);
      console.log(`| ${op}, batch of ${size} | ${base.toFixed(2)} ms | ${ratios.join(' | ')} |`);
    }
  }
} finally {
  pod.kill();
  await exited;
  await rm(folder, { recursive: true });
}

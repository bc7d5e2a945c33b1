// A folder has one holder, whoever asks at the same time and whoever died with it.

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { lock } from '../src/disks/lock.js';
import { Rhizome } from '../src/index.js';
import { until, untilOk } from './support/wait.js';

/** A number that no process has. */
const NOBODY = 2 ** 30;

test('a folder is taken once, given back, and taken from the dead', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  for (let round = 0; round < 3; round += 1) {
    const unlock = await lock(folder);
    const refusal = { code: 'failed-precondition', message: /this process already has/ };
    await assert.rejects(lock(folder), refusal);
    unlock();
  }
  writeFileSync(join(folder, 'lock-7'), `${NOBODY} 1`);
  (await lock(folder))();
  writeFileSync(join(folder, 'lock-9'), `${process.ppid} 1`);
  await assert.rejects(lock(folder), /is open in process \d+/);
  assert.deepEqual(readdirSync(folder).sort(), ['lock-8', 'lock-9']);
});

test('a process whose parent never asks how it ended holds nothing', { skip: process.platform !== 'linux' }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  // The shell becomes a program that asks nobody.
  const parent = spawn('sh', ['-c', 'sleep 0.1 & echo $!; exec sleep 60']);
  t.after(() => {
    parent.kill();
    rmSync(folder, { recursive: true, force: true });
  });
  const [said] = await once(parent.stdout, 'data');
  const state = () => /^State:\t(.)/m.exec(readFileSync(`/proc/${Number(said)}/status`, 'utf8'))[1];
  await until('the holder is a zombie', () => state() === 'Z');
  writeFileSync(join(folder, 'lock-1'), `${Number(said)} 1`);
  (await lock(folder))();
});

test('a number that comes again is not its old holder, and another thread is a holder', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, 'lock-1'), `${process.pid} 1`);
  const unlock = await lock(folder);
  const asks = `import('${new URL('../src/disks/lock.js', import.meta.url)}')
    .then(({ lock }) => lock(${JSON.stringify(folder)}))
    .then(() => 'taken', (error) => error.code)
    .then((said) => require('node:worker_threads').parentPort.postMessage(said));`;
  const said = await new Promise((resolve) => new Worker(asks, { eval: true }).once('message', resolve));
  unlock();
  assert.equal(said, 'failed-precondition');
});

const CONTAINER = ['--user', '--map-root-user', '--pid', '--fork', '--kill-child'];
const hasContainers = spawnSync('unshare', [...CONTAINER, 'true']).status === 0;

/** Says what came of taking the lock, and holds it until it is ended. */
const holds = (folder) => `import('${new URL('../src/disks/lock.js', import.meta.url)}')
  .then(({ lock }) => lock(${JSON.stringify(folder)}))
  .then(() => 'taken', (error) => error.id)
  .then((said) => setInterval(() => console.log(said), 10))`;

test('containers that share a folder see each other, also where the way to it is long', { skip: !hasContainers }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), `rhizome-${'long'.repeat(40)}`));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const begin = async () => {
    const child = spawn('unshare', [...CONTAINER, process.execPath, '-e', holds(folder)]);
    t.after(() => child.kill('SIGKILL'));
    const [said] = await once(child.stdout, 'data');
    return { child, said: String(said).split('\n')[0] };
  };
  const [first, second] = [await begin(), await begin()];
  assert.deepEqual([first.said, second.said], ['taken', 'RZ-0305']);
  first.child.kill('SIGKILL');
  await once(first.child, 'close');
  // Its number, 1, is that of a process that lives here.
  const unlock = await untilOk('the lock is free', () => lock(folder));
  unlock();
  assert.deepEqual(readdirSync(folder), ['lock-2']);
});

test('a thread that was ended holds nothing', { skip: process.platform !== 'linux' }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const worker = new Worker(holds(folder), { eval: true, stdout: true });
  await once(worker.stdout, 'data');
  await worker.terminate();
  (await lock(folder))();
});

test('where the lock kept nobody away, whoever comes second writes nothing over the other', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const notes = (rhizome) => rhizome.connect('org.example.twice').collection('notes');
  const one = await Rhizome.open(folder);
  await notes(one).doc('a').set({});
  rmSync(join(folder, 'lock-1'));
  const other = await Rhizome.open(folder);
  await notes(one).doc('b').set({});
  for (const id of ['x', 'y']) await assert.rejects(notes(other).doc(id).set({}), /another program wrote/);
  await notes(one).doc('c').set({});
  await Promise.all([other.close(), one.close()]);
  const again = await Rhizome.open(folder);
  assert.deepEqual((await notes(again).get()).map(({ id }) => id), ['a', 'b', 'c']);
  await again.close();
});

test('nothing is acknowledged that went into a file which somebody replaced', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const rhizome = await Rhizome.open(folder);
  const notes = rhizome.connect('org.example.synced').collection('notes');
  await notes.doc('a').set({});
  // So do tools that keep folders alike.
  for (const name of readdirSync(join(folder, 'store'))) {
    copyFileSync(join(folder, 'store', name), join(folder, 'copy'));
    renameSync(join(folder, 'copy'), join(folder, 'store', name));
  }
  await assert.rejects(notes.doc('b').set({}), /another program wrote/);
  await rhizome.close();
});

test('a program that ends with a folder open leaves nothing in it that cannot be copied', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  spawnSync(process.execPath, ['-e', `${holds(folder)}.then(() => process.exit())`]);
  assert.deepEqual(readdirSync(folder), ['lock-1']);
});

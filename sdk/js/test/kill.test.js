// Whatever was acknowledged is there after the program was killed.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import fs, { mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Rhizome } from '../src/index.js';

const WRITER = fileURLToPath(new URL('writer.js', import.meta.url));

/** Acknowledged writes in all, and how often the writer is killed meanwhile. */
const [WRITES, KILLS] = [1000, 5];

/** Runs the writer until it has acknowledged `count` writes, then kills it. */
async function killed(folder, from, count) {
  const writer = spawn(process.execPath, [WRITER, folder, String(from)], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = new Promise((resolve) => writer.once('exit', resolve));
  let acknowledged = from;
  for await (const line of createInterface({ input: writer.stdout })) {
    acknowledged = Number(line) + 1;
    if (acknowledged >= from + count) writer.kill('SIGKILL');
  }
  await ended;
  return acknowledged;
}

// What a killed program wrote the system still has; a power cut leaves only what was synced.
test('a write is acknowledged behind its fdatasync', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const rhizome = await Rhizome.open(folder);
  const calls = [];
  for (const name of ['writeSync', 'fdatasyncSync']) {
    const real = fs[name];
    t.mock.method(fs, name, (file, ...rest) => calls.push([name, file]) && real(file, ...rest));
  }
  syncBuiltinESMExports();
  await rhizome.connect('org.example.kill').doc('notes/1').set({ n: 1 });
  t.mock.restoreAll();
  syncBuiltinESMExports();
  await rhizome.close();
  const [, segment] = calls[0];
  assert.deepEqual(calls.slice(-2), [['writeSync', segment], ['fdatasyncSync', segment]]);
});

test('no acknowledged write is lost when the program is killed', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  let next = 0;
  for (let kill = 0; kill < KILLS; kill += 1) next = await killed(folder, next, WRITES / KILLS);
  assert.ok(next >= WRITES, `${next} writes`);
  const rhizome = await Rhizome.open(folder);
  const notes = await rhizome.connect('org.example.kill').collection('notes').get();
  const found = new Set(notes.map((note) => note.data.n));
  for (let n = 0; n < next; n += 1) assert.ok(found.has(n), `write ${n} is lost`);
  await rhizome.close();
});

test('a program that exits without waiting keeps what it wrote', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const program = `
    import { Rhizome } from '${new URL('../src/index.js', import.meta.url)}';
    process.on('exit', () => notes.doc('first-handler').set({}));
    const notes = (await Rhizome.open(process.argv[1])).connect('org.example.kill').collection('notes');
    process.on('exit', () => notes.doc('last-handler').set({}));
    notes.doc('before').set({});
    process.exit();`;
  execFileSync(process.execPath, ['--input-type=module', '--eval', program, folder]);
  const rhizome = await Rhizome.open(folder);
  const notes = await rhizome.connect('org.example.kill').collection('notes').get();
  await rhizome.close();
  assert.deepEqual(notes.map(({ id }) => id), ['before', 'first-handler', 'last-handler']);
});

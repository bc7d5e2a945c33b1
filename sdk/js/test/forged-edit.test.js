// A text edit that makes Automerge panic must not disable the WebAssembly replica.
// `sdk/wasm/src/tests/forged_edit.rs` wrote the store, with throwaway keys, and its hash.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MemoryDisk } from '../src/disks/memory.js';
import { Pod } from '../src/pod.js';
import { Rhizome } from '../src/rhizome.js';

const store = JSON.parse(readFileSync(new URL('forged-edit.json', import.meta.url), 'utf8'));
const bytes = (base64) => new Uint8Array(Buffer.from(base64, 'base64'));

test('a replica rejects a forged edit as a native pod does, and keeps working', async (t) => {
  const disk = new MemoryDisk();
  disk.keepIdentity(bytes(store.genesis), bytes(store.keys));
  for (const [name, content] of Object.entries(store.files)) disk.create(name, [bytes(content)]);
  const guarded = t.mock.method(Reflect, 'apply');

  // Each opening folds the edit again. A stack that traps left in use would overflow.
  const openings = 200;
  for (let n = 1; n < openings; n += 1) await new Rhizome(await Pod.open(disk)).close();
  const rhizome = new Rhizome(await Pod.open(disk));
  t.after(() => rhizome.close());
  assert.ok(guarded.mock.calls.filter(({ error }) => error instanceof WebAssembly.RuntimeError).length >= openings);
  assert.deepEqual(await rhizome.ask('data.hash', '{}'), store.hash);

  const note = rhizome.connect('org.rhizome.pod').doc('notes/1');
  await (await note.text('title')).splice(4, 0, '!');
  assert.equal((await note.get()).data.title, 'abcd!');
});

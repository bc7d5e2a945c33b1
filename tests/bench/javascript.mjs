// How fast the npm package is in Node, beside the floor of the same run: an append with fdatasync.
//
//   cargo verify size                              builds the package
//   node tests/bench/javascript.mjs [DOCUMENTS]    10,000 if none are said

import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import * as firestore from '../../sdk/js/src/firestore/index.js';
import { Rhizome } from '../../sdk/js/src/index.js';

const DOCUMENTS = Number(process.argv[2] ?? 10_000);
const WRITES = 300;
const READS = 1_000;
const BATCH = 500;
const LETTERS = 100_000;
const KEYS = 100;
// Enough to include a compaction.
const KEYSTROKES = 1_200;

const folder = mkdtempSync(join(tmpdir(), 'rhizome-bench-'));

/** Prints p50, p99 and rate of something that is done `count` times. Returns the times in order. */
async function measure(what, count, act) {
  const times = [];
  for (let n = 0; n < count; n += 1) {
    const begun = performance.now();
    await act(n);
    times.push(performance.now() - begun);
  }
  const rate = (count * 1_000) / times.reduce((all, one) => all + one, 0);
  const sorted = times.toSorted((one, other) => one - other);
  const [p50, p99] = [0.5, 0.99].map((part) => sorted[Math.floor(part * count)].toFixed(3));
  console.log(`${what.padEnd(44)} p50 ${p50} ms   p99 ${p99} ms   ${rate.toFixed(0)}/s`);
  return times;
}

const file = openSync(join(folder, 'floor'), 'w');
const line = Buffer.alloc(400, 'x');
await measure('baseline: 400 bytes and fdatasync', WRITES, () => {
  writeSync(file, line);
  fdatasyncSync(file);
});
closeSync(file);

let rhizome = await Rhizome.open(join(folder, 'pod'));
let notes = rhizome.connect('org.example.bench').collection('notes');
const note = (n) => ({ title: `Note ${n}`, n, tags: ['a', 'b'], done: n % 2 === 0 });
await measure('durable write of one document', WRITES, (n) => notes.doc(`one-${n}`).set(note(-1)));
await measure(`batch of ${BATCH}`, Math.ceil(DOCUMENTS / BATCH), (part) => {
  const batch = rhizome.connect('org.example.bench').batch();
  for (let n = part * BATCH; n < (part + 1) * BATCH; n += 1) batch.set(notes.doc(`${n}`), note(n));
  return batch.commit();
});
await rhizome.close();

await measure(`open with ${DOCUMENTS.toLocaleString('en')} documents`, 1, async () => {
  rhizome = await Rhizome.open(join(folder, 'pod'));
});
notes = rhizome.connect('org.example.bench').collection('notes');
await measure('get by id', READS, (n) => notes.doc(`${n % DOCUMENTS}`).get());
const find = (n) => notes.where('n', '==', n % DOCUMENTS).get();
await measure('query by field, before indexing', 1, find);
// The index is built when there is time.
await pause(100 + DOCUMENTS / 10);
await measure('query by field', READS, find);
const page = (n) => notes.where('done', '==', true).orderBy('n', 'desc').limit(10).get();
await page(0);
await pause(100 + DOCUMENTS / 10);
await measure('filter, sort, limit 10', READS, page);
await notes.doc('long').set({ body: 'ten words '.repeat(LETTERS / 10) });
const text = await notes.doc('long').text('body');
// As a text field does: it edits, and asks what others did.
const typed = await measure(`keystroke in ${LETTERS.toLocaleString('en')} characters`, KEYSTROKES, async (n) => {
  await text.splice(LETTERS / 2 + n, 0, 'a');
  await text.refresh();
});
for (const count of [KEYS, KEYSTROKES]) {
  const sorted = typed.slice(0, count).sort((one, other) => one - other);
  const slowest = sorted.at(-1);
  const ratio = (slowest / sorted[count / 2]).toFixed(1);
  const which = `number ${typed.indexOf(slowest) + 1}, ${slowest.toFixed(1)} ms`;
  console.log(`${`slowest of ${count} / median (goal: 30)`.padEnd(44)} ${ratio}   ${which}`);
}
await rhizome.close();

const instance = () => firestore.initializeFirestore({ options: {} }, { localCache: firestore.memoryLocalCache() });
const shared = (db) => firestore.doc(db, 'notes/shared');
const comeAndGo = async () => {
  const db = instance();
  await firestore.getDoc(shared(db));
  await firestore.terminate(db);
};
await measure('Firestore: open, read, terminate', KEYS, comeAndGo);
const [writer, listener] = [instance(), instance()];
let heard;
await new Promise((first) => firestore.onSnapshot(shared(listener), () => (heard ?? first)()));
await measure('Firestore: same, with a replica running', KEYS, comeAndGo);
await measure('Firestore: listener in another instance', KEYS, (n) => {
  return Promise.all([new Promise((hear) => (heard = hear)), firestore.setDoc(shared(writer), { n })]);
});
await Promise.all([writer, listener].map(firestore.terminate));
rmSync(folder, { recursive: true });

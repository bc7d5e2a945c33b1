// Logs that real pods wrote and folded give the same hashes when the package's replica folds them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { Random } from '../../../tests/spec/differential/random.mjs';
import { Rhizome } from '../src/index.js';
import { NativePod, skip, until } from './native.js';

const app = 'org.example.replay';
const ROUNDS = process.env.RHIZOME_LONG ? 20 : 2;
const PATHS = ['notes/a', 'notes/ü', 'notes/a/below/__id7__'];

/** Where processors and word sizes might differ: rounding, overflow, the sign of NaN, numbers beyond 32 bits. */
const double = ($double) => ({ $double });
const NUMBERS = [0.1, 1 / 3, 5e-324, 1.7e308, -7, 2 ** 53 - 1, ...['NaN', '-0', 'Infinity', '-Infinity'].map(double)];
const VALUES = [...NUMBERS, null, '🥛', { $bytes: 'AP8=' }, { $geo: [46.9, 7.4] }, { $vector: [0.1, 2] }, { a: [1, {}] }];

/** A second real pod of the same identity, which does not order. */
async function secondPod(t, first) {
  const pod = await NativePod.empty(t);
  await first.link(async ({ code, showDigits }, at) => {
    for await (const { event, digits } of pod.lines('device.join', { code, at, name: 'phone', kind: 'phone' })) {
      if (event === 'digits') showDigits(digits);
    }
  });
  return pod;
}

/** Changes every document in every way. */
async function write(pod, random) {
  const ask = (method, path, request) => pod.ask(method, { app, path, ...request });
  for (const path of PATHS) {
    const fields = { title: random.next(), 'deep.value': random.pick(VALUES), seen: { $serverTime: true } };
    for (const operation of ['increment', 'minimum', 'maximum']) {
      fields[`${operation}${random.between(0, 2)}`] = { [`$${operation}`]: random.pick(NUMBERS) };
    }
    fields.tags = { [random.pick(['$arrayUnion', '$arrayUnion', '$arrayRemove'])]: [random.pick(VALUES)] };
    await ask('data.update', path, { fields });
    const at = random.between(0, 5);
    await ask('text.edit', path, { field: 'text', changes: [{ at, delete: 1, insert: random.pick(['ä🥛', 'tea']) }] });
    await ask('text.edit', path, { field: 'text', marks: [{ at, length: 3, name: 'size', value: random.next() }] });
    await ask('list.edit', path, { field: 'list', changes: [{ at: at % 2, insert: [random.pick(VALUES)] }] });
  }
}

/** Both write, and neither hears the other until both are done. */
async function writeApart(laptop, phone, random, round) {
  const [gone, contested, claimed] = ['gone', 'contested', 'claimed'].map((name) => `${name}/${round}`);
  const batch = (pod, ...ops) => pod.ask('data.batch', { app, ops });
  await batch(laptop, ...[gone, contested].map((path) => ({ op: 'set', path, fields: { n: 0.1 } })));
  await agree([laptop, phone]);
  await phone.stop();
  await write(laptop, random);
  await batch(laptop, { op: 'delete', path: gone }, { op: 'delete', path: contested });
  await batch(laptop, { op: 'create', path: claimed, fields: { by: 'laptop' } });
  await laptop.stop();
  await phone.run();
  await write(phone, random);
  await batch(phone, { op: 'update', path: contested, fields: { n: { $increment: 0.2 } } });
  await batch(phone, { op: 'create', path: claimed, fields: { by: 'phone' } });
  await laptop.run();
  await agree([laptop, phone]);
}

/** Two transactions on one reading: the first takes effect, the second does not. */
async function transact(pod, path) {
  const { version } = (await pod.ask('data.get', { app, path, level: 'committed' })).document;
  const ops = [{ op: 'update', path, fields: { turns: { $increment: 1 } } }];
  const attempt = async () => {
    let end;
    // Pods that have just started may be between two connections.
    await until('the laptop is reached', async () => {
      end = await pod.ask('data.batch', { app, ops, reads: [{ path, version }] }).then(() => 'ok', ({ code }) => code);
      return end !== 'unavailable';
    });
    return end;
  };
  assert.deepEqual((await Promise.all([attempt(), attempt()])).sort(), ['aborted', 'ok']);
}

/** Waits until all have equal hashes. */
async function agree(devices) {
  let hashes;
  await until('they agree', async () => {
    hashes = await Promise.all(devices.map((one) => one.ask('data.hash', one instanceof NativePod ? {} : '{}')));
    return hashes.every((one) => isDeepStrictEqual(one, hashes[0]));
  }).catch((error) => assert.fail(`${error.message}: ${JSON.stringify(hashes, null, 2)}`));
}

test('the replica in WebAssembly folds the logs of real pods to the same hashes', { skip }, async (t) => {
  const laptop = await NativePod.start(t);
  const phone = await secondPod(t, laptop);
  const random = new Random(1);
  for (const path of PATHS) await laptop.ask('data.set', { app, path, fields: { text: 'milk, eggs', list: [0.5] } });
  for (const [n, $increment] of NUMBERS.entries()) {
    const each = (value) => Object.fromEntries(NUMBERS.map((number, at) => [`n${at}`, value(number)]));
    await laptop.ask('data.set', { app, path: `sums/${n}`, fields: each((number) => number) });
    await laptop.ask('data.update', { app, path: `sums/${n}`, fields: each(() => ({ $increment })) });
  }
  for (let round = 0; round < ROUNDS; round += 1) {
    await writeApart(laptop, phone, random, round);
    await transact(phone, random.pick(PATHS));
  }
  const contested = (await laptop.ask('conflict.list', { app })).documents.map(({ path }) => path);
  assert.ok(PATHS.every((path) => contested.includes(path)), 'the edits were concurrent');

  const script = await laptop.link((options) => Rhizome.join(undefined, { as: 'script', ...options }));
  t.after(() => script.close());
  await agree([laptop, phone, script]);
  const asked = { app, path: 'sums/0' };
  const { entries } = await script.ask('data.history', JSON.stringify(asked));
  assert.equal(entries.length, 2, 'it folded the events, and did not begin at a checkpoint');
});

// Event streams and reducers, on real replicas and through a pod.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Rhizome, reduce } from '../src/index.js';
import { Dice } from '../src/test/dice.js';
import { testCluster } from '../src/test/index.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, skip, until } from './native.js';
import { FAULTS, TOTAL, cli, granted } from './views-support.js';

const APP = 'org.example.trip';

/** Lists the payloads, so that any change of order shows. */
const trace = (from, more) =>
  reduce({ name: 'trace', version: 1, from, init: [], on: { add: (all, { data }) => [...all, data] }, ...more });

test('incremental states equal a replay, across partitions, edits and groups', async () => {
  for (let seed = 1; seed <= (process.env.RHIZOME_LONG ? 200 : 2); seed += 1) {
    const groups = [await testCluster({ seed }), await testCluster({ seed: seed + 1000 })];
    const streams = ['a', 'b'].map((device) => [0, 0, 1].map((group, at) => groups[group][device].stream(`s${at}`)));
    const [dice, live] = [new Dice(seed), streams.map((from) => trace(from))];
    for (let n = 0; n < 40; n += 1) {
      const [device, at, action] = [2, 3, 8].map((count) => dice.pick([...Array(count).keys()]));
      const { a, b, net, time } = groups[at >> 1];
      time.pass(dice.pick([0, 1, 50]));
      const [first] = await [a, b][device].collection(`rhizome.events/s${at}/items`).orderBy('data').limit(1).get();
      if (action === 0) net.partition([a], [b]);
      else if (action === 1) net.heal();
      else if (action === 2) await (n % 2 ? first?.ref.delete() : first?.ref.update({ data: n }));
      else await streams[device][at].emit('add', n, { key: dice.pick(['', '__proto__']) });
      await net.settle();
      const replayed = await trace(streams[device], { name: 'replay', version: n }).get();
      assert.deepEqual((await live[device].get()).states, replayed.states, `seed ${seed}, step ${n}`);
    }
    for (const { net } of groups) await net.healAndSettle();
    assert.deepEqual(await live[0].verify(), { ...(await live[1].verify()), ok: true });
    for (const { close } of groups) await close();
  }
});

test('states are cached across restarts, and survive pruning and compaction', async (t) => {
  const folder = emptyFolder(t);
  const session = async (work) => {
    const rhizome = await Rhizome.open(folder);
    const db = rhizome.connect(APP);
    const reducer = trace([db.stream('s')]);
    await work?.(rhizome, db, reducer);
    const { state, applied } = await reducer.get();
    await rhizome.close();
    return [state.join(''), applied];
  };
  const emit = (_, db) => [1, 2, 3].reduce((batch, n) => batch.emit(db.stream('s'), 'add', n), db.batch()).commit();
  assert.deepEqual(await session(emit), ['123', 3]);
  assert.deepEqual(await session(), ['123', 0]);
  assert.equal((await session((rhizome) => rhizome.forgetHistory()))[0], '123');
  await session((_, __, reducer) => reducer.compact());
  assert.equal((await session(emit))[0], '123123');
  await session((_, db) => assert.rejects(trace([db.stream('s')], { version: 2 }).get(), /does not migrate/));
});

test('compaction loses nothing to another version, and follows the grant', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const emit = (stream, type, data) => pod.ask('stream.emit', { app: APP, stream, type, data, wait: 'committed' });
  const db = await granted(t, pod, { app: APP, write: ['rhizome.events'] });
  await emit('a', 'add', 1);
  await emit('b', 'newer', 2);
  const from = [db.stream('a'), db.stream('b')];
  await assert.rejects(trace(from).compact(), /unknown type `newer`/);
  const add = (all, { data }) => [...all, data];
  assert.equal(await trace(from, { version: 2, on: { add, newer: add } }).compact(), 2);
  const narrow = await granted(t, pod, { app: APP, read: ['rhizome.events/a/items'] });
  await assert.rejects(trace([narrow.stream('a')]).get(), /permission to read `rhizome.events\/a\/snapshot`/);

  const total = { app: APP, name: 'total' };
  const install = (bytes) =>
    pod.ask('reducer.add', { ...total, module: bytes.toString('base64'), from: [{ app: APP, stream: 'costs' }] });
  await install(readFileSync(TOTAL));
  await emit('costs', 'paid', { cents: 5 });
  await pod.ask('reducer.compact', total);
  const withoutMigrate = readFileSync(FAULTS);
  withoutMigrate.write('x', withoutMigrate.indexOf('migrate'));
  await assert.rejects(install(withoutMigrate), /does not migrate/);
  assert.deepEqual((await pod.ask('reducer.get', total)).states, { '': 5 });
  for (const accepted of [TOTAL, FAULTS]) await install(readFileSync(accepted));
});

test('a faulty reducer stops alone', async (t) => {
  const { a, b, net, close } = await testCluster();
  t.after(close);
  let [heard, calls] = [undefined, 0];
  trace([b.stream('s')]).watch(({ state }) => (heard = state.join()));
  const fails = async (reducer, message) => {
    await assert.rejects(new Promise((resolve, reject) => reducer.watch(resolve, reject)), { id: 'RZ-0603', message });
    await reducer.close();
  };
  await a.stream('s').emit('add', 1);
  const script = (add) => trace([a.stream('s')], { on: { add } });
  await fails(script(() => JSON.parse('{')), /stopped at event s\/\w+: .*JSON/);
  await fails(script(() => {}), /must return the state/);
  await fails(script(() => 'é'.repeat(600_000)), /state exceeds/);
  const impure = script(() => (calls += 1));
  await impure.get();
  assert.equal((await impure.verify()).ok, false);
  const reasons = { loop: /ran for more/, crash: /unreachable/, grow: /bounds/, big: /exceeds/, garbage: /invalid state/ };
  for (const [name, reason] of Object.entries(reasons)) {
    await a.stream(name).emit('any');
    await fails(reduce({ wasm: readFileSync(FAULTS), from: [a.stream(name)], timeoutMs: name === 'loop' ? 500 : 30_000 }), reason);
  }
  const greedy = readFileSync(FAULTS);
  greedy[greedy.indexOf(Buffer.from([1, 1, 0x80, 8])) + 3] = 9;
  await assert.rejects(reduce({ wasm: greedy, from: [a.stream('s')] }).get(), /64 MiB/);
  await a.stream('s').emit('add', 2);
  await net.settle();
  await until('the other reducer continues', () => heard === '1,2');
});

test('a pod runs modules on request, and a looping one stops alone', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const emit = (stream, cents) => pod.ask('stream.emit', { app: APP, stream, type: 'paid', data: { cents } });
  cli(pod, 'reducer', 'add', TOTAL, '--from', `${APP}/loop`);
  cli(pod, 'reducer', 'add', FAULTS, '--from', `${APP}/loop`, '--fuel', '100000');
  const lines = pod.lines('reducer.watch', { app: APP, name: 'total' });
  assert.deepEqual((await lines.next()).value.states, {});
  await emit('loop', 5);
  assert.deepEqual((await lines.next()).value.states, { '': 5 });
  assert.match(cli(pod, 'reducer', 'get', 'faults').error.message, /stopped at event loop\/\w+: it ran out of fuel/);
  await emit('loop', 7);
  assert.deepEqual((await lines.next()).value.states, { '': 12 });
  await lines.return();
  await pod.stop();
  await pod.run();
  assert.deepEqual(cli(pod, 'reducer', 'get', 'total').data, { states: { '': 12 }, pending: 0, skipped: [], applied: 0 });
  assert.match(cli(pod, 'reducer', 'compact', 'total', '--yes').error.message, /`faults` needs the same events/);
  cli(pod, 'reducer', 'remove', 'faults');
  assert.equal(cli(pod, 'reducer', 'compact', 'total').error.id, 'RZ-0006');
  assert.deepEqual(cli(pod, 'reducer', 'compact', 'total', '--yes').data, { events: 2 });
});

test('streams and caches follow an app’s grant', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const other = { app: 'org.example.other', stream: 's' };
  const db = await granted(t, pod, { app: APP, write: ['rhizome.events'], read: [`/${other.app}/rhizome.events`] });
  let heard;
  const from = [db.stream('s'), db.stream('s', other)];
  const stop = trace(from).watch(({ state }) => (heard = state.join()));
  await pod.ask('stream.emit', { ...other, type: 'add', data: 1 });
  await from[0].emit('add', 2);
  await until('both apps’ events are folded', () => heard === '1,2');
  stop();
  const denied = { code: 'permission-denied' };
  await assert.rejects(from[1].emit('add', 3), denied);
  cli(pod, 'reducer', 'add', TOTAL, '--from', `${APP}/s`);
  const narrow = await granted(t, pod, { app: APP, read: ['rhizome.reducers'] });
  await assert.rejects(trace([narrow.stream('s')]).get(), denied);
  await assert.rejects(narrow.ask('reducer.get', '"name":"total"'), denied);
  await assert.rejects(narrow.ask('stream.emit', '"stream":"s","type":"add"'), denied);
  const cached = async (client) => (await client.ask('cache.read', '"name":"js/trace/s"')).entries;
  assert.deepEqual([await cached(db), await cached(narrow)], [{ '': '[1,2]' }, {}]);
});

test('events keep their order when their device is linked', { skip }, async (t) => {
  const [pod, folder] = [await NativePod.start(t), emptyFolder(t)];
  const alone = await Rhizome.open(folder);
  for (const n of [1, 2, 3]) await alone.connect(APP).stream('s').emit('add', n);
  await alone.close();
  const linked = await pod.link((options) => Rhizome.join(folder, options));
  const { state } = await trace([linked.connect(APP).stream('s')]).get();
  await linked.close();
  assert.deepEqual(state, [1, 2, 3]);
});

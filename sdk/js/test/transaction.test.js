// Transactions of the package's own API, on two devices.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { increment } from '../src/index.js';
import { testCluster } from '../src/test/index.js';
import { TIMEOUT_MS } from './support/wait.js';

async function cluster(t) {
  const made = await testCluster();
  t.after(made.close);
  return made;
}

test('of two devices that claim a name at once, one gets it', async (t) => {
  const { a, b, net } = await cluster(t);
  const claim = (db, by) =>
    db.transaction(async (transaction) => {
      const taken = await transaction.get(db.doc('names/ana'));
      if (!taken) transaction.set(db.doc('names/ana'), { by });
      return taken?.data.by ?? by;
    });
  const owners = await Promise.all([claim(a, 'a'), claim(b, 'b')]);
  await net.settle();
  const { by } = (await b.doc('names/ana').get()).data;
  assert.deepEqual(owners, [by, by]);
});

test('a transaction sees earlier writes, and begins again when what it only read was changed', async (t) => {
  const { a, b } = await cluster(t);
  await b.doc('counts/one').set({ n: 1 });
  const seen = [];
  await b.transaction(async (transaction) => {
    const { n } = (await transaction.get(b.doc('counts/one'))).data;
    if (seen.push(n) === 1) await a.doc('counts/one').update({ n: 10 });
    transaction.set(b.doc('counts/copy'), { n });
  });
  const { data, durability } = await b.doc('counts/copy').get();
  assert.deepEqual([seen, data, durability], [[1, 10], { n: 10 }, 'committed']);
});

test('a transaction that fails writes nothing, and says why', async (t) => {
  const { a, b, net } = await cluster(t);
  const one = a.doc('counts/one');
  await one.set({ n: 0 });
  const disturbed = async (transaction) => {
    await transaction.get(one);
    await one.update({ n: increment(1) });
    transaction.delete(one);
  };
  await assert.rejects(a.transaction(disturbed, { maxAttempts: 2 }), { code: 'aborted' });
  await assert.rejects(a.transaction((it) => it.delete(one).get(one)), { code: 'invalid-argument' });
  await assert.rejects(a.transaction((it) => it.get(b.doc(one.path))), { code: 'invalid-argument' });
  await assert.rejects(a.transaction((it) => it.delete(one) && Promise.reject(new RangeError())), RangeError);
  net.partition([a], [b]);
  await assert.rejects(b.transaction((it) => it.delete(b.doc(one.path))), { code: 'unavailable' });
  await net.healAndSettle();
  assert.deepEqual((await one.get()).data, { n: 2 });
});

test('a transaction begins again if what it is to update went meanwhile', async (t) => {
  const { a } = await cluster(t);
  const job = a.doc('jobs/one');
  await job.set({ done: false });
  const taken = await a.transaction(async (transaction) => {
    if (!(await transaction.get(job))) return false;
    await a.transaction((other) => other.delete(job));
    transaction.update(job, { done: true });
    return true;
  });
  assert.equal(taken, false);
});

test('a function that throws over two documents which never were so at once is called again', async (t) => {
  const { a } = await cluster(t);
  const [one, two] = [a.doc('pairs/one'), a.doc('pairs/two')];
  await a.transaction(async (transaction) => {
    const hasOne = Boolean(await transaction.get(one));
    if (!hasOne) await a.transaction((other) => other.set(one, {}).set(two, {}));
    assert.equal(Boolean(await transaction.get(two)), hasOne);
  });
});

test('a write that comes after the end of its transaction is refused', async (t) => {
  const { a } = await cluster(t);
  const ended = await a.transaction((transaction) => transaction);
  assert.throws(() => ended.set(a.doc('notes/late'), {}), /has ended/);
});

test('transactions that meet each other end though a test has faked timers', { timeout: TIMEOUT_MS }, async (t) => {
  const { a } = await cluster(t);
  const counter = a.doc('counters/1');
  await counter.set({ n: 0 });
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const add = async (transaction) => transaction.set(counter, { n: (await transaction.get(counter)).data.n + 1 });
  await Promise.all([a.transaction(add), a.transaction(add)]);
  assert.equal((await counter.get()).data.n, 2);
});

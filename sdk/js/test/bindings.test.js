// The parts of the framework bindings that need no DOM.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { get } from 'svelte/store';
import { effectScope, ref } from 'vue';
import { applyEdit, editsOf } from '../src/bindings/edits.js';
import { requestObservers } from '../src/request-observers.js';
import * as svelte from '../src/svelte/index.js';
import { testCluster } from '../src/test/index.js';
import * as vue from '../src/vue/index.js';
import { eventually } from './spaces-support.js';

test('optimistic edits cover nested strings and numbers, and leave the original alone', () => {
  const data = { n: 1, map: { 'a.b': 'x' }, list: [{ text: 'x' }] };
  const before = structuredClone(data);
  for (const [op, fields, changed] of [
    ['update', { 'map.`a.b`': 'y', n: 2 }, { map: { 'a.b': 'y' }, n: 2 }],
    ['set', { 'a.b': 'y' }, { 'a.b': 'y' }],
    ['set', { list: [{ text: 'y' }] }, { list: [{ text: 'y' }] }],
    ['update', { n: { $increment: 1 }, list: ['a', 'b'], map: null }, {}],
    ['delete', undefined, {}],
  ]) {
    const edited = editsOf({ op, fields }, data).reduce(applyEdit, data);
    assert.deepEqual(edited, { ...before, ...changed });
  }
  assert.deepEqual(data, before);
});

test('Vue and Svelte follow a space, report errors and unsubscribe', async (t) => {
  const { a, b, pods, close } = await testCluster({ people: 2 });
  t.after(close);
  const [scope, source, presence] = [effectScope(), ref(), b.presence('notes/1')];
  const [{ doc, isLoading, error }, { spaces }, { peers }, status] = scope.run(() => [
    vue.useDoc(source), vue.useSpaces(pods[1]), vue.usePeers(presence), vue.useSyncStatus(pods[1]),
  ]);
  const stores = [
    svelte.queryStore(b.collection('notes')), svelte.spacesStore(pods[1]),
    svelte.peersStore(presence), svelte.syncStatusStore(pods[1]),
  ];
  const stops = stores.map((store) => store.subscribe(() => {}));
  assert.deepEqual([isLoading.value, get(stores[0]).isLoading], [true, true]);
  source.value = b.doc('notes/1');
  await Promise.all([a.doc('notes/1').set({ n: 1 }), a.presence('notes/1').set('here')]);
  const expected = [1, 'Test', 'here', false];
  await eventually(() => {
    return [doc.value.data.n, spaces.value[0].name, peers.value[0].value, status.value.removed];
  }, expected);
  await eventually(() => {
    const [{ docs }, { spaces }, { peers }, { removed }] = stores.map((store) => get(store));
    return [docs[0].data.n, spaces[0].name, peers[0].value, removed];
  }, expected);

  source.value = b.doc('notes/1');
  assert.equal(isLoading.value, false);
  source.value = b.doc('notes/a/b');
  assert.equal(doc.value, undefined);
  await eventually(() => error.value.code, 'invalid-argument');
  assert.throws(() => svelte.docStore('notes/1'), /expected a document reference/);
  assert.throws(() => svelte.reductionStore({ init: 0 }), /expected the result of `reduce/);
  scope.stop();
  for (const stop of stops) stop();
  assert.equal(get(svelte.queryStore(b.collection('notes'))).docs.length, 1);
  await eventually(() => requestObservers().size, 0);
});

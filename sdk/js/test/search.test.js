// Ranked search in the WebAssembly replica.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from '../src/test/index.js';

test('search ranks, highlights, and follows the edits of another device', async (t) => {
  const { a, b, net, close } = await testCluster();
  t.after(close);
  for (let n = 0; n < 12; n++) await a.doc(`notes/${n}`).set({ body: '🥛 Oat milk' });
  await a.doc('lists/shop').set({ title: 'Milk' });
  const { hits, total } = await a.search('milk', { limit: 2 });
  assert.deepEqual([total, ...hits.map((hit) => hit.path)], [13, 'lists/shop', 'notes/0']);
  assert.deepEqual(hits[0].titleMatches, [{ start: 0, end: 4 }]);
  assert.deepEqual([hits[1].excerpt, hits[1].matches], ['🥛 Oat milk', [{ start: 7, end: 11 }]]);

  await net.settle();
  await b.doc('notes/0').update({ body: 'Tea' });
  await net.settle();
  const later = await a.search('mlik', { collections: ['notes'], offset: 10 });
  assert.deepEqual([later.total, later.approximate, later.hits.length], [11, true, 1]);
  await assert.rejects(a.search('milk', { limt: 1 }), /unknown option/);
});

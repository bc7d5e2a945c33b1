// Joined words, from the merged text and each device's own.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';

const { findOverlaps, repairBox } = await load('app/notes/overlaps/find.ts');

const find = (merged, ...texts) => findOverlaps(merged, texts.map((text) => ({ text })));
const words = (...texts) =>
  find(...texts).map(({ word, wordings }) => [word, ...wordings.map(({ text }) => text)].join(' '));

test('a joined word is found with its wordings', () => {
  assert.deepEqual(words('at 8am10am.', 'at 8am.', 'at 10am.', 'at 9am.'), ['8am10am. 8am. 10am.']);
  assert.deepEqual(words('at 810am', 'at 8am', 'at 10am'), ['810am 8am 10am']);
  assert.deepEqual(words('pay 950950', 'pay 950', 'pay 950'), ['950950 950 950']);
  assert.deepEqual(words('call Benmail Ana', 'call Ben', 'mail Ana'), ['Benmail Ben mail']);
});

test('separate edits and words that a device has seen are not marked', () => {
  assert.deepEqual(words('bus 8am', 'bus 9am', 'train 8am'), []);
  assert.deepEqual(words('milk\neggs\nrice', 'milk\neggs', 'milk\nrice'), []);
  assert.deepEqual(words('a teapot b', 'a tea', 'pot', 'teapot b'), []);
  assert.deepEqual(words('teapot', 'tea', 'pot', `${'a '.repeat(1100)}teapot`), []);
});

test('a doubled checkbox keeps one mark', () => {
  for (const [first, second, kept] of ['xxx', '   ', ' xx', 'X X']) {
    const line = (mark) => `- [${mark}] milk`;
    const merged = line(first + second);
    const cuts = find(merged, line(first), line(second)).flatMap(repairBox);
    const cut = (text, { from, to, insert }) => text.slice(0, from) + insert + text.slice(to);
    assert.equal(cuts.reduceRight(cut, merged), line(kept));
  }
});

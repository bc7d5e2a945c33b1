// The phone's search inside files: matching, excerpts and the download budget.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';

const { PodError, Texts, bestExcerpt, decodePlain, normalize, parseQuery, rank, withinBudget } = await load(
  ...['matching', 'texts', 'formats'].map((name) => `app/search/contents/${name}.ts`),
  'app/model/error.js',
);

test('queries match as they do on a pod', () => {
  const matches = (text, words) => rank([{ normalized: normalize(text) }], parseQuery(words)).length === 1;
  for (const [text, words, expected] of [
    ['Straße ΟΔΟΣ Łódź ﬁnal cafe\u0301', 'strasse οδός lodz final café', true],
    ['oat milk', 'oa milk', false],
    ['oat milk', 'milk oa', true],
    ['oat milk', '"oat mil"', false],
    ['oat\nmilk', '“oat milk”', true],
    ['oat milk', 'oat -mil', true],
    ['oat milk', 'oat -"oat milk"', false],
    ['oat milk', '-bread', false],
    ['oat milk', 'tag:oat', false],
    ['RE-2024/17', 're-2024', true],
    ['東京都に住む', '京都', true],
    ['パン', 'ハン', false],
    ['대한민국', '민국', true],
    ['बाल', 'बिल', false],
  ]) {
    assert.equal(matches(text, words), expected, `${words} in ${text}`);
  }
  const texts = ['rent and many other words', 'rent rent', 'none'].map((text) => ({ text, normalized: normalize(text) }));
  assert.deepEqual(rank(texts, parseQuery('rent')).map(({ text }) => text), ['rent rent', 'rent and many other words']);
});

test('an excerpt is one line of the best page, with its matches', () => {
  const text = `rent\f${'word '.repeat(50)}😀 the Rént is\ndue ${'more '.repeat(50)}`;
  const { page, excerpt, matches } = bestExcerpt(text, parseQuery('due rent'));
  assert.deepEqual([page, ...matches.map(({ start, end }) => excerpt.slice(start, end))], [2, 'Rént', 'due']);
  assert.match(excerpt, /^…word .*😀 the Rént is due more.*…$/);
  assert.equal([...excerpt].length, 142);
});

test('old and cut plain text is decoded', () => {
  const decoded = ['636166e92e', 'fffe6100e900', 'c3a920c3'].map((hex) => decodePlain(Buffer.from(hex, 'hex')));
  assert.deepEqual(decoded, ['café.', 'aé', 'é ']);
});

const text = (block, blockBytes, mtime_ms, slice, folder = { id: 'f' }) => ({ folder, block, blockBytes, slice, file: { mtime_ms } });

test('the budget takes the newest files, and counts a shared block once', () => {
  const all = [text('old', 5000, 1), text('p.0', 6000, 4, [0, 0, 10]), text('big', 9000, 3), text('p.0', 6000, 2, [0, 10, 10])];
  assert.deepEqual(withinBudget(all, 10_000), [all[1], all[3]]);
  const overlapping = [1, 2, 3].map((at) => text('p.0', 6000, at, [0, at, 4500]));
  assert.equal(withinBudget(overlapping, 10_000).length, 2);
});

test('without a connection, a phone stops requesting texts and reports them', async () => {
  let requests = 0;
  const call = async (_, { version }) => {
    requests += 1;
    if (version === 'b0') return { data: btoa('Saved') };
    throw new PodError({ code: 'unavailable', message: 'no connected device has it' });
  };
  const all = Array.from({ length: 40 }, (_, at) => text(`b${at}`, 5, 0, undefined, { id: 'f', backend: { call } }));
  const texts = new Texts();
  while (all.some((it) => texts.get(it) === 'indexing')) await texts.load(all);
  assert.deepEqual(all.map((it) => texts.get(it)), [{ normalized: ' saved ' }, ...Array(39).fill('unavailable')]);
  assert.ok(requests <= 12, `${requests} requests`);
});

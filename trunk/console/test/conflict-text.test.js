import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';

const { combineLines, growsInto } = await load('app/conflicts/text.ts');
const { comparedFields, comparedName } = await load('app/conflicts/records.ts');

test('keeping both texts keeps every line, and common lines once', () => {
  assert.equal(combineLines('tea\nrice', 'tea\neggs'), 'tea\nrice\neggs');
  assert.equal(combineLines('tea', 'tea\neggs\n'), 'tea\neggs');
  assert.equal(combineLines('a\r\nc\r\n', 'a\nb\nc'), 'a\r\nb\r\nc\r\n');
  assert.equal(combineLines('a\na\n', 'a\n'), 'a\na\n');
  assert.equal(combineLines('', 'tea'), 'tea');
});

test('a later save replaces a draft only if it contains all of it', () => {
  assert.ok(growsInto('tea\neg', 'green tea\neggs'));
  assert.ok(!growsInto('tea\nrice', 'tea\neggs'));
});

test('a conflict of an event shows its values without the stored lines and layout', () => {
  const [event, note] = ['events/a', 'notes/a'].map((path) => ({ app: 'org.rhizome.pod', path }));
  const fields = { title: 'Swim', icalendar: 'SUMMARY:Swim', davLayout: { v: 1 } };
  assert.deepEqual(comparedFields(event, fields), { title: 'Swim' });
  assert.deepEqual(comparedFields(event, { icalendar: 'X-A:1' }), { icalendar: 'X-A:1' });
  assert.deepEqual(comparedFields(note, fields), fields);
  assert.equal(comparedName(event, 'editedPriority'), 'Priority');
});

// The rules behind Contacts, Bookmarks and Files.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';

const modules = ['contacts/contact', 'records/text', 'files/names', 'files/blob-cache'];
const model = await load(...modules.map((name) => `app/${name}.ts`));

test('a contact edit keeps what the form does not show', () => {
  const nameParts = { prefix: 'Dr.', given: 'Jan', family: 'van Dijk' };
  const base = { name: 'Jan van Dijk', nameParts, organization: ['Mill', 'Sales'], phones: '1' };
  const edit = (typed) => model.contactChanges(base, { ...model.contactForm(base), ...typed });
  assert.deepEqual(edit({ emails: [{ value: '' }] }), {});
  assert.deepEqual(edit({ company: 'Forge' }), { organization: ['Forge', 'Sales'] });
  assert.deepEqual(edit({ name: 'Johan van Dijk' }).nameParts, { ...nameParts, given: 'Johan' });
  assert.deepEqual(edit({ name: 'Jan Smit' }).nameParts, { ...nameParts, family: 'Smit' });
  assert.deepEqual(edit({ birthday: '--02-29' }), { birthday: '--02-29' });
  assert.throws(() => edit({ birthday: '2001-02-29' }), /birthday/);
  assert.deepEqual(model.withLabel({ types: ['home', 'pref'] }, 'Work').types, ['work', 'pref']);
});

test('a group and its members find each other', () => {
  const choir = { fields: { kind: 'group', members: ['A', 'mailto:lee@example.org'] } };
  const kim = { fields: { uid: 'urn:uuid:a' } };
  const lee = { fields: { emails: [{ value: 'lee@example.org' }] } };
  const all = [choir, kim, lee, { fields: {} }, { ...kim, space: 'family' }];
  assert.deepEqual(model.relatedContacts(choir, all), [kim, lee]);
  assert.deepEqual(model.relatedContacts(kim, all), [choir]);
});

test('only web addresses become links', () => {
  for (const text of ['javascript:f()', ' JavaScript:f()', 'java\nscript:f()', 'data:,a', 'a b']) {
    assert.equal(model.webUrl(text), undefined, text);
  }
  assert.equal(model.webUrl('example.org:8443/a').href, 'https://example.org:8443/a');
});

test('a number goes before the extension', () => {
  const names = ['a.b/c.jpg', 'a.b/c', 'a/.env'].map((path) => model.numbered(path, 2));
  assert.deepEqual(names, ['a.b/c (2).jpg', 'a.b/c (2)', 'a/.env (2)']);
});

test('the cache drops the least recently used files, and never a pinned one', () => {
  const used = Object.entries({ new: 3, pinned: 1, old: 2 });
  const stored = used.map(([key, usedMs]) => ({ key, usedMs, bytes: 10 }));
  const plans = [30, 29, 10, 9].map((max) => model.evictions(stored, max, new Set(['pinned'])));
  assert.deepEqual(plans, [[], ['old'], ['old', 'new'], undefined]);
});

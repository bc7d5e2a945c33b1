// Finding, sorting and merging contacts.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';

const modules = ['contact', 'combine', 'duplicates'];
const contacts = await load(...modules.map((name) => `app/contacts/${name}.ts`));

const lines = (...all) => `${all.join('\n')}\n`;

test('a number is found however it is written', () => {
  const finds = (stored, typed) => contacts.phonesWith({ phones: stored }, typed).length === 1;
  const same = [
    ['905-555-1234', '9055551234'],
    ['9055551234', '(905) 555–1234'],
    ['905.555.1234', '+1 905 555 1234'],
    ['tel:+49-30-5550100', '030 555 0100'],
    ['030/5550100', '0049 30 5550100'],
    ['+49 (0)30 5550100', '+49305550100'],
    ['905-555-1234', '5512'],
  ];
  for (const [stored, typed] of same) assert.ok(finds(stored, typed), `${stored} by ${typed}`);
  const different = [['905-555-1234', '9055551235'], ['112', '9055550112'], ['12', '-'], ['1', 'a1']];
  for (const [stored, typed] of different) assert.ok(!finds(stored, typed), `${stored} by ${typed}`);
});

test('names sort without their titles', () => {
  const keys = (fields) => ['given', 'family'].map((by) => contacts.sortName(fields, by));
  assert.deepEqual(keys({ name: 'Mr. John Doe, Jr.' }), ['John Doe', 'Doe John Doe']);
  assert.deepEqual(keys({ name: 'Doe, John' }), ['John Doe', 'Doe John']);
  const nameParts = { prefix: 'Lady', given: 'Jan', family: 'van Dijk' };
  assert.deepEqual(keys({ name: 'Lady Jan', nameParts }), ['Jan van Dijk', 'van Dijk Jan van Dijk']);
  assert.deepEqual(keys({ organization: ['Old Mill'] }), ['Old Mill', 'Old Mill']);
});

test('duplicates are one person in one place, not a household', () => {
  const all = [
    { fields: { name: 'Mr. José Doe' } },
    { fields: { name: 'doe, jose', phones: ['905-555-1234'] } },
    { fields: { name: 'José D.', phones: ['+1 9055551234'] } },
    { fields: { name: 'Ann Doe', phones: ['905-555-1234'] } },
    { fields: { name: 'José Doe' }, space: 'family' },
    { fields: { name: 'José Doe', kind: 'group' } },
    ...[{ fields: { uid: '1' } }, { fields: { uid: '1' } }],
  ];
  const sets = contacts.findDuplicates(all);
  assert.deepEqual(new Set(sets.keys()), new Set(all.slice(0, 3)));
  assert.deepEqual(sets.get(all[0]), new Set(all.slice(0, 3)));
});

test('a clear match needs the same name and a common number or address', () => {
  const people = [
    ['Mr. Doe', '905-555-1234'],
    ['mr. doe', '+1 9055551234'],
    ['Mrs. Doe', '905-555-1234'],
    ['Mr. Doe', '555-0000'],
    ['', '1'],
    ['', '1'],
  ];
  const all = people.map(([name, phones]) => ({ fields: { name, phones } }));
  assert.deepEqual(contacts.clearDuplicates(all), [all.slice(0, 2)]);
});

test('a merge joins equal values, and notes those that differ', () => {
  const merged = contacts.combine([
    { uid: 'a', name: 'Jo Doe', birthday: '--01-13', jobTitle: 'Baker', organization: ['Mill'] },
    { name: 'Jo Doe', birthday: '1980-01-13', phones: [{ value: '555-01', types: ['cell'] }] },
    { nameParts: { given: 'Jo', family: 'Doe' }, phones: [{ value: '55501', types: ['pref'] }] },
    { nameParts: { given: 'Joan', family: 'Roe' }, organization: ['Mill', 'Sales'] },
    { jobTitle: 'Cook', note: 'Has bees', phones: [{ value: '55502', label: 'Boat' }] },
  ]);
  assert.deepEqual(structuredClone(merged), {
    name: 'Jo Doe',
    nameParts: { given: 'Jo', family: 'Doe' },
    birthday: '1980-01-13',
    jobTitle: 'Baker',
    organization: ['Mill', 'Sales'],
    phones: [{ value: '555-01', types: ['cell', 'pref'] }, { value: '55502', label: 'Boat' }],
    note: 'Has bees\nOther job title: Cook\nOther name: Joan Roe',
  });
});

test('merged lines keep their labels and photos apart', () => {
  const card = (name, version, photo) => ({
    attachments: [{ name }],
    vcard: lines(version, `UID:${name}`, 'X-SAME:1', 'A.X-ABDATE:2010', `A.X-ABLABEL:${name}`, photo),
  });
  const merged = contacts.combine([
    card('one', 'VERSION:4.0', 'PHOTO:data:image/gif;base64,rhizome-attachment:0'),
    card('two', 'VERSION:3.0', 'PHOTO;ENCODING=B;TYPE=PNG:rhizome-attachment:0'),
  ]);
  assert.deepEqual(merged.attachments, [{ name: 'one' }, { name: 'two' }]);
  assert.equal(
    merged.vcard,
    lines(
      ...['VERSION:4.0', 'X-SAME:1', 'A.X-ABDATE:2010', 'A.X-ABLABEL:one'],
      'PHOTO:data:image/gif;base64,rhizome-attachment:0',
      ...['A-1.X-ABDATE:2010', 'A-1.X-ABLABEL:two'],
      'PHOTO:data:image/png;base64,rhizome-attachment:1',
    ),
  );
});

test('a merge of random contacts loses no value', () => {
  for (let seed = 1; seed <= 300; seed += 1) {
    let state = seed * 7919;
    const below = (limit) => (state = (state * 48_271) % 2_147_483_647) % limit;
    // Few different words, so that contacts often agree.
    const word = (kind) => `<${kind}${below(3)}>`;
    const some = (fields) => Object.fromEntries(Object.entries(fields).filter(() => below(3) > 0));
    const list = (make) => Array.from({ length: below(3) }, make);
    const entry = (kind) => some({ value: word(kind), label: word('label'), types: [word('type')] });
    const contact = () =>
      some({
        ...Object.fromEntries(['name', 'jobTitle', 'birthday', 'note', 'own'].map((it) => [it, word(it)])),
        ...Object.fromEntries(['phones', 'emails', 'urls'].map((it) => [it, list(() => entry(it))])),
        ...Object.fromEntries(['organization', 'tags', 'nicknames'].map((it) => [it, list(() => word(it))])),
        nameParts: some({ given: word('given'), family: word('family'), suffix: word('suffix') }),
        addresses: list(() => some({ street: word('street'), city: word('city'), label: word('at') })),
        vcard: lines(`X-A:${word('x')}`, `G.X-B:${word('y')}`, `G.X-ABLABEL:${word('z')}`),
      });
    const all = Array.from({ length: 2 + below(3) }, contact);
    const merged = JSON.stringify(contacts.combine(all));
    for (const value of JSON.stringify(all).match(/<\w+>/g) ?? []) {
      assert.ok(merged.includes(value), `seed ${seed} loses ${value}`);
    }
  }
});

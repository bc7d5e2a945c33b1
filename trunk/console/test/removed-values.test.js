// A value that was removed from a contact, event or task reaches no member, app or assistant.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Assistant } from './assistant.js';
import { Pod, folderWith, until } from './pod.js';
import { calendar, card, davClient, findRecord, storeOutdated } from './records.js';

const DELETE = { $delete: true };
const SPACE = ['--space', 'Family'];

const update = (pod, path, fields, ...flags) =>
  pod.run('data', 'set', path, JSON.stringify(fields), '--merge', ...flags);

async function assertClean(pod, collection, ...flags) {
  const text = await pod.output(['data', 'query', collection, ...flags]);
  assert.match(text, /X-KEPT/);
  assert.doesNotMatch(text, /secret/);
}

test('removed values leave contacts and events', async (t) => {
  const pod = await Pod.withIdentity(t);
  const access = ['--write', '/org.rhizome.pod/contacts'];
  const assistant = await Assistant.granted(t, pod, 'helper', ...access);
  const world = { pod, assistant, dav: await davClient(pod) };
  await t.test('an uploaded card', () => uploadedCard(world));
  await t.test('an imported task', () => importedTask(world));
  await t.test('an exception of an uploaded series', () => exceptions(world));
  await t.test('records that were stored with removed values', () => outdated(world));
  await t.test('offline removals of different values merge', (t) => offline(t, world));
});

async function uploadedCard({ pod, assistant, dav }) {
  await dav('contacts/default/a.vcf', card('Al', 'NOTE:tea secret', 'TEL:1', 'TEL:secret'));
  const { path } = await findRecord(pod, 'contacts', 'Al');
  await assistant.call('set', { path, fields: { phones: [{ value: '1' }] } });
  await assistant.call('edit_text', { path, field: 'note', old_text: ' secret', new_text: '' });
  await assertClean(pod, 'contacts');
  assert.equal(await dav('contacts/default/a.vcf'), card('Al', 'NOTE:tea', 'TEL:1'));
  await update(pod, path, { note: DELETE });
  assert.equal(await dav('contacts/default/a.vcf'), card('Al', 'TEL:1'));
}

async function importedTask({ pod }) {
  const lines = ['SUMMARY:Tax', 'DESCRIPTION:secret', 'X-ALT-DESC:<p>secret', 'LOCATION:secret'];
  const folder = await folderWith('tasks', { 'a.ics': calendar('VTODO', 'tax', lines) });
  await pod.run('import', 'calendar', folder, '--yes');
  const { path, fields } = await findRecord(pod, 'events', 'Tax');
  const { icalendar } = fields;
  await update(pod, path, { description: DELETE, icalendar: `PRIORITY:1\n${icalendar}` });
  const edited = (await findRecord(pod, 'events', 'Tax')).fields;
  assert.doesNotMatch(edited.icalendar, /DESC/);
  await pod.run('data', 'set', path, JSON.stringify({ ...edited, location: 'Home' }));
  await assertClean(pod, 'events');
}

async function exceptions({ pod, dav }) {
  const series = ['SUMMARY:Choir', 'DTSTART:20270104T180000Z', 'RRULE:FREQ=WEEKLY'];
  const moved = ['SUMMARY:secret', 'DTSTART:20270112T180000Z', 'RECURRENCE-ID:20270111T180000Z'];
  const rename = (path) => update(pod, path, { title: 'Concert' });
  for (const edit of [rename, (path) => pod.run('data', 'delete', path)]) {
    await dav('calendars/default/a.ics', calendar('VEVENT', 'choir', series, moved));
    await edit((await findRecord(pod, 'events', 'secret')).path);
    await assertClean(pod, 'events');
  }
}

async function outdated({ pod, assistant, dav }) {
  const path = await storeOutdated(pod, dav, 'Bo');
  const current = card('Cy', 'tel;type=cell:1');
  await dav('contacts/default/c.vcf', card('Cy', 'tel;type=cell:1', 'NOTE:secret'));
  await dav('contacts/default/c.vcf', current);
  const got = await assistant.call('get', { path });
  const listed = await assistant.call('query', { collection: 'contacts' });
  assert.match(got.fields.vcard, /X-KEPT/);
  assert.doesNotMatch(JSON.stringify([got, listed]), /secret/);
  await assistant.refused('read_file', { path, attachment: '/original/content' }, /raw copy/);

  await pod.run('space', 'create', 'Family');
  await pod.run('space', 'bind', 'Family', 'contacts');
  await assertClean(pod, 'contacts', ...SPACE);
  assert.equal(await dav('contacts/default/c.vcf'), current);
  await update(pod, path, { name: 'Bob' });
  assert.deepEqual((await pod.run('space', 'unbind', 'Family', 'contacts')).collisions, []);
  assert.match(await dav('contacts/default/Bo.vcf'), /FN:Bob/);
}

async function offline(t, { pod, dav }) {
  await dav('contacts/default/d.vcf', card('Di', 'NOTE:secret', 'TEL:secret', 'TITLE:secret'));
  const { path } = await findRecord(pod, 'contacts', 'Di');
  await pod.run('space', 'bind', 'Family', path);
  const ben = await Pod.withIdentity(t, 'Ben');
  await ben.run('space', 'join', (await pod.run('space', 'invite', 'Family')).link);
  await until('Ben has the card', () => findRecord(ben, 'contacts', 'Di', ...SPACE));
  await ben.stop();
  await update(pod, path, { note: DELETE, jobTitle: 'Cook' }, ...SPACE);
  await pod.stop();
  await ben.start();
  await update(ben, path, { phones: [{ value: '2' }], jobTitle: 'Cook' }, ...SPACE);
  await pod.start();
  const merged = () => findRecord(ben, 'contacts', 'Di', ...SPACE);
  await until('the edits are merged', async () => !(await merged()).fields.note);
  assert.match((await merged()).fields.vcard, /\nX-KEPT:1\nTEL:2\nTITLE:\n$/);
  await assertClean(ben, 'contacts', ...SPACE);
  assert.deepEqual((await ben.run('conflict', 'list', ...SPACE)).documents, []);
}

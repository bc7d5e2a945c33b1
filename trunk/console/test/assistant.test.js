// An AI assistant's access, from consent to revocation.

import assert from 'node:assert/strict';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Assistant } from './assistant.js';
import { PHONE, Tab, launch, skip } from './browser.js';
import { Pod, folderWith, until } from './pod.js';

const DENIED = /RZ-0102.*does not have permission/;
const NOTES = '/org.rhizome.pod/notes';
const LONG = '東京 "🌱"\n'.repeat(6000);
const PICTURE = Buffer.from(Array.from({ length: 100_000 }, (_, at) => at % 251));

const paths = (items) => items.map(({ path }) => path);
const joined = (pages) => pages.map(({ text }) => text).join('');
const undo = (pod, written) => pod.run(...written.undo.split(' ').slice(1), '--yes');
const fieldsOf = async (pod, ...args) => (await pod.run('data', 'get', ...args)).document.fields;

async function find(assistant, query) {
  const [{ path }] = (await assistant.call('search', { query })).results;
  return assistant.call('get', { path });
}

async function consent({ pod, assistant, tab }) {
  const box = (name) => tab.page.getByRole('checkbox', { name });
  const button = (name) => tab.page.getByRole('button', { name });
  await assistant.refused('get', { path: 'notes/soup' }, /not granted.*request_access/);
  await assistant.ask(tab.page, {}, () => button('Not now').click());
  await assistant.refused('search', { query: 'lentils' }, /denied/);

  const request = { read: ['diary'], write: ['notes', 'contacts'], spaces: ['Trip', 'Work', 'X'] };
  await assistant.ask(tab.page, request, async () => {
    assert.equal(await tab.page.locator('input:checked').count(), 0);
    assert.ok((await button('Allow').isDisabled()) && (await box('“X”').isDisabled()));
    await box('Read your notes').check();
    await tab.audit('consent-assistant');
    await button('Allow').click();
  });
  const { collections, spaces } = await assistant.call('list_collections');
  const listed = collections.map((it) => [it.name, it.documents, it.writable, it.field_types.body]);
  assert.deepEqual([listed, spaces], [[['notes', 3, false, 'text']], []]);
  await assistant.refused('delete', { path: 'notes/soup' }, DENIED);

  await assistant.ask(tab.page, request, async () => {
    for (const name of ['Read your notes', 'delete your notes', 'Read your contacts', 'Trip']) {
      await box(name).check();
    }
    await button('Allow').click();
  });
  const { apps } = await pod.run('app', 'list');
  assert.deepEqual(apps.map(({ write }) => write), [[NOTES]], 'the first grant is replaced');
  assert.equal((await stat(join(pod.dir, 'mcp/chat.token'))).mode & 0o777, 0o600);
}

async function confinement({ pod, assistant }) {
  const found = await assistant.call('search', { query: 'lentils' });
  assert.deepEqual([found.total, paths(found.results).sort()], [2, ['notes/food', 'notes/soup']]);
  for (const [tool, args] of [
    ['get', { path: 'diary/monday' }],
    ['get', { path: 'diary/missing' }],
    ['get', { path: 'notes/lunch', space: 'Work' }],
    ['query', { collection: 'imports' }],
    ['search', { query: 'lentils', collection: 'diary' }],
    ['read_file', { path: 'diary/monday', attachment: '/photo' }],
    ['read_file', { folder: 'docs', path: '' }],
    ['set', { path: 'contacts/bo', fields: { name: 'Eve' } }],
    ['edit_text', { path: 'contacts/bo', field: 'name', old_text: 'Bo', new_text: 'Eve' }],
    ['delete', { path: 'contacts/bo' }],
  ]) {
    await assistant.refused(tool, args, DENIED);
  }
  assert.deepEqual(await fieldsOf(pod, 'contacts/bo'), { name: 'Bo' });
  await assistant.refused('get', { path: 'notes/soup', app: 'other' }, /unknown field/);
  await assistant.refused('query', { collection: 'notes', after: 'diary/monday' }, /RZ-0104/);
  for (const name of ['imports', 'quarantine/a/b', 'rhizome.schemas']) {
    await assistant.refused('request_access', { read: [name] }, /internal/);
    const grant = pod.run('app', 'grant', 'chat', '--read', `/org.rhizome.pod/${name}`);
    await assert.rejects(grant, { code: 4 });
  }
}

/** The pod enforces the grant, also for methods that no tool offers. */
async function directRequests({ pod }) {
  const { address } = await pod.run('app', 'list');
  const token = await readFile(join(pod.dir, 'mcp/chat.token'), 'utf8');
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  for (const [method, request] of [
    ['data.ls', {}],
    ['data.history', { path: 'diary/monday' }],
    ['data.search', { words: 'lentils' }],
    ['data.query', { collection: 'notes', group: true }],
    ['data.trash', {}],
    ['conflict.list', {}],
    ['app.audit', {}],
  ]) {
    const body = JSON.stringify({ app: 'org.rhizome.pod', ...request });
    const response = await fetch(`${address}/v1/${method}`, { method: 'POST', headers, body });
    assert.equal((await response.json()).error?.id, 'RZ-0102', method);
  }
}

async function paging({ assistant }) {
  await assistant.call('set', { path: 'notes/long', fields: { body: LONG } });
  assert.equal(joined(await assistant.pages('get', { path: 'notes/long', field: 'body' })), LONG);
  const whole = joined(await assistant.pages('get', { path: 'notes/long' }));
  assert.deepEqual(JSON.parse(whole), { body: LONG });
  const { documents } = await assistant.call('query', { collection: 'notes' });
  const { path, fields } = documents.find((document) => document.fields.body.$truncated);
  await assistant.refused('set', { path, fields }, /\$truncated/);

  const wide = Object.fromEntries([...'abcdefg'].map((name) => [name, 'wide '.repeat(400)]));
  const all = [0, 1, 2, 3, 4, 5].map((number) => `notes/w${number}`);
  for (const [number, path] of all.entries()) {
    await assistant.call('set', { path, fields: { ...wide, rank: number % 2 } });
  }
  const query = { collection: 'notes', where: [{ field: 'rank', op: '>=', value: 0 }] };
  const listed = async (args) => (await assistant.pages('query', args)).flatMap((it) => it.documents);
  assert.deepEqual(paths(await listed(query)), all);
  const sorted = await listed({ ...query, order: [{ field: 'rank', dir: 'desc' }], limit: 2 });
  assert.deepEqual(paths(sorted), [5, 3, 1, 4, 2, 0].map((number) => all[number]));
  const found = await assistant.pages('search', { query: 'wide', limit: 4 });
  assert.deepEqual(found.flatMap(({ results }) => paths(results)).sort(), all);

  const note = await find(assistant, 'sunset');
  const { attachment } = note.fields.attachments[0].content.$file;
  const parts = await assistant.pages('read_file', { path: note.path, attachment });
  assert.ok(Buffer.concat(parts.map(({ base64 }) => Buffer.from(base64, 'base64'))).equals(PICTURE));
}

async function writing({ pod, assistant }) {
  const [path, before] = ['notes/soup', await fieldsOf(pod, 'notes/soup')];
  const changes = [
    await assistant.call('set', { path, fields: { stars: 5, title: { $delete: true } } }),
    await assistant.call('edit_text', { path, old_text: 'Red', new_text: 'Green' }),
    await assistant.call('delete', { path }),
  ];
  await assistant.refused('delete', { path }, /RZ-0105/);
  const versions = [{ stars: 5, body: 'Green lentils' }, { stars: 5, body: 'Red lentils' }, before];
  for (const expected of versions) {
    await undo(pod, changes.pop());
    assert.deepEqual(await fieldsOf(pod, path), expected);
  }
  await undo(pod, await assistant.call('set', { path: 'notes/new', fields: { body: 'Hi' } }));
  await assistant.refused('get', { path: 'notes/new' }, /RZ-0105/);
}

async function sharedData({ pod, assistant }) {
  const [{ path, space }] = (await assistant.call('search', { query: 'pack' })).results;
  assert.deepEqual((await assistant.call('list_collections')).spaces, [{ id: space, name: 'Trip' }]);
  const edit = await assistant.call('edit_text', { path, space, old_text: '', new_text: '!' });
  assert.equal((await fieldsOf(pod, path, '--space', 'Trip')).body, 'Pack lentils!');
  await undo(pod, edit);
  assert.equal((await assistant.call('get', { path, space })).fields.body, 'Pack lentils');

  await pod.run('space', 'bind', 'Work', 'notes/agenda', '--yes');
  const [bound] = (await assistant.call('search', { query: 'budget' })).results;
  assert.deepEqual([bound.path, bound.space], ['notes/agenda', null]);
  await assistant.call('set', { path: bound.path, fields: { done: true } });
  assert.equal((await fieldsOf(pod, bound.path, '--space', 'Work')).done, true);
  assert.equal((await assistant.call('search', { query: 'canteen' })).total, 0);
}

async function calendar({ pod }, t) {
  const planner = await Assistant.granted(t, pod, 'planner', '--write', '/org.rhizome.pod/events');
  const [path, time] = ['events/dentist', '2027-03-05T09:00:00Z'];
  const from = (value) => ({ collection: 'events', where: [{ field: 'start', op: '>=', value }] });
  await planner.refused('set', { path, fields: { start: time } }, /\$timestamp/);
  await planner.refused('set', { path, fields: { attendees: { $arrayUnion: ['Bo'] } } }, /map/);
  await planner.refused('query', from(time), /\$timestamp/);
  await planner.call('set', { path, fields: { title: 'Dentist', start: { $timestamp: time } } });
  assert.deepEqual(paths((await planner.call('query', from({ $timestamp: time }))).documents), [path]);
  const account = await pod.run('dav', 'add', 'phone', '--calendars');
  const authorization = `Basic ${btoa(`${account.username}:${account.password}`)}`;
  const headers = { authorization, depth: '1' };
  const listing = await fetch(account.calendar_url, { method: 'PROPFIND', headers });
  const [href] = /[^>]+\.ics(?=<)/.exec(await listing.text());
  const served = await fetch(new URL(href, account.url), { headers });
  assert.match(await served.text(), /DTSTART:20270305T090000Z/);
}

async function auditing({ pod, assistant }, t) {
  const edit = { path: 'notes/soup', old_text: '', new_text: ' and saffron' };
  const { change } = await assistant.call('edit_text', edit);
  await pod.stop();
  await assistant.refused('get', { path: 'notes/soup' }, /RZ-0003/);
  await pod.start();
  await (await Assistant.start(t, pod, 'chat')).call('query', { collection: 'contacts' });
  const entries = async (text) => (await pod.run('app', 'audit', text)).entries;
  const [last] = await entries('chat');
  assert.deepEqual(last.details, { collection: 'contacts', documents: 'contacts/bo' });
  assert.deepEqual((await entries(change)).map(({ action }) => action), ['text.edit']);
  assert.match((await entries('diary/missing'))[0].error, /app chat does not have permission/);
  assert.deepEqual(await entries('saffron'), [], 'contents are not recorded');
}

async function revocation({ pod, assistant }) {
  await assistant.call('get', { path: 'notes/soup' });
  await pod.run('app', 'revoke', 'chat');
  await assistant.refused('get', { path: 'notes/soup' }, /revoked/);
  await assistant.refused('set', { path: 'notes/soup', fields: { a: 1 } }, /revoked/);
}

test('an assistant gets what the user allows, and no more', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  const files = { 'Beach.md': 'Sunset ![](sea.png)', 'sea.png': PICTURE };
  await pod.run('import', 'markdown', await folderWith('notes', files), '--yes');
  for (const name of ['Trip', 'Work']) await pod.run('space', 'create', name, '--local');
  for (const document of [
    ['notes/soup', 'title=Soup', 'body=Red lentils'],
    ['notes/agenda', 'body=Budget'],
    ['diary/monday', 'body=Burnt the lentils'],
    ['contacts/bo', 'name=Bo'],
    ['notes/food', 'body=Pack lentils', '--space', 'Trip'],
    ['notes/lunch', 'body=Canteen lentils', '--space', 'Work'],
  ]) {
    await pod.run('data', 'set', ...document);
  }
  const assistant = await Assistant.start(t, pod, 'chat');
  const { tools } = await assistant.client.listTools();
  const writers = tools.filter(({ annotations }) => annotations.destructiveHint);
  assert.deepEqual(writers.map(({ name }) => name), ['set', 'edit_text', 'delete']);
  await consent({ pod, assistant, tab: await Tab.blank(await launch(t), PHONE) });
  const steps = [confinement, directRequests, paging, writing, sharedData, calendar, auditing, revocation];
  for (const step of steps) await t.test(step.name, (t) => step({ pod, assistant }, t));
});

test('an assistant edits a vault, and reads its other files only with a grant', async (t) => {
  const pod = await Pod.withIdentity(t);
  const text = 'Plant beans, see [[seeds.txt]]\n';
  const vault = await folderWith('vault', { 'Garden.md': text, 'seeds.txt': LONG });
  const { folder } = await pod.run('folder', 'add', vault, '--notes', '--yes');
  const writer = await Assistant.granted(t, pod, 'writer', '--write', NOTES);
  const notes = async () => (await writer.call('query', { collection: 'notes' })).documents;
  await until('the note has its attachment', async () => (await notes())[0]?.fields.attachments?.length);
  const [{ path }] = await notes();
  const onDisk = (expected) =>
    until(expected, async () => (await readFile(join(vault, 'Garden.md'), 'utf8').catch(() => 'no file')) === expected);

  const edit = await writer.call('edit_text', { path, old_text: 'beans', new_text: 'peas' });
  await onDisk(text.replace('beans', 'peas'));
  await undo(pod, edit);
  await onDisk(text);
  const deletion = await writer.call('delete', { path });
  await onDisk('no file');
  await undo(pod, deletion);
  await onDisk(text);

  const linked = { path, attachment: '/attachments/0/content' };
  await writer.refused('read_file', linked, /RZ-0102.*synced folder/);
  const reader = await Assistant.granted(t, pod, 'reader', '--read', NOTES);
  assert.equal(joined(await reader.pages('read_file', linked)), LONG);
  await reader.refused('read_file', { folder: 'vault', path: 'seeds.txt' }, DENIED);

  const files = `/org.rhizome.files/folders/${folder.id}/versions`;
  const trusted = await Assistant.granted(t, pod, 'trusted', '--write', NOTES, '--read', files);
  assert.deepEqual((await trusted.call('list_collections')).folders, ['vault']);
  const { entries } = await trusted.call('read_file', { folder: 'vault', path: '' });
  assert.deepEqual(paths(entries), ['seeds.txt']);
  for (const file of [linked, { folder: 'vault', path: 'seeds.txt' }]) {
    assert.equal(joined(await trusted.pages('read_file', file)), LONG);
  }
});

test('a request that cannot be audited is refused', async (t) => {
  const pod = await Pod.withIdentity(t);
  await writeFile(join(pod.dir, 'app-audit'), 'not a folder');
  const assistant = await Assistant.granted(t, pod, 'chat', '--write', NOTES);
  await assistant.refused('set', { path: 'notes/a', fields: {} }, /audit log/);
  await assert.rejects(pod.run('data', 'get', 'notes/a'), { code: 5 });
});

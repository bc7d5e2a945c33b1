// An assistant's agenda, its writes to events and contacts, pictures, and the wire protocol.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { Assistant } from './assistant.js';
import { PROGRAM, Pod, ROOT, folderWith } from './pod.js';

const SERIES = `BEGIN:VCALENDAR
VERSION:2.0
BEGIN:VEVENT
UID:choir-0123456789abcdef
SUMMARY:Choir
DTSTART;TZID=Europe/Berlin:20260105T180000
DTEND;TZID=Europe/Berlin:20260105T200000
RRULE:FREQ=WEEKLY;BYDAY=MO
EXDATE;TZID=Europe/Berlin:20260316T180000
END:VEVENT
BEGIN:VEVENT
UID:choir-0123456789abcdef
RECURRENCE-ID;TZID=Europe/Berlin:20260309T180000
SUMMARY:Concert
DTSTART;TZID=Europe/Berlin:20260313T190000
DTEND;TZID=Europe/Berlin:20260313T210000
END:VEVENT
END:VCALENDAR
`.replaceAll('\n', '\r\n');

const at = (time) => ({ $timestamp: time });

async function agenda(assistant, from = '2026-03-02', to = '2026-03-30') {
  const pages = await assistant.pages('agenda', { from, to, time_zone: 'Europe/Berlin' });
  return pages.flatMap(({ entries }) => entries);
}

const starts = async (...args) => (await agenda(...args)).map(({ title, start }) => `${title} ${start.slice(5)}`);

async function undo(pod, written) {
  for (const command of written.undo.split(' && ')) await pod.run(...command.split(' ').slice(1), '--yes');
}

/** The texts of all resources that DAV serves in a collection. */
async function served({ account, headers }, url) {
  const listing = await fetch(url, { method: 'PROPFIND', headers: { ...headers, depth: '1' } });
  const hrefs = (await listing.text()).match(/[^>]+\.(ics|vcf)(?=<)/g) ?? [];
  const read = async (href) => (await fetch(new URL(href, account.url), { headers })).text();
  return (await Promise.all(hrefs.map(read))).join('').replaceAll('\r\n ', '');
}

async function series({ pod, assistant, account, headers }) {
  const put = await fetch(`${account.calendar_url}choir.ics`, { method: 'PUT', headers, body: SERIES });
  assert.equal(put.status, 201);
  const march = ['Choir 03-02T18:00:00+01:00', 'Concert 03-13T19:00:00+01:00', 'Choir 03-23T18:00:00+01:00', 'Choir 03-30T18:00:00+02:00'];
  assert.deepEqual(await starts(assistant), march);
  const [first, concert, third] = await agenda(assistant);
  const { path, occurrence } = third;

  const moved = await assistant.call('set', { path, fields: { start: at('2026-01-06T19:00:00+01:00') } });
  assert.deepEqual(await starts(assistant), ['Choir 03-03T19:00:00+01:00', march[1], 'Choir 03-24T19:00:00+01:00']);
  assert.equal((await agenda(assistant))[0].end, '2026-03-03T21:00:00+01:00');
  await undo(pod, moved);

  const party = await assistant.call('set', { path, occurrence, fields: { title: 'Party' } });
  // Every device derives this id, so that concurrent edits meet in one document.
  const name = `${path.slice('events/'.length)}@${Date.parse(occurrence)}`;
  assert.equal(party.path, `events/${createHash('sha256').update(name).digest('hex').slice(0, 32)}`);
  await assistant.call('delete', { path, occurrence: first.occurrence });
  await assistant.call('delete', { path: concert.path });
  await assistant.refused('delete', { path, occurrence: first.occurrence }, /no such `occurrence`/);
  const left = ['Party 03-23T18:00:00+01:00', march[3]];
  assert.deepEqual(await starts(assistant), left);

  const deleted = await assistant.call('delete', { path });
  assert.deepEqual((await assistant.call('query', { collection: 'events' })).documents, []);
  await undo(pod, deleted);
  assert.deepEqual(await starts(assistant), left);
  await assistant.call('delete', { path });
}

async function newEvents(context) {
  const { pod, assistant, account } = context;
  const set = (id, fields) => assistant.call('set', { path: `events/${id}`, fields });
  const day = { allDay: true, start: at('2026-03-29T00:00:00Z'), end: at('2026-03-29T00:00:00Z') };
  await set('bins', { title: 'Bins', recurrence: 'weekly', ...day });
  await set('milk', { title: 'Milk', type: 'task' });
  await set('tax', { title: 'Tax', due: at('2026-03-30T10:00:00Z') });
  // The clocks change on 29 March.
  assert.deepEqual(await starts(assistant, '2026-03-30', '2026-04-05'), ['Tax 03-30T12:00:00+02:00', 'Bins 04-05']);
  assert.equal((await agenda(assistant, '2026-03-29', '2026-03-29'))[0].end, '2026-03-30');
  const edit = { path: 'events/bins', field: 'recurrence', old_text: 'WEEKLY', new_text: 'OFTEN' };
  await assistant.refused('edit_text', edit, /invalid `recurrence`/);
  await assistant.refused('set', { path: 'events/x', fields: { title: 'X' } }, /needs `start`/);
  await assistant.refused('agenda', { from: 'Monday' }, /`from`/);
  const text = await served(context, account.calendar_url);
  assert.match(text, /^RRULE:FREQ=WEEKLY\r$/m);
  assert.equal(text.match(/BEGIN:VTODO/g).length, 2);

  await set('pills', { title: 'Pills', start: at('2027-01-01T00:00:00Z'), timeZone: 'UTC', recurrence: 'hourly' });
  const pills = (await starts(assistant, '2027-02-01', '2027-02-28')).filter((it) => it.startsWith('Pills'));
  assert.deepEqual([pills.length, new Set(pills).size], [28 * 24, 28 * 24]);
  await pod.run('data', 'update', 'events/pills', 'recurrence=FREQ=MINUTELY');
  assert.deepEqual((await assistant.call('agenda', { from: '2027-02-01' })).unreadable, ['events/pills']);
}

async function contacts(context) {
  const { assistant, account } = context;
  const path = 'contacts/kim';
  await assistant.refused('set', { path, fields: { name: 'Kim', phones: [{ number: '123' }] } }, /`value`/);
  await assistant.call('set', { path, fields: { name: 'Kim Berg', phones: [{ value: '555 0100' }] } });
  await assistant.call('set', { path, fields: { name: 'Kim Lee' } });
  assert.match(await served(context, new URL('/dav/contacts/default/', account.url)), /^N:Lee;Kim;/m);
  await assistant.call('set', { path, fields: { name: 'Kimi' } });
  assert.deepEqual((await assistant.call('get', { path })).fields.nameParts, { given: 'Kimi' });
  for (const query of ['5550100', '555 0100', '+1 212-555-0100']) {
    const { results, total } = await assistant.call('search', { query });
    assert.deepEqual([results.map((it) => it.path), total], [[path], 1], query);
  }
}

async function pictures({ pod, assistant }) {
  const picture = await readFile(join(ROOT, 'docs/images/shopping.png'));
  await pod.run('import', 'markdown', await folderWith('notes', { 'A.md': '![](a.png)', 'a.png': picture }), '--yes');
  const [{ path }] = (await assistant.call('query', { collection: 'notes' })).documents;
  const file = { path, attachment: '/attachments/0/content' };
  const [, image] = (await assistant.client.callTool({ name: 'read_file', arguments: file })).content;
  assert.deepEqual(image, { type: 'image', mimeType: 'image/png', data: picture.toString('base64') });
  const pages = await assistant.pages('read_file', { ...file, raw: true });
  assert.ok(Buffer.concat(pages.map(({ base64 }) => Buffer.from(base64, 'base64'))).equals(picture));
}

async function schemas({ assistant }) {
  const { tools } = await assistant.client.listTools();
  assert.doesNotMatch(JSON.stringify(tools), /"type":\[|"(oneOf|anyOf|const|format|\$ref)":/);
  await assistant.call('list_collections', { space: null });
}

async function batches({ pod }, t) {
  const server = spawn(PROGRAM, ['mcp', '--no-start', '--dir', pod.dir], { stdio: ['pipe', 'pipe', 'ignore'] });
  t.after(() => server.kill());
  const lines = createInterface({ input: server.stdout })[Symbol.asyncIterator]();
  const exchange = async (message) => {
    server.stdin.write(`${typeof message === 'string' ? message : JSON.stringify(message)}\n`);
    return JSON.parse((await lines.next()).value);
  };
  const request = (id, method, params) => ({ jsonrpc: '2.0', id, method, params });
  const hello = { protocolVersion: '2025-03-26', capabilities: {}, clientInfo: { name: 'test', version: '1' } };
  assert.equal((await exchange(request(1, 'initialize', hello))).result.protocolVersion, '2025-03-26');
  const batch = [request(undefined, 'notifications/initialized'), request(2, 'ping'), request('x', 'tools/list')];
  const responses = await exchange(batch);
  assert.deepEqual(responses.filter(({ result }) => result).map(({ id }) => id).sort(), [2, 'x']);
  const { id, error } = await exchange('{"id":');
  assert.deepEqual([id, error.code], [null, -32700]);
  server.stdin.end();
  assert.deepEqual(await once(server, 'exit'), [0, null]);
}

test('an assistant reads and writes records that other programs can use', async (t) => {
  const pod = await Pod.withIdentity(t);
  const access = ['events', 'contacts', 'notes'].flatMap((name) => ['--write', `/org.rhizome.pod/${name}`]);
  const assistant = await Assistant.granted(t, pod, 'planner', ...access);
  const account = await pod.run('dav', 'add', 'phone', '--calendars', '--contacts');
  const headers = { authorization: `Basic ${btoa(`${account.username}:${account.password}`)}` };
  for (const step of [series, newEvents, contacts, pictures, schemas, batches]) {
    await t.test(step.name, (t) => step({ pod, assistant, account, headers }, t));
  }
});

// A family's calendars and contacts in a browser, checked against what DAV programs receive.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { DESKTOP, PHONE, Tab, launch, skip } from './browser.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { launchFor, linkByQrCode, newPhone } from './phone.js';
import { Pod, ROOT, folderWith, until } from './pod.js';
import { calendar, davClient, findRecord } from './records.js';
import { LONG } from './steps.js';

const PHOTO = (await readFile(join(ROOT, 'trunk/console/phone/icon.png'))).toString('base64');
const SPACE = ['--space', 'Family'];

const digest = (text) => createHash('sha256').update(text).digest('hex').slice(0, 32);
const closed = (tab) => tab.page.locator('dialog').first().waitFor({ state: 'detached' });
const visit = (tab, route) => tab.page.goto(new URL(`#/${route}`, tab.page.url()).href);
const day = (tab, name) => tab.root.getByRole('region', { name }).getByRole('link');
const chip = (tab, title) => tab.root.locator('.month-event', { hasText: title });
const colorOf = (tab, title) => chip(tab, title).evaluate((it) => getComputedStyle(it).borderLeftColor);
const vcard = (...lines) => ['BEGIN:VCARD', ...lines, 'END:VCARD', ''].join('\r\n');
const event = (id, name, ...parts) =>
  calendar('VEVENT', id, ...parts).replace('VERSION:2.0', `VERSION:2.0\r\nX-WR-CALNAME:${name}`);

const EVENTS = {
  'work.ics': event('a', 'Work', ['SUMMARY:Review', 'DTSTART:20270112T090000Z', 'DTEND:20270112T110000Z']),
  'school.ics': event('b', 'School', ['SUMMARY:Play', 'DTSTART:20270112T100000Z', 'DTEND:20270112T120000Z']),
  // Exchange names an all-day occurrence by its local midnight.
  'bins.ics': event(
    'c',
    'School',
    ['SUMMARY:Bins', 'DTSTART;VALUE=DATE:20270107', 'RRULE:FREQ=WEEKLY;COUNT=2'],
    ['SUMMARY:Bins', 'RECURRENCE-ID;TZID=Europe/Berlin:20270114T000000', 'DTSTART;VALUE=DATE:20270115'],
  ),
};

const CONTACTS = {
  'apple.vcf': vcard(
    ...['VERSION:3.0', 'UID:apple-0123456789abcdef', 'FN:Mr. John Doe', 'N:Doe;John;;Mr.;'],
    ...['TEL;TYPE=CELL:905-555-1234', 'item1.X-ABDATE:2010-06-05', 'item1.X-ABLabel:Wedding'],
    ...['TITLE:Baker', 'BDAY:--01-13', 'NOTE:Likes tea'],
  ),
  'google.vcf': vcard(
    ...['VERSION:3.0', 'UID:google-0123456789abcdef', 'FN:Mr. John Doe', 'N:Doe;John;;Mr.;'],
    ...['TEL:(905) 555 1234', 'item1.EMAIL:john@example.org', 'item1.X-ABLabel:Club'],
    ...['TITLE:Cook', 'BDAY:1980-01-13', `PHOTO;ENCODING=b;TYPE=PNG:${PHOTO}`],
  ),
  'other.vcf': vcard('VERSION:4.0', 'FN:Mr. John Doe', 'TEL:555-0000', 'X-HIVES:3', 'NOTE:Has bees'),
  'kim.vcf': vcard('VERSION:3.0', 'FN:Kim Abel', 'N:Abel;Kim;;;', 'TEL:555-0000'),
  'choir.vcf': vcard('VERSION:4.0', 'FN:Choir', 'KIND:group', 'MEMBER:urn:uuid:google-0123456789abcdef'),
};

test('a family uses its calendars and contacts', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  await pod.run('space', 'create', 'Family');
  await pod.run('import', 'calendar', await folderWith('events', EVENTS), '--yes');
  await pod.run('import', 'contacts', await folderWith('cards', CONTACTS), '--yes');
  const tab = await Tab.blank(await launch(t), DESKTOP, { timezoneId: 'UTC' });
  await tab.signIn(pod);
  await t.test('calendars have colours, and can be hidden', () => hide({ pod, tab }));
  const world = { pod, tab, dav: await davClient(pod) };
  await t.test('a moved all-day occurrence shows once', () => movedOccurrence(world));
  await t.test('a calendar is renamed, and an event moves to another', () => rename(world));
  await t.test('a shared calendar gets an event with reminders', () => share(world));
  await t.test('the week shows overlaps and birthdays', () => week(world));
  await t.test('contacts sort by name, and are found by digits', () => find(world));
  await t.test('duplicates merge, and can be restored', () => merge(world));
  await t.test('a deleted calendar takes its events to Trash', () => remove(world));
  await t.test('a reminder appears when it is due', () => remind(world));
  await t.test('clear matches merge at once, also in a space', () => mergeAll(world));
  await t.test('reminders are the alarms of DAV programs', () => alarms(world));
  const long = { skip: LONG ? skipHttps : 'set RHIZOME_LONG=1' };
  await t.test('the phone app does the same', long, (t) => onPhone(t, world));
});

async function hide({ pod, tab }) {
  await visit(tab, 'calendar?day=2027-01-12');
  assert.notEqual(await colorOf(tab, 'Review'), await colorOf(tab, 'Play'));
  await tab.field('Work').uncheck();
  // The console gets another port, and with it another origin.
  await tab.page.goto('about:blank');
  await pod.stop();
  await pod.start();
  await tab.signIn(pod);
  await visit(tab, 'calendar?day=2027-01-12');
  await chip(tab, 'Play').waitFor();
  assert.equal(await chip(tab, 'Review').count(), 0);
  await tab.field('Work').check();
  await chip(tab, 'Review').waitFor();
  await tab.audit('calendars');
}

async function movedOccurrence({ tab }) {
  const cells = tab.root.locator('.month-day', { hasText: 'Bins' }).locator('.month-date');
  assert.deepEqual(await cells.allInnerTexts(), ['7', '15']);
}

async function rename({ pod, tab, dav }) {
  const form = await tab.openDialog('Edit Work', 'Edit calendar');
  await form.fill({ Name: 'School' });
  await form.click('Save');
  await form.sees('Another calendar has this name');
  await form.fill({ Name: 'Office' });
  await form.field('Colour').selectOption('Red');
  await form.click('Save');
  await tab.field('Office').waitFor();
  await until('the event is red', async () => (await colorOf(tab, 'Review')) === 'rgb(229, 72, 77)');
  const { calendarId, calendar: name } = (await findRecord(pod, 'events', 'Review')).fields;
  assert.equal(name, 'Office');
  await chip(tab, 'Bins').first().click();
  const scope = await tab.dialog('Bins').openDialog('Edit', 'Edit a repeating event');
  const editor = await scope.openDialog('All events', 'Edit event');
  await editor.field('Calendar').selectOption('Office');
  await editor.click('Save');
  await closed(tab);
  await movedOccurrence({ tab });
  const served = await dav(`calendars/${calendarId}/${digest('c-0123456789abcdef')}.ics`);
  assert.equal(served.match(/SUMMARY:Bins/g).length, 2);
}

async function share({ pod, tab }) {
  const settings = await tab.openDialog('New calendar');
  await settings.fill({ Name: 'Trips' });
  await settings.field('Shared with').selectOption('Family');
  await settings.audit('calendar-form');
  await settings.click('Save');
  await tab.field('Trips (shared in Family)').uncheck();
  const form = await tab.openDialog('New event');
  await form.fill({ Title: 'Zoo', Date: '2027-01-14' });
  await form.field('Calendar').selectOption('Trips (shared in Family)');
  await form.click('Add reminder', 'Add reminder');
  await form.field('Reminder 2').selectOption('1 day before');
  await form.sees('Reminders appear here');
  await form.audit('event-reminders');
  await form.click('Save');
  await day(tab, 'January 14').getByText('Zoo').click();
  const zoo = async () => (await findRecord(pod, 'events', 'Zoo', ...SPACE)).fields;
  const trips = await findRecord(pod, 'calendars', 'Trips', ...SPACE);
  assert.equal(`calendars/${(await zoo()).calendarId}`, trips.path);
  assert.deepEqual((await zoo()).reminders.toSorted((a, b) => a - b), [15, 1440]);
  assert.equal(await findRecord(pod, 'events', 'Zoo'), undefined);
  await tab.dialog('Zoo').sees('15 minutes before');
  const editor = await tab.dialog('Zoo').openDialog('Edit', 'Edit event');
  await editor.click('Remove Reminder 2', 'Remove Reminder', 'Save');
  await closed(tab);
  assert.deepEqual((await zoo()).reminders, []);
}

async function week({ tab }) {
  await tab.click('Week');
  await tab.sees(/Jan 10\s–\s16, 2027/);
  const [review, play] = [await chip(tab, 'Review').boundingBox(), await chip(tab, 'Play').boundingBox()];
  assert.ok(review.x + review.width <= play.x, 'overlapping events are side by side');
  assert.ok(review.y < play.y && play.y < review.y + review.height);
  await tab.audit('week');
  await tab.page.setViewportSize(PHONE);
  assert.match(await day(tab, 'January 14').innerText(), /Zoo\s+Trips/);
  await tab.page.setViewportSize(DESKTOP);
  assert.equal(await day(tab, 'January 13').innerText(), 'Mr. John Doe’s birthday (47)');
  await tab.click('Later');
  await tab.sees(/Jan 17\s–\s23, 2027/);
  await tab.click('Earlier');
  await day(tab, 'January 13').click();
  await tab.root.getByRole('heading', { name: 'Mr. John Doe' }).waitFor();
}

const JOHNS = Array(3).fill('Mr. John Doe');

function listed(tab, names) {
  const shown = async () => (await tab.root.locator('.item strong').allInnerTexts()).join();
  return until(`the list is ${names}`, async () => (await shown()) === names.join());
}

async function find({ tab }) {
  await visit(tab, 'search?q=9055551234');
  await tab.root.getByRole('link', { name: /John Doe.*905-555-1234/ }).waitFor();
  await tab.audit('phone-number');
  await tab.go('Contacts');
  await listed(tab, ['Choir', ...JOHNS, 'Kim Abel']);
  await tab.field('Sort').selectOption('By last name');
  await listed(tab, ['Kim Abel', 'Choir', ...JOHNS]);
  await tab.fill({ 'Filter contacts': '+1 (905) 5551234' });
  await listed(tab, JOHNS.slice(1));
  await tab.fill({ 'Filter contacts': '' });
}

async function merge({ pod, tab, dav }) {
  await tab.field('Duplicates (3)').check();
  await listed(tab, JOHNS);
  await tab.root.locator('.item').first().click();
  await tab.sees('the same person as 2 other contacts');
  await tab.audit('duplicates');
  const form = await tab.openDialog('Merge', 'Merge contacts');
  await form.sees('Other job title');
  await form.audit('merge');
  await form.click('Merge');
  await listed(tab, ['Kim Abel', 'Choir', JOHNS[0]]);
  const card = tab.root.locator('article.contact');
  await card.getByRole('link', { name: 'Choir' }).waitFor();
  await tab.seesImage(card.locator('img'));
  const { uid } = (await findRecord(pod, 'contacts', JOHNS[0])).fields;
  const served = (await dav(`contacts/default/${digest(uid)}.vcf`)).replaceAll('\r\n ', '');
  const values = ['john@example.org', '555-0000', 'X-HIVES:3', 'Baker', 'Cook', 'Likes tea', 'Has bees'];
  for (const value of [...values, `data:image/png;base64,${PHOTO}`]) {
    assert.ok(served.includes(value), `${value.slice(0, 40)} is missing`);
  }
  assert.match(served, /BDAY.*1980-?01-?13/);
  assert.match(served, /^(\S+)\.X-ABDATE:2010-06-05\r\n\1\.X-ABLABEL:Wedding/im);
  assert.match(served, /^(\S+)\.EMAIL.*\r\n\1\.X-ABLABEL:Club/im);
  assert.equal(served.match(/^TEL/gm).length, 2);
  await tab.go('Trash');
  for (const left of [3, 2, 1]) {
    const buttons = tab.root.getByRole('button', { name: /^Restore/ });
    await until('Trash lists the originals', async () => (await buttons.count()) === left);
    await buttons.first().click();
  }
  await tab.go('Contacts');
  await tab.click(/Choir/);
  await until('the group has the original too', async () => (await card.getByText(JOHNS[0]).count()) === 2);
  await listed(tab, ['Kim Abel', 'Choir', ...JOHNS, JOHNS[0]]);
}

async function remove({ pod, tab }) {
  await visit(tab, 'calendar?day=2027-01-12');
  const form = await tab.openDialog('Edit School', 'Edit calendar');
  await form.audit('calendar-edit');
  await form.confirm('Delete calendar', 'Delete School and its 1 event?', 'Delete');
  await closed(tab);
  await tab.field('School').waitFor({ state: 'detached' });
  assert.equal(await findRecord(pod, 'events', 'Play'), undefined);
  await chip(tab, 'Review').waitFor();
  await tab.go('Trash');
  await tab.click(/^Restore.*Play/);
  await until('the event is restored', () => findRecord(pod, 'events', 'Play'));
  await visit(tab, 'calendar?day=2027-01-12');
  await tab.field('School').waitFor();
}

async function remind({ pod, tab }) {
  const { path } = await findRecord(pod, 'events', 'Play');
  await pod.run('data', 'set', path, '{"reminders": [60, 10]}', '--merge');
  await tab.page.clock.install({ time: new Date('2027-01-12T09:05Z') });
  await tab.page.reload();
  await tab.sees(/Reminder: Play, today at 10:00/);
  await tab.audit('reminder');
  await tab.click('Dismiss Play');
  await tab.page.reload();
  await chip(tab, 'Play').waitFor();
  assert.equal(await tab.control('Dismiss Play').count(), 0);
  await tab.page.clock.fastForward('46:00');
  await tab.control('Dismiss Play').waitFor();
}

async function mergeAll({ pod, tab }) {
  const set = (id, fields, ...flags) => pod.run('data', 'set', `contacts/${id}`, JSON.stringify(fields), ...flags);
  await set('band', { name: 'Band', kind: 'group', members: ['Al1', 'Bo2'] }, ...SPACE);
  for (const uid of ['Al1', 'Al2', 'Bo1', 'Bo2']) {
    await set(uid, { uid, name: uid.slice(0, 2), phones: [{ value: '555-0101' }], note: uid }, ...SPACE);
  }
  await tab.go('Contacts');
  await tab.field('Duplicates (8)').check();
  const question = await tab.openDialog('Merge clear matches', 'Merge 8 contacts into 3?');
  await question.sees('Shared contacts are merged for');
  await question.audit('merge-all');
  await question.click('Merge');
  await closed(tab);
  await listed(tab, ['Kim Abel', 'Al', 'Band', 'Bo', 'Choir', JOHNS[0]]);
  const shared = async (name) => (await findRecord(pod, 'contacts', name, ...SPACE)).fields;
  const [al, bo, band] = [await shared('Al'), await shared('Bo'), await shared('Band')];
  assert.deepEqual(al.note.split('\n').sort(), ['Al1', 'Al2']);
  assert.deepEqual(new Set(band.members), new Set(['Al1', 'Bo2', al.uid, bo.uid]));
}

async function alarms({ pod, tab, dav }) {
  const alarm = ['BEGIN:VALARM', 'ACTION:AUDIO', 'TRIGGER:-PT45M', 'END:VALARM'];
  const path = 'calendars/default/gym.ics';
  await dav(path, calendar('VEVENT', 'gym', ['SUMMARY:Gym', 'DTSTART:20270301T090000Z', ...alarm]));
  const edit = async (...buttons) => {
    await visit(tab, 'calendar?day=2027-03-01');
    await tab.page.reload();
    await chip(tab, 'Gym').click();
    await (await tab.dialog('Gym').openDialog('Edit', 'Edit event')).click(...buttons, 'Save');
    await closed(tab);
    return (await dav(path)).match(/^(ACTION|TRIGGER).*/gm);
  };
  assert.deepEqual(await edit('Add reminder'), [...alarm.slice(1, 3), 'ACTION:DISPLAY', 'TRIGGER:-PT15M']);
  assert.equal(await edit('Remove Reminder 2', 'Remove Reminder'), null);
  const form = await tab.openDialog('New event');
  await form.fill({ Title: 'Run' });
  await form.click('Add reminder', 'Save');
  await closed(tab);
  const { uid } = (await findRecord(pod, 'events', 'Run')).fields;
  assert.match(await dav(`calendars/default/${digest(uid)}.ics`), /^TRIGGER:-PT15M/m);
}

async function onPhone(t, { pod }) {
  const host = await startHost(t, await buildApp());
  const browser = await launchFor(t, host);
  await pod.addHost(host.invitation);
  const phone = await newPhone(t, browser, { 'pods.test': host.port });
  await linkByQrCode(await Tab.open(browser, pod), phone);
  await visit(phone, 'calendar?day=2027-01-13&view=week');
  await day(phone, 'January 13').getByText('birthday (47)').waitFor();
  const form = await phone.openDialog('New event');
  await form.fill({ Title: 'Swim' });
  await form.field('Calendar').selectOption('Office');
  await form.click('Add reminder', 'Save');
  await day(phone, 'January 13').getByText('Swim').waitFor();
  await phone.audit('phone-week');
  await until('the event is synced', () => findRecord(pod, 'events', 'Swim'));
  const { fields } = await findRecord(pod, 'events', 'Swim');
  assert.deepEqual([fields.calendar, fields.reminders], ['Office', [15]]);
  await pod.run('data', 'set', 'contacts/john', 'name=John Doe');
  await visit(phone, 'search?q=9055551234');
  await phone.root.getByRole('link', { name: /John Doe/ }).click();
  await phone.sees('the same person as 1 other contact');
  await phone.confirm('Merge', 'Merge contacts', 'Merge');
  await closed(phone);
  await phone.seesImage(phone.root.locator('article.contact img'));
  const count = async () => (await pod.run('data', 'query', 'contacts')).documents.length;
  await until('the merge is synced', async () => (await count()) === 3);
}

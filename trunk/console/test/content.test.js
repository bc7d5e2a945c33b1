// Contacts, Calendar, Bookmarks and Files in a browser, checked against the export and the disk.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { DESKTOP, Tab, launch, skip } from './browser.js';
import { answerFolderDialog } from './folder-dialog.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { launchFor, linkByQrCode, newPhone, restart } from './phone.js';
import { Pod, ROOT, folderWith, until } from './pod.js';
import { LONG } from './steps.js';

const SAMPLES = join(ROOT, 'trunk/documents/import/tests/spec/import');
const PICTURE = await readFile(join(ROOT, 'trunk/console/phone/icon.png'));
const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="90" height="90">
  <script>localStorage.ran = 1</script><circle cx="45" cy="45" r="30"/></svg>`;

const file = (name, content) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(content) });
const open = (tab, name) => tab.root.getByRole('link', { name }).first().click();
const closed = (tab) => tab.page.locator('dialog').first().waitFor({ state: 'detached' });

test('content is edited in the console', { skip }, async (t) => {
  const dir = await folderWith('Stuff', { 'plan.txt': 'First', 'a.png': PICTURE, 'b.svg': SVG });
  await answerFolderDialog(dir);
  const pod = await Pod.withIdentity(t);
  for (const kind of ['contacts', 'calendar', 'bookmarks']) {
    await pod.run('import', kind, join(SAMPLES, kind, 'input'), '--yes');
  }
  const tab = await Tab.blank(await launch(t), DESKTOP, { timezoneId: 'America/New_York' });
  tab.page.on('dialog', (dialog) => dialog.accept());
  await tab.signIn(pod);
  await t.test('contacts', () => editContact(tab, pod));
  await t.test('groups and birthdays', () => showGroup(tab, pod));
  await t.test('calendar', () => editEvents(tab));
  await t.test('bookmarks', () => addBookmark(tab));
  await t.test('the export has the edits and keeps the rest', () => checkExport(pod));
  await t.test('only a chosen folder syncs', () => syncFolder(tab, pod, dir));
  await t.test('files', () => useFiles(tab, pod, dir));
  await t.test('conflict copies are listed', () => listConflictCopy(tab, dir));
  const long = { skip: LONG ? skipHttps : 'set RHIZOME_LONG=1' };
  await t.test('the phone keeps files offline', long, async () => {
    const host = await startHost(t, await buildApp());
    const browser = await launchFor(t, host);
    await pod.addHost(host.invitation);
    await keepOffline(tab, await newPhone(t, browser, { 'pods.test': host.port }), host, dir);
  });
  await t.test('an unrelated directory asks before it joins', () => mergeUnrelated(tab, pod, dir));
  await t.test('a folder is renamed, deleted and restored', () => deleteFolder(tab, pod, dir));
});

async function editContact(tab, pod) {
  await tab.go('Contacts');
  await tab.fill({ 'Filter contacts': 'zoe 305550' });
  await open(tab, 'Zoë Sample');
  assert.equal(await tab.control('+49 30 555 0100').getAttribute('href'), 'tel:+49305550100');
  await tab.audit('contact');
  const form = await tab.openDialog('Edit', 'Edit contact');
  await form.click('Add phone');
  await form.fill({ Name: 'Zoë Miller', 'Phone 2': '555 0199', 'Job title': 'Beekeeper' });
  await tab.page.reload();
  await tab.click('Edit');
  await form.sees('unsaved changes were restored');
  await form.audit('contact-form');
  const path = `contacts/${tab.page.url().split('id=')[1]}`;
  await pod.run('data', 'update', path, 'jobTitle=Baker', 'note=Moved');
  await form.click('Save');
  await form.sees('changed while you edited it: “Baker”');
  await form.click('Save');
  await closed(tab);
  await tab.sees('555 0199');
}

async function showGroup(tab, pod) {
  await pod.run('import', 'contacts', join(SAMPLES, '../cases/group.vcf'), '--yes');
  await tab.fill({ 'Filter contacts': 'choir' });
  await open(tab, 'Choir');
  const card = tab.page.locator('article.contact');
  await card.getByRole('link', { name: 'Kim Example' }).click();
  await card.getByRole('link', { name: 'Choir' }).waitFor();
  await pod.run('data', 'update', `contacts/${tab.page.url().split('id=')[1]}`, 'birthday=--05-09');
  await card.getByText('May 9', { exact: true }).waitFor();
}

async function editEvents(tab) {
  const day = (name) => tab.root.getByRole('region', { name }).getByRole('link');
  const visit = (query) => tab.page.goto(new URL(`#/calendar?${query}`, tab.page.url()).href);
  await visit('day=2024-02-29');
  assert.match(await day('February 29').innerText(), /All day\s+Order seeds/);
  await visit('day=2024-07-01&view=agenda');
  await day('July 15').click();
  const event = tab.dialog(/^Hive check/);
  await event.sees(/4:00\s–\s5:30\sAM/);
  await event.audit('event');
  await event.confirm('Delete', 'Delete a repeating event', 'Only this event');
  await closed(tab);
  await day('July 22').click();
  const scope = await event.openDialog('Edit', 'Edit a repeating event');
  const editor = await scope.openDialog('Only this event', 'Edit event');
  await editor.fill({ Title: 'Harvest', Time: '16:00' });
  await editor.click('Save');
  await closed(tab);
  await day('July 22').getByText('Harvest').waitFor();
  assert.equal(await day(/July/).count(), 3);
  await tab.audit('agenda');
  await tab.click('Month');
  const form = await tab.openDialog('New event');
  await form.fill({ Title: 'Fair', Date: '2024-07-04', 'End date': '2024-07-05' });
  await form.field('Repeat').selectOption('Every year');
  await form.audit('event-form');
  await form.field('All day').check();
  await form.click('Save');
  await day('July 4').waitFor();
  await tab.audit('month');
}

async function addBookmark(tab) {
  await tab.go('Bookmarks');
  const form = await tab.openDialog('New bookmark');
  await form.fill({ Address: 'javascript:f()', Title: 'Soup', Folder: 'Food / Hot' });
  await form.click('Save');
  await form.sees('Enter a web address');
  await form.fill({ Address: 'example.org/soup' });
  await form.click('Save');
  assert.equal(await tab.control('Soup').getAttribute('href'), 'https://example.org/soup');
  await tab.audit('bookmarks');
}

async function checkExport(pod) {
  const to = await folderWith('export');
  await pod.run('export', to);
  const names = (await readdir(to, { recursive: true })).filter((it) => /(vcf|ics|html)$/.test(it));
  const text = (await Promise.all(names.map((name) => readFile(join(to, name))))).join('');
  const expected = [
    ...['N:Miller;Zoë;;Dr.;', 'TEL:555 0199', 'TITLE:Beekeeper', 'NOTE:Moved', 'X-HIVES:3'],
    ...['PHOTO;', 'TRIGGER:-PT10M', 'EXDATE:20240715T080000Z', 'DTEND;VALUE=DATE:20240706'],
    'RECURRENCE-ID;TZID=W. Europe Standard Time:20240722T100000',
    'DTSTART;TZID=W. Europe Standard Time:20240722T160000\r\nDURATION:PT1H30M',
    '<H3>Hot</H3>\n<DL><p>\n<DT><A HREF="https://example.org/soup"',
  ];
  for (const line of expected) assert.ok(text.includes(line), `${line} is not in ${text}`);
}

async function syncFolder(tab, pod, dir) {
  await tab.go('Files');
  const planned = tab.page.waitForRequest(/console\.folder\.add/);
  const [request, form] = await Promise.all([planned, tab.openDialog('Sync a folder')]);
  await form.sees('Adds 3 files');
  await form.audit('sync-folder');
  const other = { headers: request.headers(), data: { dir: await folderWith('other') } };
  for (const url of [request.url(), request.url().replace('console.', '')]) {
    assert.equal((await tab.page.request.post(url, other)).status(), 403);
  }
  await form.click('Start syncing');
  await tab.sees(`with ${dir}`);
  await pod.run('folder', 'wait', 'Stuff');
}

async function useFiles(tab, pod, dir) {
  await tab.seesImage(tab.control('a.png').locator('img'));
  await tab.audit('files-grid');
  await open(tab, 'b.svg');
  const drawing = tab.dialog('b.svg');
  await drawing.seesImage(drawing.root.getByAltText('b.svg'));
  assert.equal(await tab.page.evaluate(() => localStorage.ran), undefined);
  await drawing.click('Close');
  await open(tab, 'plan.txt');
  const plan = tab.dialog('plan.txt');
  const versions = await plan.openDialog('Versions');
  await versions.choose('Upload a new version', file('new.txt', 'Second'));
  await plan.sees('Second');
  await plan.confirm('Versions', 'Versions', 'View');
  await versions.audit('file-versions');
  await versions.click('Restore');
  await plan.control('Rename').waitFor();
  await plan.sees('First');
  await plan.click('Close');
  const large = randomBytes(1_100_000);
  await tab.choose('Upload', file('plan.txt', large));
  await tab.dialog('Upload').sees('yours is named plan (2).txt');
  await tab.dialog('Upload').click('Done');
  await open(tab, 'plan (2).txt');
  const copy = tab.dialog('plan (2).txt');
  await copy.sees('no preview above 1 MB');
  assert.ok(large.equals(await readFile(await copy.download('Download'))));
  const form = await copy.openDialog('Rename', 'Rename plan (2).txt');
  await form.fill({ Name: 'large.bin' });
  await form.click('Rename');
  await tab.dialog('large.bin').control('Download').waitFor();
  await tab.dialog('large.bin').click('Close');
  await pod.run('folder', 'wait', 'Stuff');
  assert.ok(large.equals(await readFile(join(dir, 'large.bin'))));
  await tab.go('Import');
  await tab.drop(join(dir, 'a.png'));
  await tab.dialog('Import a.png').confirm('Add to Files', 'Upload 1 file', 'Upload');
  await open(tab, 'a.png');
  const question = await tab.dialog('a.png').openDialog('Delete', 'Delete a.png?');
  await question.sees('restore it from Trash');
  await question.click('Delete');
  await tab.sees('No files here');
}

async function listConflictCopy(tab, dir) {
  const name = 'list (conflict desk 1a2b3c4d).txt';
  await writeFile(join(dir, name), 'Other text');
  await tab.go('Conflicts');
  await tab.sees('Conflict copies in Stuff');
  await open(tab, name);
  await tab.dialog(name).sees('Other text');
  await tab.dialog(name).click('Close');
}

async function mergeUnrelated(tab, pod, dir) {
  await pod.run('folder', 'remove', 'Stuff', '--yes');
  for (const name of await readdir(dir)) await rm(join(dir, name), { recursive: true });
  await writeFile(join(dir, 'recipe.txt'), 'Soup');
  await tab.go('Files');
  const form = await tab.openDialog('Sync a folder');
  await form.sees('no file in common with the folder');
  await form.click('Merge their files');
  await tab.sees(`with ${dir}`);
}

async function deleteFolder(tab, pod, dir) {
  await pod.run('folder', 'wait');
  const form = await tab.openDialog('Rename folder', 'Rename Stuff');
  await form.fill({ Name: 'Things' });
  await form.click('Rename');
  await closed(tab);
  await tab.root.getByRole('heading', { name: 'Things' }).waitFor();
  await tab.confirm('Delete folder', 'Delete Things?', 'Delete');
  await tab.sees('Deleted ·');
  assert.equal(await readFile(join(dir, 'recipe.txt'), 'utf8'), 'Soup');
  await tab.audit('deleted-folders');
  await tab.click('Restore');
  await open(tab, 'Things');
  await tab.sees('recipe.txt');
  assert.equal((await pod.ask('folder.list')).deleted, undefined);
}

async function keepOffline(laptop, phone, host, dir) {
  await linkByQrCode(laptop, phone);
  const [picture, large, plan] = ['a.png', 'large.bin', 'plan.txt'].map((name) => phone.dialog(name));
  const browse = async (name) => {
    await phone.go('Files');
    await open(phone, 'Stuff');
    await open(phone, name);
  };
  await browse('a.png');
  await picture.seesImage(picture.root.getByAltText('a.png'));
  await picture.audit('file-preview');
  await picture.click('Close');
  await phone.choose('Upload', file('camera.png', Buffer.concat([PICTURE, PICTURE])));
  await until('the upload is on disk', async () => (await readdir(dir)).includes('camera.png'));
  await open(phone, 'large.bin');
  await large.field('Keep offline').check();
  await large.sees('Available offline');
  await large.click('Close');
  await phone.go('Settings');
  await phone.sees('Ready for offline use');
  await host.stop();
  await restart(phone);
  await browse('plan.txt');
  await plan.sees('This file is not saved here');
  await plan.click('Close');
  await open(phone, /^a\.png/);
  await picture.seesImage(picture.root.getByAltText('a.png'));
  await picture.click('Close');
  await phone.go('Settings');
  await phone.click('Free up space');
  await phone.audit('offline-files');
  await browse('large.bin');
  const kept = await readFile(await large.download('Download'));
  assert.ok(kept.equals(await readFile(join(dir, 'large.bin'))));
}

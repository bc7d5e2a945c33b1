// Shared documents on the desktop and the phone: concurrent saves, status, and unavailable spaces.

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, skip } from './browser.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { editNote, editorText, typeAtEnd } from './notes.js';
import { launchFor, linkByQrCode, newPhone } from './phone.js';
import { Pod, folderWith, until } from './pod.js';
import { LONG, runSteps } from './steps.js';

const TRIP = ['--space', 'Trip'];

const read = (pod, path) => pod.run('data', 'get', path, ...TRIP).then(({ document }) => document.fields, () => ({}));
const openTab = (tab, name) => tab.root.locator('.tabs').getByRole('button', { name }).click();
const append = async (tab, label, text) => tab.fill({ [label]: (await tab.field(label).inputValue()) + text });

/** Waits for text in the list or table behind an editor, which shows that a change has arrived. */
const receives = (tab, text) => tab.page.locator('td, .item').getByText(text).first().waitFor({ state: 'attached' });

test('shared documents are neither overwritten nor overlooked', { skip: skip || skipHttps }, async (t) => {
  const [host, ana, ben] = [await startHost(t, await buildApp()), await Pod.withIdentity(t), await Pod.withIdentity(t, 'Ben')];
  await ana.addHost(host.invitation);
  await ana.run('space', 'create', 'Trip');
  await ana.run('data', 'set', 'notes/list', JSON.stringify({ title: 'Shopping list', body: 'tea\n', people: 2 }));
  await ana.run('space', 'bind', 'Trip', 'notes/list');
  await ben.joinSpace(ana, 'Trip');
  const browser = await launchFor(t, host);
  const [laptop, phone] = [await Tab.open(browser, ana), await newPhone(t, browser, { 'pods.test': host.port })];
  await linkByQrCode(laptop, phone);
  const world = { host, ana, ben, laptop, phone };
  await runSteps(t, [saveForms, saveNotes, conflictOffline, unavailableSpace, recover], world, t);
});

async function openForm(tab) {
  await tab.go('Home');
  await tab.go('Spaces');
  await tab.click(/^Trip/);
  await openTab(tab, 'Data');
  await tab.click('Open notes');
  const form = await tab.openDialog('list', 'Shopping list');
  await form.field('body').waitFor();
  return form;
}

async function openEditor(tab, title) {
  await tab.go('Notes');
  await editNote(tab, title);
  await tab.field('Text').waitFor();
}

async function saveForms({ ben, laptop, phone }) {
  const phoneForm = await openForm(phone);
  await openEditor(laptop, /^Shopping list/);
  await typeAtEnd(laptop, 'eggs');
  await receives(phone, 'eggs');
  await append(phoneForm, 'body', 'rice');
  await phoneForm.click('Save changes');
  await until('both lines arrive', async () => (await read(ben, 'notes/list')).body === 'tea\neggs\nrice');
  await laptop.field('Text').press('Control+Home');
  await laptop.page.keyboard.type('green ');
  await laptop.click('Done');
  await laptop.sees(/green tea\s*eggs\s*rice/);

  const form = await openForm(laptop);
  await ben.run('data', 'update', 'notes/list', 'people=31', ...TRIP);
  await receives(laptop, '31');
  await form.fill({ people: '4' });
  await form.control('Save changes').dblclick({ delay: 100 });
  await form.root.getByRole('alert').getByText('31').waitFor();
  await form.audit('form-collision');
  await form.field('Replace them with mine').check();
  await form.click('Save changes');
  await until('the second save replaces it', async () => (await read(ben, 'notes/list')).people === 4);
}

async function saveNotes({ ana, laptop, phone }) {
  for (const tab of [laptop, phone]) await openEditor(tab, /^Shopping list/);
  const second = await phone.page.context().newPage();
  await second.goto(phone.page.url());
  await second.locator('.cm-line', { hasText: 'rice' }).locator('[data-name=Ana]').first().waitFor({ state: 'attached' });
  await second.close();
  await laptop.page.context().setOffline(true);
  await typeAtEnd(laptop, '\njam');
  await ana.run('data', 'update', 'notes/list', 'body=black tea\neggs\nrice');
  await laptop.page.context().setOffline(false);
  for (const tab of [laptop, phone]) {
    await until('the edit merges with the replaced text', async () => (await editorText(tab)) === 'black tea\neggs\nrice\njam');
  }

  await ana.run('data', 'set', 'notes/own', 'title=Private list', 'body=honey');
  await phone.click('Done');
  await openEditor(phone, /^Private list/);
  await ana.run('data', 'delete', 'notes/own');
  await phone.sees('This note was deleted');
  await typeAtEnd(phone, ' typed after the deletion');
  await phone.sees('saved as a copy');
  await phone.audit('note-copy');
  await phone.click('Done');
  await laptop.sees('typed after the deletion');
}

async function conflictOffline({ host, ana, laptop, phone }) {
  const form = await openForm(phone);
  await host.stop();
  await ana.run('data', 'update', 'notes/list', 'people=5');
  await form.fill({ people: '6' });
  await form.click('Save changes');
  await phone.go('Home');
  await phone.sees('Space Trip has 1 change saved only here');
  await phone.audit('phone-space-unsent');
  await host.start();
  await laptop.go('Home');
  for (const tab of [laptop, phone]) {
    await tab.sees('1 document with conflicting edits');
    await tab.click('Resolve');
    await tab.sees('Keep current');
    assert.equal(await tab.root.getByRole('heading', { name: 'People' }).count(), 1);
  }
  await laptop.audit('space-conflict');
  await phone.click('Keep current');
  await laptop.sees('No conflicts');
}

/** Expects the private match, and a read-only copy of the note in the unavailable space. */
async function searchWithout(tab, space, title) {
  await tab.go('Notes');
  await tab.fill({ 'Search notes': 'no such words' });
  await tab.sees('Nothing found');
  await tab.fill({ 'Search notes': 'list' });
  await tab.sees('Private list');
  await tab.sees(`Space ${space} is not available`);
  await tab.fill({ 'Search notes': '' });
  await tab.click(title);
  await tab.sees('Read-only');
  await tab.audit(`note-without-${space}`);
}

/** The phone cannot reach a space that has no cloud peer. */
async function unavailableSpace({ ana, laptop, phone }) {
  await ana.run('space', 'create', 'Band', '--local');
  await ana.run('data', 'set', 'notes/songs', 'title=Set list', 'body=Intro');
  await ana.run('data', 'set', 'gigs/may', 'town=Bern');
  for (const path of ['notes/songs', 'gigs']) await ana.run('space', 'bind', 'Band', path);
  await laptop.go('Home');
  await laptop.sees('Some data is on this device only');
  await laptop.sees(/Band: .* on this device only/);
  await laptop.audit('home-space');
  await phone.go('Home');
  await phone.sees('Some data could not be checked');
  await phone.audit('phone-space-unavailable');
  await searchWithout(phone, 'Band', /^Set list/);
}

async function recover({ host, ana, laptop }, t) {
  const kit = await laptop.openDialog('Show kit', 'Rhizome recovery kit');
  const words = (await readFile(await kit.download('Save as file'), 'utf8')).split('\n')[2];
  const [file, trip] = [join(await folderWith('backup'), 'b.car'), await ana.run('space', 'show', 'Trip')];
  await ana.run('backup', 'create', file);
  await Promise.all([ana.stop(), host.stop()]);
  const pod = await Pod.empty(t);
  // An isolated pod's dials fail at once. Otherwise three of them time out, one after another.
  if (!LONG) await writeFile(join(pod.dir, 'isolated'), '');
  await laptop.signIn(pod);
  const form = await laptop.openDialog(/^Recover/);
  await form.click('From a backup');
  await form.fill({ 'Recovery words': words });
  await form.field('Backup file').setInputFiles(file);
  await form.field('Space files').setInputFiles(`${file}.spaces/${trip.id}.car`);
  await form.click('Find my data');
  await form.fill({ 'Device name': 'new laptop' });
  await form.click('Recover');
  await form.sees('Space Trip is restored read-only');
  await form.sees('Space Band is missing');
  await form.audit('recovered-spaces');
  await form.click('Done');
  await searchWithout(laptop, 'Band', /^Set list/);
  await laptop.click(/^Shopping list/);
  await laptop.sees('black tea');

  for (const command of [['ls', 'gigs'], ['search', 'Bern'], ['search', 'Bern', '--in', 'gigs']]) {
    const { data, warnings } = JSON.parse(await pod.output(['data', ...command]));
    assert.deepEqual(data.documents.map(({ path }) => path), ['gigs/may']);
    assert.match(warnings.join(), /space Band is not available.* gigs/);
  }
}

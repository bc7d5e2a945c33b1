// A large photo library, and content in a space. Runs only with RHIZOME_LONG=1.

import assert from 'node:assert/strict';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, launch, skip as skipBrowser } from './browser.js';
import { Pod, folderWith, until } from './pod.js';

const skip = skipBrowser || (!process.env.RHIZOME_LONG && 'set RHIZOME_LONG=1');
const PHOTOS = 1000;

const open = (tab, name) => tab.root.getByRole('main').getByRole('link', { name }).first().click();
const closed = (tab) => tab.page.locator('dialog').first().waitFor({ state: 'detached' });

test('content at scale and in a space', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  const tab = await Tab.open(await launch(t), pod);
  await pod.run('space', 'create', 'Club');
  await t.test('a contact is edited in its space', () => editSharedContact(tab, pod));
  await t.test('a shared folder is managed', () => manageSharedFolder(tab, pod));
  await t.test('the grid reads only the photos in view, once', (t) => browsePhotos(t, tab, pod));
});

async function editSharedContact(tab, pod) {
  await pod.run('data', 'set', 'contacts/vet', 'name=Vet', '--space', 'Club');
  await tab.go('Contacts');
  const form = await tab.openDialog('New contact');
  await form.fill({ Name: 'Émile' });
  await form.click('Save');
  await closed(tab);
  assert.deepEqual(await tab.root.locator('.item strong').allInnerTexts(), ['Émile', 'Vet']);
  await open(tab, /Vet.*Club/);
  await tab.root.getByRole('heading', { name: 'Vet' }).waitFor();
  const editor = await tab.openDialog('Edit', 'Edit contact');
  await editor.fill({ Phone: '555' });
  await editor.click('Save');
  await closed(tab);
  const { document } = await pod.run('data', 'get', 'contacts/vet', '--space', 'Club');
  assert.deepEqual(document.fields, { name: 'Vet', phones: [{ value: '555' }] });
}

async function manageSharedFolder(tab, pod) {
  const old = Array.from({ length: 25 }, (_, index) => [`old/${index}.txt`, `${index}`]);
  const dir = await folderWith('Minutes', { 'may.txt': 'May', ...Object.fromEntries(old) });
  await pod.run('folder', 'add', dir, '--space', 'Club');
  await pod.run('folder', 'wait', dir);
  await tab.go('Files');
  await tab.audit('folders');
  await open(tab, /Minutes.*Club/);
  await rm(join(dir, 'old'), { recursive: true });
  await tab.sees('disappeared from this computer');
  await tab.audit('files-list');
  await tab.click('Bring them back');
  await open(tab, 'may.txt');
  const preview = tab.dialog('may.txt');
  const move = await preview.openDialog('Move', 'Move may.txt');
  await move.click('old');
  await move.audit('file-move');
  await move.click('Move here');
  await preview.control('Download').waitFor();
  await preview.click('Close');
  await pod.run('folder', 'wait', dir);
  assert.equal((await readdir(join(dir, 'old'))).length, 26);
}

async function browsePhotos(t, tab, pod) {
  const { page } = tab;
  const picture = await page.screenshot({ type: 'jpeg', quality: 30, caret: 'initial' });
  // Decoders ignore the bytes that make each file different.
  const photo = (_, at) => [`IMG_${at}.jpg`, Buffer.concat([picture, Buffer.from(`${at}`)])];
  const dir = await folderWith('Photos', Object.fromEntries(Array.from({ length: PHOTOS }, photo)));
  await pod.run('folder', 'add', dir);
  await pod.run('folder', 'wait', dir);
  let reads = 0;
  page.on('request', (request) => (reads += Number(request.url().endsWith('files.read'))));
  const cells = page.locator('.file-cell');
  const filled = () => page.waitForFunction(visibleCellsHavePictures);
  await tab.go('Files');
  await open(tab, 'Photos');
  await filled();
  t.diagnostic(`the first screen read ${reads} of ${PHOTOS} photos`);
  assert.ok(reads < 60);
  await tab.audit('photos');
  await until('all photos are listed', async () => {
    await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
    return (await cells.count()) === PHOTOS;
  });
  await cells.last().scrollIntoViewIfNeeded();
  await filled();
  assert.ok((await cells.locator('img').count()) < 60);
  await page.route('**/files.read', (route) => route.abort());
  await cells.first().scrollIntoViewIfNeeded();
  await cells.first().locator('img').waitFor();
}

function visibleCellsHavePictures() {
  const visible = [...document.querySelectorAll('.file-thumbnail')].filter((cell) => {
    const { top, bottom } = cell.getBoundingClientRect();
    return bottom > 0 && top < innerHeight;
  });
  return visible.length > 0 && visible.every((cell) => cell.querySelector('img'));
}

// Ana shares from her vault with Ben, who has only a phone. Both use nothing but the screens.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, skip } from './browser.js';
import { answerFolderDialog } from './folder-dialog.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { editorText, typeAtEnd } from './notes.js';
import { launchFor, newPhone, restart } from './phone.js';
import { Pod, ROOT, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

const PHOTO = join(ROOT, 'trunk/console/phone/icon.png');
const VAULT = {
  'Shopping.md': '- [ ] leeks\n\n![[map.svg]]\n\nAlso:',
  'Diary.md': 'A surprise for Ben',
  'map.svg': '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"><circle r="9"/></svg>',
  // Longer than one part of an upload.
  'Receipts/scan.bin': randomBytes(1_100_000),
};

const open = (tab, name) => tab.top.getByRole('main').getByRole('link', { name }).first().click();
const typed = (tab, text) => until(text, async () => (await editorText(tab)).includes(text));
const seesPicture = (tab, index) => tab.seesImage(tab.top.locator('article img[src]').nth(index));

test('a note is shared with a person who has only a phone', { skip: skip || skipHttps }, async (t) => {
  const vault = await folderWith('Vault', VAULT);
  await answerFolderDialog(vault);
  const [host, pod] = await Promise.all([startHost(t, await buildApp()), Pod.withIdentity(t)]);
  await pod.run('peer', 'add', host.invitation);
  const browser = await launchFor(t, host);
  const ana = await Tab.open(browser, pod);
  const ben = await newPhone(t, browser, { 'pods.test': host.port });
  const read = () => readFile(join(vault, 'Shopping.md'), 'utf8').catch(() => '');
  const fileHas = (text) => until(`the file has ${text}`, async () => (await read()).includes(text));
  const steps = [syncVault, tick, share, typeTogether, workOffline, restore, shareFolder, unshare];
  await runSteps(t, [...steps, keepOffline], { host, ana, ben, fileHas });
  assert.deepEqual([...ana.errors, ...ben.errors], []);
});

async function syncVault({ ana }) {
  await ana.go('Files');
  await ana.click('Sync a folder');
  await ana.field('Show its Markdown files in Notes').check();
  await ana.click('Start syncing');
}

async function tick({ ana, fileHas }) {
  await ana.go('Notes');
  await ana.sees('Diary');
  await ana.fill({ 'Search notes': 'leeks' });
  await ana.control(/^Diary/).waitFor({ state: 'detached' });
  await ana.click(/^Shopping/);
  await ana.field('leeks').check();
  await fileHas('- [x] leeks');
  await ana.fill({ 'Search notes': '' });
  await seesPicture(ana, 0);
}

async function share({ ana, ben }) {
  await ana.click('Share');
  await ana.sees('Shopping, with map.svg');
  await ana.audit('share');
  await ana.click('Share');
  await ana.sees('opens in a phone’s browser');
  await ben.page.goto(await ana.field('Invite link').inputValue());
  await ana.click('Done');
  await ben.fill({ 'Your name': 'Ben' });
  await ben.audit('join');
  await ben.click('Join');
  await ben.sees('Shared items are synced');
  await ben.go('Notes');
  await ben.sees('Shared · Shopping');
  assert.equal(await ben.top.getByText('Diary').count(), 0);
  await ben.click(/^Shopping/);
  await seesPicture(ben, 0);
}

async function typeTogether({ ana, ben }) {
  for (const tab of [ana, ben]) await tab.click('Edit');
  await Promise.all([typeAtEnd(ana, ' tea'), typeAtEnd(ben, ' rice')]);
  await Promise.all([typed(ana, 'rice'), typed(ben, 'tea')]);
  for (const [tab, name] of [[ana, 'Ben'], [ben, 'Ana']]) {
    await tab.field('Text').locator(`.cm-peer[data-name=${name}]`).waitFor({ state: 'attached' });
  }
}

/** Each reaches the other only through the cloud peer. */
async function workOffline({ host, ana, ben }) {
  await host.stop();
  await Promise.all([typeAtEnd(ana, ' jam'), typeAtEnd(ben, ' salt')]);
  await ben.choose('Attach', PHOTO);
  await ben.control('Download icon.png').waitFor();
  for (const tab of [ana, ben]) await tab.click('Done');
  await host.start();
  for (const tab of [ana, ben]) {
    await tab.top.getByRole('article').filter({ hasText: /jam.*salt|salt.*jam/s }).waitFor();
    await seesPicture(tab, 1);
  }
}

async function restore({ ana, ben }) {
  await ana.click('Delete note');
  await ana.sees('deleted for you and Ben');
  await ana.click('Delete for everyone');
  for (const tab of [ana, ben]) {
    await tab.go('Trash');
    await tab.sees('by Ana');
    assert.equal(await tab.top.getByRole('button', { name: /^Restore/ }).count(), 1);
  }
  await ben.audit('trash');
  await ben.click('Restore Shopping');
  await ana.sees('Nothing deleted');
  await ben.go('Timeline');
  await ben.field('Show').selectOption('Shared · Shopping');
  await ben.sees('“Shopping”');
}

async function shareFolder({ ana, ben }) {
  await ana.go('Files');
  for (const name of ['Vault', 'Receipts']) await open(ana, name);
  await ana.sees('scan.bin');
  await ana.click('Share');
  await ana.field('Share with').selectOption('Shopping (Ben)');
  await ana.sees('This goes to Ben');
  await ana.click('Share');
  await ben.go('Files');
  for (const name of ['Receipts', 'scan.bin']) await open(ben, name);
  assert.ok(VAULT['Receipts/scan.bin'].equals(await readFile(await ben.download('Download'))));
  await ben.click('Delete', 'Delete for everyone');
  await ana.go('Trash');
  await ana.click('Restore scan.bin');
  await ben.sees('scan.bin');
}

async function unshare({ ana, ben, fileHas }) {
  await ana.go('Notes');
  await ana.click(/^Shopping/, 'Share');
  await ana.control('Remove Ben').waitFor();
  await ana.audit('share-people');
  await ana.click('Stop sharing');
  await ana.sees('deleted for Ben');
  await ana.click('Stop sharing');
  for (const text of ['[x] leeks', 'tea', 'rice', 'jam', 'salt', 'icon.png']) await fileHas(text);
  await ben.go('Notes');
  await ben.sees('No notes yet');
}

async function keepOffline({ host, ben }) {
  const openScan = async () => {
    await ben.go('Files');
    for (const name of ['Receipts', 'scan.bin']) await open(ben, name);
    // The folder behind the dialog has controls with the same names.
    await ben.page.getByRole('dialog', { name: 'scan.bin' }).waitFor();
  };
  await ben.go('Settings');
  await ben.sees('Ready for offline use');
  await openScan();
  await ben.field('Keep offline').check();
  await ben.sees('Available offline');
  await host.stop();
  await restart(ben);
  await openScan();
  assert.ok(VAULT['Receipts/scan.bin'].equals(await readFile(await ben.download('Download'))));
}

// Ana shares from her vault with Ben, who has only a phone. Both use nothing but the screens.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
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

const open = (tab, name) => tab.root.getByRole('main').getByRole('link', { name }).first().click();
const typed = (tab, text) => until(text, async () => (await editorText(tab)).includes(text));
const seesPicture = (tab, index) => tab.seesImage(tab.root.locator('article img[src]').nth(index));

test('a note is shared with a person who has only a phone', { skip: skip || skipHttps }, async (t) => {
  const vault = await folderWith('Vault', VAULT);
  await answerFolderDialog(vault);
  const [host, pod] = await Promise.all([startHost(t, await buildApp()), Pod.withIdentity(t)]);
  await pod.addHost(host.invitation);
  const browser = await launchFor(t, host);
  const ana = await Tab.open(browser, pod);
  const ben = await newPhone(t, browser, { 'pods.test': host.port });
  const read = () => readFile(join(vault, 'Shopping.md'), 'utf8').catch(() => '');
  const fileHas = (text) => until(`the file has ${text}`, async () => (await read()).includes(text));
  const steps = [syncVault, tick, share, typeTogether, undoOwn, workOffline, restore, shareFolder, unshare];
  await runSteps(t, [...steps, keepOffline], { host, ana, ben, vault, fileHas });
  assert.deepEqual([...ana.errors, ...ben.errors], []);
});

async function syncVault({ ana }) {
  await ana.go('Files');
  const form = await ana.openDialog('Sync a folder');
  await form.field('Show its Markdown files in Notes').check();
  await form.click('Start syncing');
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
  const form = await ana.openDialog('Share', 'Share Shopping');
  for (const text of ['Shopping.md (', 'map.svg (']) await form.sees(text);
  await form.sees('The file stays in your folder');
  await form.audit('share');
  await form.click('Share');
  await form.sees('opens in a phone’s browser');
  await ben.page.goto(await form.field('Invite link').inputValue());
  await form.click('Done');
  await ben.fill({ 'Your name': 'Ben' });
  await ben.audit('join');
  await ben.click('Join');
  await ben.sees('Shared items are synced');
  await ben.go('Notes');
  await ben.sees('Shared · Shopping');
  assert.equal(await ben.root.getByText('Diary').count(), 0);
  await ben.click(/^Shopping/);
  await seesPicture(ben, 0);
  const listed = ana.root.getByRole('main').getByRole('link', { name: /^Shopping/ });
  await until('Ana has the note once', async () => (await listed.count()) === 1);
}

async function typeTogether({ ana, ben, fileHas }) {
  for (const tab of [ana, ben]) await tab.click('Edit');
  await Promise.all([typeAtEnd(ana, ' tea'), typeAtEnd(ben, ' rice')]);
  await Promise.all([typed(ana, 'rice'), typed(ben, 'tea')]);
  for (const text of ['tea', 'rice']) await fileHas(text);
  for (const [tab, name] of [[ana, 'Ben'], [ben, 'Ana']]) {
    await tab.field('Text').locator(`.cm-peer[data-name=${name}]`).waitFor({ state: 'attached' });
  }
}

/** The phone's Undo leaves what the other person typed meanwhile. */
async function undoOwn({ ana, ben }) {
  await ben.seesImage(ben.field('Text').locator('img[src]'));
  await ben.field('leeks').tap();
  await typed(ana, '- [ ] leeks');
  await typeAtEnd(ana, ' figs');
  await typed(ben, 'figs');
  await ben.click('Done', 'Edit', 'Undo');
  await typed(ana, '- [x] leeks');
  assert.match(await editorText(ben), /figs/);
  await ben.audit('phone-editor');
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
    await tab.root.getByRole('article').filter({ hasText: /jam.*salt|salt.*jam/s }).waitFor();
    await seesPicture(tab, 1);
  }
}

async function restore({ ana, ben }) {
  const question = await ben.openDialog('Delete note', /^Delete .*Shopping/);
  for (const text of ['deleted for you and Ana', 'keeps their private original']) await question.sees(text);
  await question.click('Delete for everyone');
  for (const tab of [ana, ben]) {
    await tab.go('Trash');
    await tab.sees('by Ben');
    assert.equal(await tab.root.getByRole('button', { name: /^Restore/ }).count(), 1);
  }
  await ben.audit('trash');
  await ben.click('Restore Shopping');
  await ana.sees('Nothing deleted');
  await ben.go('Timeline');
  await ben.field('Show').selectOption('Shared · Shopping');
  await ben.sees('“Shopping”');
}

async function shareFolder({ ana, ben, vault }) {
  await ana.go('Files');
  for (const name of ['Vault', 'Receipts']) await open(ana, name);
  await ana.sees('scan.bin');
  const form = await ana.openDialog('Share', 'Share Receipts');
  await form.field('Share with').selectOption('Shopping (Ben)');
  await form.sees('This goes to Ben');
  await form.click('Share');
  await ana.sees('Receipts is shared with Shopping');
  await writeFile(join(vault, 'Receipts/later.txt'), 'later');
  await ben.go('Files');
  for (const name of ['Receipts', 'scan.bin']) await open(ben, name);
  assert.ok(VAULT['Receipts/scan.bin'].equals(await readFile(await ben.dialog('scan.bin').download('Download'))));
  await ben.dialog('scan.bin').confirm('Delete', 'Delete scan.bin?', 'Delete for everyone');
  await ana.go('Trash');
  await ana.click('Restore scan.bin');
  await ben.sees('scan.bin');
  await ben.sees('later.txt');
}

async function unshare({ ana, ben, fileHas }) {
  await ana.go('Notes');
  // Until the share resumes, Notes lists the private note too.
  await ana.click(/^Shopping.*Shared · Shopping/s);
  const people = await ana.openDialog('Share', 'Share Shopping');
  await people.sees('Changes follow');
  await people.control('Remove Ben').waitFor();
  await people.audit('share-people');
  const question = await people.openDialog('Stop sharing', 'Stop sharing Shopping?');
  await question.sees('deleted for Ben');
  await question.click('Stop sharing');
  for (const text of ['[x] leeks', 'tea', 'rice', 'jam', 'salt', 'icon.png']) await fileHas(text);
  await ben.go('Notes');
  await ben.sees('No notes yet');
}

async function keepOffline({ host, ben }) {
  const openScan = async () => {
    await ben.go('Files');
    for (const name of ['Receipts', 'scan.bin']) await open(ben, name);
  };
  const scan = ben.dialog('scan.bin');
  await ben.go('Settings');
  await ben.sees('Ready for offline use');
  await openScan();
  await scan.field('Keep offline').check();
  await scan.sees('Available offline');
  await host.stop();
  await restart(ben);
  await openScan();
  assert.ok(VAULT['Receipts/scan.bin'].equals(await readFile(await scan.download('Download'))));
}

// A household's tasks with synced folders: undoing, going back, selecting, one-way sync and space.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from '../../../sdk/js/test/support/wait.js';
import { Tab, launch, skip } from './browser.js';
import { answerFolderDialog } from './folder-dialog.js';
import { Pod, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

const TRIP = ['a.bin', 'b.bin', 'day 2/c.bin'];
const FILES = {
  ...Object.fromEntries(TRIP.map((name) => [`Trip/${name}`, name])),
  'Trip/blurred.bin': 'blurred',
  'Taxes/2026/return.txt': 'first',
  'Taxes/2025/return.txt': 'old',
};

test('folders are restored, selected and directed without a terminal', { skip }, async (t) => {
  const [dir, card] = [
    await folderWith('Papers', FILES),
    await folderWith('Card', { 'shot.bin': 'shot' }),
  ];
  await answerFolderDialog(card);
  const [pod, browser] = await Promise.all([Pod.withIdentity(t), launch(t)]);
  await pod.run('folder', 'add', dir);
  const settle = () => pod.run('folder', 'wait');
  await settle();
  const tab = await Tab.open(browser, pod);
  const steps = [undo, restoreDirectory, undoDocument, rewind, select, oneWay, resume];
  await runSteps(t, steps, { tab, pod, dir, card, settle });
  assert.deepEqual(tab.errors, []);
});

const filesIn = (dir) =>
  existsSync(dir)
    ? readdirSync(dir, { recursive: true })
        .filter((it) => it.endsWith('.bin'))
        .sort()
    : [];
const clickUndo = (tab) => tab.page.getByRole('button', { name: 'Undo', exact: true }).click();
const statusOf = async (pod, folder) => (await pod.ask('folder.status', { folder })).folders[0];

async function open(tab, ...names) {
  await tab.go('Files');
  for (const name of names) {
    await tab.root.getByRole('link', { name: new RegExp(`^${name}`) }).click();
    await tab.root.getByRole('heading', { name, exact: true }).waitFor();
  }
}

async function undo({ tab, pod, dir }) {
  await pod.ask('files.delete', { folder: 'Papers', path: 'Trip/blurred.bin' });
  await open(tab, 'Papers', 'Trip');
  await tab.confirm('Delete', 'Delete Trip and all its files?', 'Delete');
  await tab.page.getByText('Moved to Trash').waitFor();
  await clickUndo(tab);
  await tab.page.getByText('Restored').waitFor();
  await pod.run('folder', 'wait');
  assert.deepEqual(filesIn(join(dir, 'Trip')), TRIP);
}

async function restoreDirectory({ tab, pod, dir, settle }) {
  const [earlier] = (await pod.ask('files.trash', { folder: 'Papers' })).entries;
  await until('a deletion counts as a new one', () => Date.now() > earlier.until_ms + 2000);
  renameSync(join(dir, 'Trip'), join(dir, '../Trip'));
  await settle();
  await tab.go('Trash');
  await tab.sees(/Papers · 3 files/);
  assert.deepEqual(await tab.root.locator('.row strong').allInnerTexts(), ['Trip', 'blurred.bin']);
  await tab.click('Show files: Trip');
  await tab.sees('Papers / Trip / day 2');
  await tab.audit('trash-directory');
  await tab.click('Restore Trip');
  await eventually(() => filesIn(join(dir, 'Trip')), TRIP);
  await eventually(() => tab.root.locator('.row strong').allInnerTexts(), ['blurred.bin']);
}

async function undoDocument({ tab, pod }) {
  await pod.run('data', 'set', 'contacts/ben', 'name=Ben');
  await open(tab);
  await tab.go('Contacts');
  await tab.root.getByRole('link', { name: /Ben/ }).click();
  await tab.page.getByRole('button', { name: 'Delete', exact: true }).click();
  await tab.dialog('Delete Ben?').click('Delete');
  await tab.page.getByText('Moved to Trash').waitFor();
  await tab.audit('undo');
  await clickUndo(tab);
  await tab.page.getByText('Restored').waitFor();
  assert.equal((await pod.run('data', 'get', 'contacts/ben')).document.fields.name, 'Ben');
}

async function rewind({ tab, dir, settle }) {
  await settle();
  const then = Math.ceil(Date.now() / 1000) * 1000;
  await until('that second has passed', () => Date.now() > then);
  writeFileSync(join(dir, 'Taxes/2026/return.txt'), 'spoiled');
  writeFileSync(join(dir, 'Taxes/later.txt'), 'later');
  rmSync(join(dir, 'Taxes/2025/return.txt'));
  await settle();
  await open(tab, 'Papers');
  const form = await tab.openDialog(
    'Restore to an earlier time',
    'Restore Papers to an earlier time',
  );
  await form.sees('The folder had no files at that time');
  const local = new Date(then - new Date(then).getTimezoneOffset() * 60_000).toISOString();
  await form.fill({ 'Date and time': local.slice(0, 19).replace(/:00$/, '') });
  await form.sees('This brings back 2 items');
  await form.audit('rewind');
  await form.click('Restore');
  await tab.shown();
  await settle();
  const read = (path) => readFileSync(join(dir, 'Taxes', path), 'utf8');
  assert.deepEqual(['2026/return.txt', '2025/return.txt', 'later.txt'].map(read), [
    'first',
    'old',
    'later',
  ]);
}

async function select({ tab, pod, dir, settle }) {
  await tab.root.locator('.file-sync summary').click();
  await tab.audit('folder-sync');
  const form = await tab.openDialog('Choose what to sync');
  await form.field('Sync everything in this folder').uncheck();
  await form.click('Save');
  await form.sees('Choose at least one');
  await form.click('Open Taxes');
  await form.field('2026').check();
  await form.audit('selection');
  await form.click('Save');
  await tab.sees('1 selected path');
  assert.deepEqual((await statusOf(pod, 'Papers')).only, ['Taxes/2026']);
  rmSync(join(dir, 'Trip'), { recursive: true });
  await settle();
  await tab.click('Choose what to sync');
  await form.field('Sync everything in this folder').check();
  await form.click('Save');
  await eventually(() => filesIn(join(dir, 'Trip')), TRIP);
}

async function oneWay({ tab, pod, card, settle }) {
  await tab.go('Files');
  const form = await tab.openDialog('Sync a folder');
  await form.field('Direction').selectOption('upload-only');
  await form.sees('keeps those that you delete on this computer');
  await form.audit('add-one-way');
  await form.click('Start syncing');
  await tab.sees('shot.bin');
  await settle();
  rmSync(join(card, 'shot.bin'));
  await settle();
  assert.equal((await pod.ask('files.stat', { folder: 'Card', path: 'shot.bin' })).bytes, 4);

  await tab.root.locator('.file-sync summary').click();
  const direction = await tab.openDialog('Change direction');
  await direction.field('Direction').selectOption('two-way');
  await direction.audit('direction');
  renameSync(card, `${card}-unplugged`);
  await direction.click('Save');
  await direction.sees('Cannot change the folder Card');
  assert.ok(!existsSync(card));
  renameSync(`${card}-unplugged`, card);
  await direction.click('Save');
  await eventually(() => filesIn(card), ['shot.bin']);
}

async function resume({ tab, pod }) {
  await pod.ask('folder.pause', { folder: 'Card' });
  await tab.go('Home');
  await tab.sees('Card: paused');
  assert.doesNotMatch(await tab.root.innerText(), /rhizome [a-z]/);
  await tab.audit('home-paused');
  await tab.click('Resume');
  await until('it runs', async () => (await statusOf(pod, 'Card')).state !== 'paused');
}

test('Home names full cloud storage, and emptying the trash frees it', { skip }, async (t) => {
  const [pod, host, browser] = await Promise.all([
    Pod.withIdentity(t),
    Pod.empty(t, '--host'),
    launch(t),
  ]);
  await pod.addHost((await host.run('admin', 'invite', 'create', '--quota', '4MiB')).url);
  const dir = await folderWith('Videos', { 'old.bin': randomBytes(3e6), 'list.txt': 'first' });
  await pod.run('folder', 'add', dir);
  await pod.run('folder', 'wait');
  await pod.run('data', 'settle', '--level', 'copied');
  rmSync(join(dir, 'old.bin'));
  writeFileSync(join(dir, 'new.bin'), randomBytes(2e6));
  writeFileSync(join(dir, 'list.txt'), 'second');
  await pod.run('folder', 'wait');

  const tab = await Tab.open(browser, pod);
  await tab.sees('Your cloud storage is full');
  assert.doesNotMatch(await tab.root.innerText(), /rhizome [a-z]/);
  await tab.audit('home-full');
  await tab.go('Devices');
  await tab.sees(/^Full$/);
  await tab.audit('devices-full');
  await tab.go('Status');
  await tab.audit('status-full');
  await tab.click('Review storage');
  await tab.sees('2 files: 2 MB · Trash: 3 MB · Old versions: 5 B');
  await tab.audit('storage');
  await tab.confirm('Empty trash: Videos', 'Empty trash?', 'Cancel');
  const question = await tab.openDialog('Empty trash', 'Empty trash?');
  await question.sees('Videos: 3 MB in 1 version');
  await question.audit('empty-trash');
  await question.click('Delete permanently');
  await question.sees('Deleted 3 MB permanently');
  await question.click('Done');
  assert.deepEqual((await pod.ask('files.trash', { folder: 'Videos' })).entries, []);
  assert.equal(
    (await pod.ask('files.history', { folder: 'Videos', path: 'list.txt' })).entries.length,
    2,
  );
  await changeRetention(tab, pod);
  await tab.go('Home');
  await tab.root.getByText('Your cloud storage is full').waitFor({ state: 'detached' });
  assert.deepEqual(tab.errors, []);
});

async function changeRetention(tab, pod) {
  const old = await tab.openDialog('Delete old versions: Videos', 'Delete old versions?');
  await old.click('Delete permanently', 'Done');
  const history = await pod.ask('files.history', { folder: 'Videos', path: 'list.txt' });
  assert.equal(history.entries.length, 1);

  const keep = await tab.openDialog('Kept 30 days: Videos', 'History of Videos');
  await keep.field('Keep deleted files and old versions for').selectOption('90 days');
  await keep.audit('keep');
  await keep.click('Save');
  await tab.sees('Kept 90 days');

  const cache = await tab.openDialog('Change copies', 'Copies on this computer');
  await cache.field('Keep').selectOption('Everything');
  await cache.audit('cache');
  await cache.click('Save');
  await tab.sees('This computer keeps all files');
}

// Automatic backups in the console: testing and restoring them.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { answerFolderDialog } from './folder-dialog.js';
import { Pod, folderWith, until } from './pod.js';

test('automatic backups are tested, and restored from their folder by date', { skip }, async (t) => {
  const disk = await folderWith('disk');
  await answerFolderDialog(disk);
  const [pod, restored, browser] = await Promise.all([Pod.withIdentity(t), Pod.empty(t), launch(t)]);
  const { words } = await pod.ask('recovery.kit');
  await pod.run('data', 'set', 'plans/trip', 'to=Rome');
  await pod.run('pin', 'add', 'disk', disk, '--keep', '3');
  await pod.run('data', 'set', 'plans/trip', 'to=Pisa');
  await pod.run('pin', 'sync');

  const tab = await Tab.open(browser, pod);
  await tab.go('Backup');
  const trial = await tab.openDialog('Test recovery');
  await trial.click('Start test');
  await trial.sees('Recovery works');
  await trial.click('Done');

  await pod.run('folder', 'add', await folderWith('docs', { 'a.txt': 'text' }));
  await pod.run('folder', 'pause', 'docs');
  await tab.click('Back up now: disk');
  const failure = tab.dialog('That did not work');
  await failure.sees(/it is incomplete\. Folder docs is incomplete: it is paused/);
  await failure.click('Done');

  await pod.stop();
  await tab.signIn(restored);
  const form = await tab.openDialog(/^Recover/);
  await form.click('From a backup');
  await form.fill({ 'Recovery words': words });
  const block = (await readdir(disk, { recursive: true })).find((path) => /[/\\]baf\w+$/.test(path));
  await form.field('Backup file').setInputFiles(join(disk, block));
  await form.click('Find my data');
  await form.sees('one piece of an automatic backup');
  await form.click('Choose a folder');
  await until('the folder is chosen', async () => (await form.field('Backup folder').inputValue()) === disk);
  await form.click('Find my data');
  await form.field('Date').selectOption({ index: 2 });
  await form.click('Continue');
  await form.sees('will not contact your cloud peer');
  await form.root.getByRole('checkbox').check();
  await form.click('Recover', 'Done');
  assert.deepEqual((await restored.run('data', 'get', 'plans/trip')).document.fields, { to: 'Rome' });
  assert.ok(existsSync(join(restored.dir, 'isolated')));
  await tab.sees('This computer is isolated');
  await tab.sees('To sync again, delete');
  assert.equal(await tab.root.getByRole('button', { name: 'Test connection' }).count(), 0);
  assert.deepEqual(tab.errors, []);
});

test('a recovery asks what is lost and where the folders go, and writes them', { skip }, async (t) => {
  const [disk, home] = [await folderWith('disk'), await folderWith('home')];
  await answerFolderDialog(home);
  const [pod, restored, browser] = await Promise.all([Pod.withIdentity(t), Pod.empty(t), launch(t)]);
  const { words } = await pod.ask('recovery.kit');
  await pod.run('space', 'create', 'Trip');
  await pod.run('folder', 'add', await folderWith('docs', { 'a.txt': 'private' }), '--name', 'docs');
  await pod.run('folder', 'add', await folderWith('maps', { 'b.txt': 'shared' }), '--name', 'maps', '--space', 'Trip');
  await pod.run('pin', 'add', 'disk', disk);
  await pod.stop();

  const tab = await Tab.open(browser, restored);
  const form = await tab.openDialog(/^Recover/);
  await form.click('From a backup');
  await form.fill({ 'Recovery words': words, 'Backup folder': disk });
  await form.click('Find my data', 'Continue');
  await form.root.getByRole('checkbox').check();
  await form.click('Choose a place');
  await until('it is chosen', async () => (await form.field('Place for your synced folders').inputValue()) === home);
  await form.audit('recover-questions');
  await form.click('Recover');
  await form.sees('Space Trip is restored.');
  await form.sees(/Folder Trip\/maps is in .* \(1 file\)/);
  await form.audit('recover-folders');
  assert.equal(await readFile(join(home, 'docs/a.txt'), 'utf8'), 'private');
  assert.equal(await readFile(join(home, 'maps (Trip)/b.txt'), 'utf8'), 'shared');
  assert.deepEqual(tab.errors, []);
});

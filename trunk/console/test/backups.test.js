// Automatic backups in the console: testing and restoring them.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Minio, hasMinio, kill } from '../../hosting/fleet/test/servers.js';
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

const noS3 = skip || (!hasMinio && 'MinIO is not installed');

test('S3 backups are set up, browsed and restored, and no response has their key', { skip: noS3 }, async (t) => {
  const [out, secret] = [await folderWith('out'), 'correct-horse-battery'];
  await answerFolderDialog(out);
  const minio = new Minio(['household', secret]);
  t.after(() => kill(minio.process));
  const [pod, restored, browser] = await Promise.all([Pod.withIdentity(t), Pod.empty(t), launch(t), minio.start()]);
  const { words } = await pod.ask('recovery.kit');
  const dir = await folderWith('docs', { 'taxes/return.txt': 'first', 'list.txt': 'milk' });
  await pod.run('folder', 'add', dir);
  const tab = await Tab.open(browser, pod);
  const responses = [];
  tab.page.on('requestfinished', (request) => responses.push(request.response().then((it) => it.text()).catch(() => '')));

  const bucket = { Server: minio.url, Bucket: 'rhizome/ana', 'Access key ID': 'household', 'Secret key': secret };
  await tab.go('Backup');
  const form = await tab.openDialog('Set up backups', 'Automatic backups');
  await form.field('Back up to').selectOption('S3 storage');
  await form.fill({ ...bucket, 'Secret key': 'mistyped' });
  await form.audit('s3-form');
  await form.click('Save and back up');
  await form.seesError();
  assert.deepEqual((await pod.ask('pin.list')).pins, []);
  await form.fill(bucket);
  await form.click('Save and back up');
  await tab.sees('s3://rhizome/ana');

  await rm(join(dir, 'taxes'), { recursive: true });
  await tab.click('Change: s3');
  assert.equal(await form.field('Secret key').inputValue(), '');
  await form.fill({ Server: minio.url, 'Backups to keep': '5' });
  await form.click('Save and back up');
  await form.sees('enter the access key again');
  await form.fill({ Server: '' });
  await form.click('Save and back up');
  await tab.sees('keeping 5 backups');
  await tab.sees(/^2 backups since/);
  await tab.audit('s3-backups');

  await pod.ask('recovery.confirm', { answers: words.split(' ').map((word, at) => ({ position: at + 1, word })) });
  await tab.sees(/^Checked$/);
  await tab.root.getByText('Not saved').waitFor({ state: 'detached' });
  await browse(tab, words);
  assert.equal(await readFile(join(out, 'From backup/return.txt'), 'utf8'), 'first');
  assert.equal(await readFile(join(out, 'From backup 2/docs/list.txt'), 'utf8'), 'milk');
  const bodies = await Promise.all(responses);
  assert.ok(bodies.some((body) => body.includes('s3://rhizome/ana')));
  assert.ok(!bodies.some((body) => body.includes(secret)));

  await pod.stop();
  await tab.signIn(restored);
  const recovery = await tab.openDialog(/^Recover/);
  await recovery.click('From S3');
  await recovery.fill({ 'Recovery words': words, ...bucket });
  await recovery.audit('recover-s3');
  await recovery.click('Find my data', 'Continue');
  await recovery.root.getByRole('checkbox').check();
  await recovery.click('Recover', 'Done');
  assert.equal((await restored.ask('files.stat', { folder: 'docs', path: 'list.txt' })).bytes, 4);
  assert.deepEqual(tab.errors, []);
});

async function browse(tab, words) {
  const browser = await tab.openDialog('Browse: s3', 'Browse backups');
  await browser.fill({ 'Recovery words': 'not the words' });
  await browser.click('Open backup');
  await browser.seesError();
  await browser.fill({ 'Recovery words': words });
  await browser.click('Open backup', 'Open docs');
  await browser.sees('list.txt');
  assert.equal(await browser.control('Open taxes').count(), 0);
  await browser.field('Date').selectOption({ index: 1 });
  await browser.sees('taxes');
  await browser.audit('browse');
  const copy = await browser.openDialog('Copy taxes');
  await copy.sees('Copied 1 file');
  await copy.audit('browse-copied');
  await copy.click('Done');
  await browser.click('Up');
  await browser.confirm('Copy all', 'Copy all folders', 'Done');
  await browser.click('Close');
}

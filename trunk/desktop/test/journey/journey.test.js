// `cargo verify desktop`: from the installed .deb to a restore, without a `rhizome` command.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, passes, until } from '../../../../sdk/js/test/support/wait.js';
import { folderWith } from '../../../console/test/pod.js';
import { runSteps } from '../../../console/test/steps.js';
import { Computer, install, skip } from './computer.js';

const LETTER = 'Grüße\n';

test('a household uses Rhizome without a terminal', { skip }, async (t) => {
  const usr = await install();
  const files = { 'Papers/letter.txt': LETTER, 'Papers/scan.raw': randomBytes(50_000) };
  const journey = {
    laptop: await Computer.create(t, usr, files),
    second: await Computer.create(t, usr, { 'Papers/letter.txt': LETTER }),
    replacement: await Computer.create(t, usr, { 'Restored/.keep': '' }),
    disk: await folderWith('disk'),
  };
  const steps = [firstRun, syncFolder, linkDevice, saveKit, getConflict, undoDeletion, backUp, logInAgain, restore];
  await runSteps(t, steps, journey);
});

async function contents(dir) {
  const names = (await readdir(dir)).filter((name) => !name.startsWith('.'));
  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await readFile(join(dir, name), 'hex')])));
}

const agree = (one, other) =>
  passes('the folders agree', async () =>
    assert.deepEqual(await contents(one.path('Papers')), await contents(other.path('Papers'))),
  );

async function addPapers(computer) {
  await computer.tab.go('Files');
  const form = await computer.tab.openDialog('Sync a folder');
  await computer.pick(computer.path('Papers'));
  await form.click('Start syncing');
  await computer.tab.sees('scan.raw');
}

async function firstRun({ laptop }) {
  await laptop.logIn();
  const tab = await laptop.startFromMenu();
  await laptop.tray.shows('Not set up yet');
  assert.ok(await tab.page.evaluate(() => matchMedia('(display-mode: standalone)').matches), 'it is an app window');
  await tab.click('Turn on start at login');
  await tab.sees('Rhizome starts when you log in');
  await tab.audit('first-run');
  const form = await tab.openDialog(/^Start new/);
  await form.fill({ 'Identity name': 'Ana', 'Device name': 'laptop' });
  await form.click('Create identity');
  await laptop.tray.shows('Not safe yet');
}

async function syncFolder({ laptop }) {
  await addPapers(laptop);
}

async function linkDevice({ laptop, second }) {
  await second.logIn();
  const form = await (await second.startFromMenu()).openDialog(/^Link to my other device/, 'Link to my other device');
  await laptop.tab.go('Devices');
  const offer = await laptop.tab.openDialog('Link a device');
  await form.fill({
    'Linking code': await offer.root.locator('output.code').textContent(),
    Address: await offer.root.locator('dt:text-is("Address") + dd').textContent(),
    'Device name': 'study',
  });
  await form.click('Link');
  await laptop.desktop.notified(/^study asks to be linked/);
  await offer.fill({ 'Six digits shown on the new device': await form.root.locator('output').textContent() });
  await offer.click('Approve', 'Done');
  await form.click('Done');
  await second.tab.sees('sync and backups stop');
  await addPapers(second);
  await agree(laptop, second);
}

async function saveKit(journey) {
  const { tab, tray } = journey.laptop;
  await tab.go('Home');
  const kit = await tab.openDialog('Show kit', 'Rhizome recovery kit');
  await kit.root.getByRole('listitem').nth(23).waitFor();
  const words = (journey.words = await kit.root.getByRole('listitem').allTextContents());
  await kit.click('I have saved it');
  const labels = await kit.root.getByText(/^Word \d+$/).allTextContents();
  await kit.fill(Object.fromEntries(labels.map((label) => [label, words[label.slice(5) - 1]])));
  await kit.click('Check words', 'Done');
  await tray.shows('Your data is safe');
}

async function getConflict({ laptop, second }) {
  await laptop.tray.choose('Pause folder sync', () => laptop.tray.has('Resume folder sync'));
  const edits = [randomBytes(60_000), randomBytes(70_000)];
  await writeFile(laptop.path('Papers/scan.raw'), edits[0]);
  await writeFile(second.path('Papers/scan.raw'), edits[1]);
  await laptop.tray.choose('Resume folder sync', () => laptop.tray.has('Pause folder sync'));
  await laptop.desktop.notified(/^Conflicting edits in Papers/);
  const versions = async () => Object.values(await contents(laptop.path('Papers'))).sort();
  await eventually(versions, [Buffer.from(LETTER), ...edits].map((it) => it.toString('hex')).sort());
  await agree(laptop, second);
}

async function undoDeletion({ laptop, second }) {
  await rm(laptop.path('Papers/letter.txt'));
  await until('the deletion arrives', () => !existsSync(second.path('Papers/letter.txt')));
  await laptop.tab.go('Trash');
  await laptop.tab.click('Restore letter.txt');
  for (const computer of [laptop, second]) await eventually(() => readFile(computer.path('Papers/letter.txt'), 'utf8'), LETTER);
}

async function backUp({ laptop, disk }) {
  await laptop.tab.go('Backup');
  const form = await laptop.tab.openDialog('Set up backups', 'Automatic backups');
  await form.click('Choose a folder');
  await laptop.pick(disk);
  await eventually(() => form.field('Folder').inputValue(), disk);
  await form.click('Save and back up');
  await laptop.tab.sees('Checked');
}

async function logInAgain({ laptop, second }) {
  await laptop.shutDown();
  await writeFile(second.path('Papers/later.txt'), 'Written while the laptop was off');
  await laptop.logIn();
  await laptop.findTray();
  await agree(laptop, second);
  await laptop.desktop.notified(/^Conflicting edits in Papers/);
  await laptop.desktop.run('dunstctl', 'action');
  const tab = await laptop.window();
  await tab.page.getByRole('main', { name: 'Files' }).waitFor();
  await tab.go('Backup');
  await tab.click('Back up now: disk');
  await tab.page.getByText('The backup is up to date').waitFor();
}

async function restore({ laptop, second, replacement, disk, words }) {
  const papers = await contents(laptop.path('Papers'));
  assert.equal(Object.keys(papers).length, 4);
  for (const computer of [laptop, second]) {
    await computer.shutDown();
    await rm(computer.desktop.home, { recursive: true, maxRetries: 5 });
  }
  await replacement.logIn();
  const form = await (await replacement.startFromMenu()).openDialog(/^Recover/);
  await form.click('From a backup');
  await form.fill({ 'Recovery words': words.join(' '), 'Backup folder': disk });
  await form.click('Find my data', 'Continue', 'All are lost', 'Choose a place');
  await replacement.pick(replacement.path('Restored'));
  await eventually(() => form.field('Place for your synced folders').inputValue(), replacement.path('Restored'));
  await form.click('Recover');
  await form.sees(/Folder Papers is in .* \(4 files\)/);
  assert.deepEqual(await contents(replacement.path('Restored/Papers')), papers);
}

// Vaults in Chromium: recognizing one, a second one, and renaming their pictures.

import assert from 'node:assert/strict';
import { readFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { answerFolderDialog } from './folder-dialog.js';
import { picture, typeAtEnd } from './notes.js';
import { Pod, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

const files = (text, color) => ({
  '.obsidian/app.json': '{}',
  'Plan.md': `${text} ![[a.svg|90]]`,
  'ideas/Start.md': 'See [[Plan]] ![sketch](../img/a.svg)',
  'img/a.svg': picture(color),
});

test('vaults are recognized, stay apart, and follow renamed pictures', { skip }, async (t) => {
  const [home, work] = [await folderWith('Private', files('Garden', 'teal')), await folderWith('Work', files('Budget', 'plum'))];
  await answerFolderDialog(home);
  const [pod, browser] = await Promise.all([Pod.withIdentity(t), launch(t)]);
  const tab = await Tab.open(browser, pod);
  const read = (dir, name) => readFile(join(dir, name), 'utf8').catch(() => '');
  const fileIs = (dir, name, text) => until(`${name} is ${text}`, async () => (await read(dir, name)) === text);
  await runSteps(t, [recognize, addSecond, keepApart, renamePicture, moveNotes], { pod, tab, home, work, fileIs });
  assert.deepEqual(tab.errors, []);
});

async function recognize({ tab }) {
  await tab.go('Files');
  const form = await tab.openDialog('Sync a folder');
  await form.sees('This folder is a vault');
  assert.ok(await form.field('Show its Markdown files in Notes').isChecked());
  await form.sees('Adds 4 files');
  await form.audit('vault-recognized');
  await form.click('Start syncing');
  await tab.sees('The notes in this folder are under');
  await tab.go('Notes');
  await tab.sees('Garden');
}

async function addSecond({ tab, pod, work }) {
  await pod.run('folder', 'add', work);
  await tab.go('Files');
  await tab.click(/^Work/);
  await tab.sees('Plan.md');
  await tab.sees('This folder is a vault');
  await tab.audit('vault-offer');
  const form = await tab.openDialog('Show in Notes', 'Show Work in Notes?');
  await form.sees('Each folder keeps its own notes');
  await form.audit('vault-confirm');
  await form.click('Show');
  await tab.sees('The notes in this folder are under');
  await tab.go('Notes');
  await tab.sees('Budget');
}

async function keepApart({ tab, home, work, fileIs }) {
  await tab.click('Folders');
  await tab.control(/^Work/).waitFor();
  await tab.audit('vault-list');
  await tab.click(/^Work/, /^ideas/, /^Start/);
  await tab.root.getByRole('article').getByRole('link', { name: 'Plan' }).click();
  await tab.root.getByRole('article').getByText('Budget').waitFor();
  await tab.audit('vault-second');
  await tab.click('New note');
  await tab.fill({ Title: 'Memo' });
  await typeAtEnd(tab, 'Call Ben');
  await tab.click('Done');
  await fileIs(work, 'ideas/Memo.md', 'Call Ben');
  assert.deepEqual(await readdir(join(home, 'ideas')), ['Start.md']);
}

async function renamePicture({ tab, pod, home, work, fileIs }) {
  const rename = async (from, Name) => {
    const form = await (await tab.openDialog(new RegExp(`^${from}`), from)).openDialog('Rename', `Rename ${from}`);
    await form.fill({ Name });
    await form.click('Rename');
    return form;
  };
  // As for a phone whose computers are off, no vault repairs the attachments meanwhile.
  await pod.run('folder', 'pause', 'Work');
  await tab.go('Files');
  await tab.click(/^Work/, /^img/);
  const form = await rename('a.svg', 'no #1.svg');
  await form.sees('Choose another name');
  await form.fill({ Name: 'new chart.svg' });
  await form.click('Rename');
  await tab.dialog('new chart.svg').click('Close');
  await tab.go('Notes');
  await tab.click(/^Plan Budget/);
  await tab.seesImage(tab.root.locator('article img[src][alt="a.svg"], article img[src][alt="new chart.svg"]'));
  await pod.run('folder', 'resume', 'Work');
  await fileIs(work, 'Plan.md', 'Budget ![[new chart.svg|90]]');
  await fileIs(work, 'ideas/Start.md', 'See [[Plan]] ![sketch](../img/new%20chart.svg)');

  await tab.go('Files');
  await tab.click(/^Work/, /^img/);
  const directory = await tab.openDialog('Rename', 'Rename img');
  await directory.fill({ Name: 'media' });
  await directory.click('Rename');
  await fileIs(work, 'ideas/Start.md', 'See [[Plan]] ![sketch](../media/new%20chart.svg)');
  await fileIs(work, 'media/new chart.svg', picture('plum'));
  await fileIs(home, 'Plan.md', 'Garden ![[a.svg|90]]');
}

async function moveNotes({ tab, pod, work, fileIs }) {
  await tab.go('Files');
  await tab.click(/^Work/, /^ideas/);
  await (await tab.openDialog('Move', 'Move ideas')).click('media', 'Move here');
  await fileIs(work, 'media/ideas/Start.md', 'See [[Plan]] ![sketch](../new%20chart.svg)');
  await fileIs(work, 'media/ideas/Memo.md', 'Call Ben');
  await pod.run('folder', 'wait');
  assert.deepEqual((await readdir(work)).filter((name) => !name.startsWith('.')).sort(), ['Plan.md', 'media']);
}

// Which notes a vault holds, on two computers.

import assert from 'node:assert/strict';
import { chmodSync, copyFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, passes } from '../../../../sdk/js/test/support/wait.js';
import { readDirectory } from '../../../cli/test/household/areas.js';
import { attempt, run } from '../../../cli/test/household/commands.js';
import { folderWith } from '../../../console/test/pod.js';
import { runSteps } from '../../../console/test/steps.js';
import { addTenant, linkDevice, startHost } from '../../../hosting/admin/test/support.js';

const FILES = {
  'Soup.md': 'leeks\n',
  'Empty.md': '',
  'Trip/Plan.md': 'Ticket: ![[scan.pdf]]\n',
  'Trip/scan.pdf': 'ticket',
  'Medical/scan.pdf': 'results',
  'passport.pdf': 'passport',
};

const texts = (directory) => Object.fromEntries([...readDirectory(directory)].map(([path, bytes]) => [path, `${bytes}`]));
const notes = async (pod) => (await run(pod, 'data query notes')).documents;
const ids = async (pod) => (await notes(pod)).map(({ path }) => path).sort();
const set = (pod, path, fields) => run(pod, 'data set', path, JSON.stringify(fields));

/** Waits until the only note whose file is `path` passes `check`. */
const note = (pod, path, check = () => {}) =>
  passes(`the note ${path}`, async () => {
    const found = (await notes(pod)).filter(({ fields }) => fields.path === path && fields.vault);
    assert.equal(found.length, 1);
    check(found[0].fields);
    return found[0];
  });

test('a vault holds only the notes that were put there', async (t) => {
  const ana = await addTenant(t, await startHost(t), 'Ana');
  const desktop = await linkDevice(t, ana, 'desktop');
  const [vault, other] = [await folderWith('Vault', FILES), await folderWith('Vault')];
  const bothHave = async (expected) => {
    for (const [pod, directory] of [[ana, vault], [desktop, other]]) {
      await eventually(() => texts(directory), expected);
      await run(pod, 'folder wait');
      assert.deepEqual(texts(directory), expected);
    }
  };
  const steps = [nothingEnters, moveInAndOut, aPrivateNote, embedsKeepTheirFiles, offAndOn, addedAgain];
  await runSteps(t, steps, { ana, desktop, vault, other, bothHave });
});

async function nothingEnters({ ana, desktop, vault, other, bothHave }) {
  await set(ana, 'notes/soup', { title: 'Soup', body: 'my own' });
  const lookalike = await folderWith('Vault', { 'Soup.md': FILES['Soup.md'], 'Diary.md': 'dear diary' });
  await run(ana, 'import markdown', lookalike);
  await run(ana, 'folder add --notes', vault);
  await set(ana, 'notes/later', { path: 'Later.md', body: 'written by an app' });
  await passes('the desktop has the folder', () => run(desktop, 'folder status Vault'));
  await run(desktop, 'folder add', other);
  await bothHave(FILES);
  assert.equal((await notes(ana)).length, 7);
}

async function moveInAndOut({ ana, vault, bothHave }) {
  await run(ana, 'data update notes/later path=Soup.md');
  await run(ana, 'folder notes Vault --add notes/later');
  await bothHave({ ...FILES, 'Soup (2).md': 'written by an app' });
  await set(ana, 'notes/later', { body: 'replaced' });
  await bothHave({ ...FILES, 'Soup (2).md': 'replaced' });
  assert.equal((await attempt(ana, 'folder notes Vault --remove soup')).code, 6);

  writeFileSync(join(vault, 'Secret.md'), 'mine');
  const { path } = await note(ana, 'Secret.md');
  await run(ana, 'folder notes Vault --remove later --remove', path);
  await bothHave(FILES);
  await set(ana, path, { title: 'Secret', body: 'still mine' });
  await bothHave(FILES);

  // The folder's trash restores a copy, and leaves the note alone.
  await run(ana, 'folder restore Vault/Secret.md');
  await bothHave({ ...FILES, 'Secret.md': 'mine' });
  assert.equal((await run(ana, 'data get', path)).document.fields.body, 'still mine');
  rmSync(join(vault, 'Secret.md'));
  await bothHave(FILES);
}

async function aPrivateNote({ ana, vault, other, bothHave }) {
  chmodSync(join(vault, 'Soup.md'), 0o600);
  await note(ana, 'Soup.md', (fields) => assert.equal(fields.private, true));
  await eventually(() => statSync(join(other, 'Soup.md')).mode & 0o777, 0o600);
  writeFileSync(join(other, 'Soup.md'), 'leeks\nsalt\n');
  await bothHave({ ...FILES, 'Soup.md': 'leeks\nsalt\n' });
  await note(ana, 'Soup.md', (fields) => assert.equal(fields.private, true));
}

async function embedsKeepTheirFiles({ ana, vault, bothHave }) {
  const attaches = (paths) => (fields) => assert.deepEqual((fields.attachments ?? []).map(({ path }) => path), paths);
  await note(ana, 'Trip/Plan.md', attaches(['Trip/scan.pdf']));
  rmSync(join(vault, 'Trip/scan.pdf'));
  await run(ana, 'folder wait');
  await bothHave(texts(vault));
  await note(ana, 'Trip/Plan.md', attaches([]));
  await run(ana, 'folder restore Vault/Trip/scan.pdf');
  const { path } = await note(ana, 'Trip/Plan.md', attaches(['Trip/scan.pdf']));

  // As a share does when a member types an embed.
  await run(ana, 'data update', path, '--union', 'receivedTargets=passport.pdf');
  writeFileSync(join(vault, 'Trip/Plan.md'), 'Ticket: ![[passport.pdf]]\n');
  await note(ana, 'Trip/Plan.md', attaches(['passport.pdf']));
  renameSync(join(vault, 'passport.pdf'), join(vault, 'id.pdf'));
  writeFileSync(join(vault, 'Trip/Plan.md'), 'Ticket: ![[id.pdf]]\n');
  assert.ok((await note(ana, 'Trip/Plan.md', attaches(['id.pdf']))).fields.receivedTargets.includes('id.pdf'));
  copyFileSync(join(vault, 'Trip/Plan.md'), join(vault, 'Copy.md'));
  assert.ok((await note(ana, 'Copy.md', attaches(['id.pdf']))).fields.receivedTargets.includes('id.pdf'));
}

async function offAndOn({ ana, desktop, vault, other, bothHave }) {
  await bothHave(texts(vault));
  const [before, expected] = [await ids(ana), { ...texts(vault), 'Copy.md': 'edited while paused' }];
  await run(desktop, 'folder pause Vault');
  writeFileSync(join(other, 'Copy.md'), expected['Copy.md']);
  assert.equal((await run(ana, 'folder notes Vault --off')).notes, false);
  assert.equal((await ids(ana)).length, before.length - 4);
  await eventually(() => ids(desktop), await ids(ana));
  await run(desktop, 'folder resume Vault');
  await bothHave(expected);

  writeFileSync(join(other, 'Soup.md'), (expected['Soup.md'] = 'as a file'));
  await run(desktop, 'folder keep Vault 90d');
  await bothHave(expected);
  assert.equal((await ids(ana)).length, before.length - 4);

  await run(desktop, 'folder notes Vault --on');
  await bothHave(expected);
  await eventually(() => ids(ana), before);
  await note(ana, 'Soup.md', ({ body, private: isPrivate }) => assert.deepEqual([body, isPrivate], ['as a file', true]));
  assert.equal((await run(ana, 'status')).conflicts ?? null, null);
}

async function addedAgain({ ana, vault }) {
  const [before, expected] = [await ids(ana), texts(vault)];
  const plan = await note(ana, 'Trip/Plan.md');
  await run(ana, 'folder delete Vault');
  await run(ana, 'data update', plan.path, `body=${(expected['Trip/Plan.md'] += 'by train\n')}`);
  writeFileSync(join(vault, 'Soup.md'), (expected['Soup.md'] += ', again'));
  await run(ana, 'folder add --notes --name Vault', vault);
  await run(ana, 'folder wait');
  await eventually(() => texts(vault), expected);
  assert.deepEqual(await ids(ana), before);
}

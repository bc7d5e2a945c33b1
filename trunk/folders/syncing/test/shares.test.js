// Ana, who has two computers, shares a directory and a note of her vault with Ben.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { settled, spaceSettled } from '../../../../sdk/js/test/support/barrier.js';
import { eventually, passes } from '../../../../sdk/js/test/support/wait.js';
import { readDirectory } from '../../../cli/test/household/areas.js';
import { attempt, run } from '../../../cli/test/household/commands.js';
import { load } from '../../../console/test/load.js';
import { Pod, folderWith, until } from '../../../console/test/pod.js';
import { runSteps } from '../../../console/test/steps.js';
import { addTenant, linkDevice, startHost } from '../../../hosting/admin/test/support.js';

const { startShare } = await load('app/share/shares.ts');

const space = 'Family';
const TRIP = { 'edited.txt': '1', 'moved.txt': '2', 'gone.txt': '3', 'bens.txt': '4', 'unwanted.txt': '5' };
const PRIVATE = { 'Soup.md': 'leeks\nsalt\n', 'tax.png': 'private', 'Trip/.env': 'private' };

const texts = (directory) =>
  Object.fromEntries([...readDirectory(directory)].map(([path, bytes]) => [path.replace(/ \w{8}\)/, ')'), `${bytes}`]));

test('files and notes are shared in place', async (t) => {
  const host = await startHost(t);
  const [ana, ben] = await Promise.all([addTenant(t, host, 'Ana'), Pod.withIdentity(t, 'Ben')]);
  const second = await linkDevice(t, ana, 'desktop');
  const files = Object.entries(TRIP).map(([name, text]) => [`Trip/${name}`, text]);
  const vault = await folderWith('Vault', { ...PRIVATE, ...Object.fromEntries(files) });
  await run(ana, 'folder add --notes', vault);
  await run(ana, 'folder wait Vault');
  const { id } = await run(ana, 'space create', space);
  await ben.joinSpace(ana, space);
  const [trip, bens] = [join(vault, 'Trip'), await folderWith('Trip')];
  const shares = async () => (await attempt(ana, 'space shares')).data.shares;
  const state = (title, expected) =>
    passes(`${title} is ${expected}`, async () => {
      const found = (await shares()).find((it) => it.title === title);
      assert.match(`${found.state}: ${found.problem}`, expected);
    });
  const world = { host, ana, second, ben, id, vault, trip, bens, shares, state };
  const ofFiles = [share, follow, anotherPodTakesOver, aMissingSource, sharedAgain, aLaterDirectory];
  await runSteps(t, [...ofFiles, anUploadedDirectory, aSingleFile, aNote, aFullQuota, stop, loseAccess], world);
});

async function share({ ana, ben, trip, bens, shares, state }) {
  const { id } = await run(ana, 'space share', space, trip);
  assert.equal((await run(ana, 'space share', space, trip)).id, id);
  assert.equal((await attempt(ana, 'space share', space, join(trip, 'none'))).code, 5);
  await state('Trip', /^active/);
  assert.equal((await shares()).length, 1);
  await until('Ben has the folder', async () => (await ben.ask('files.folders', { space })).folders.length);
  await run(ben, 'folder add --space', space, bens);
  await eventually(() => texts(bens), TRIP);
}

/** Ana's changes are made while her pod is stopped. */
async function follow({ ana, second, trip, bens }) {
  writeFileSync(join(bens, 'bens.txt'), 'by Ben');
  writeFileSync(join(bens, 'added.txt'), 'by Ben');
  rmSync(join(bens, 'unwanted.txt'));
  for (const pod of [ana, second]) {
    await passes('Ana has the changes of Ben', async () => {
      const { entries } = await pod.ask('files.list', { space, folder: 'Trip' });
      const sizes = Object.fromEntries(entries.map(({ path, bytes }) => [path, bytes]));
      assert.deepEqual([sizes['bens.txt'], sizes['added.txt'], sizes['unwanted.txt']], [6, 6, undefined]);
    });
  }
  await ana.stop();
  writeFileSync(join(trip, 'edited.txt'), 'edited');
  writeFileSync(join(trip, 'bens.txt'), 'by Ana');
  mkdirSync(join(trip, 'new'));
  renameSync(join(trip, 'moved.txt'), join(trip, 'new/moved.txt'));
  rmSync(join(trip, 'gone.txt'));
  await ana.start();
  const both = { 'edited.txt': 'edited', 'new/moved.txt': '2' };
  const theirs = { 'bens.txt': 'by Ben', 'added.txt': 'by Ben' };
  await eventually(() => texts(bens), { ...both, ...theirs, 'bens (conflict original).txt': 'by Ana' });
  assert.deepEqual(texts(trip), { ...both, '.env': 'private', 'bens.txt': 'by Ana', 'unwanted.txt': '5' });
  rmSync(join(trip, 'bens.txt'));
  await eventually(() => texts(bens), { ...both, ...theirs });
}

/** Clearing the claim spares the five minutes that the second pod would wait. */
async function anotherPodTakesOver({ ana, second, bens, shares }) {
  const [before, [{ id }]] = [texts(bens), await shares()];
  await settled(ana, second);
  await ana.stop();
  await second.ask('data.update', { app: 'org.rhizome.files', path: `shares/${id}`, fields: { claim: 0 } });
  await second.ask('files.put', { folder: 'Vault', path: 'Trip/second.txt', data: btoa('6') });
  await eventually(() => texts(bens), { ...before, 'second.txt': '6' });
  await ana.start();
  await settled(ana, second);
}

async function aMissingSource({ ana, ben, bens, state }) {
  const before = texts(bens);
  await ana.ask('files.delete', { folder: 'Vault', path: 'Trip', recursive: true });
  await state('Trip', /^stalled: the original is empty/);
  assert.match(JSON.stringify(await ana.ask('status')), /the shared copy of Trip is not up to date/);
  await spaceSettled(space, ana, ben);
  await run(ben, 'folder wait Trip');
  assert.deepEqual(texts(bens), before);
}

/** Sharing replaces a stalled share. The copies of a stopped one are updated, and never deleted. */
async function sharedAgain({ ana, trip, bens }) {
  const before = texts(bens);
  await run(ana, 'folder wait Vault');
  mkdirSync(trip, { recursive: true });
  for (const name of ['x.txt', 'y.txt']) writeFileSync(join(trip, name), name);
  await run(ana, 'folder wait Vault');
  const { id } = await run(ana, 'space share', space, trip);
  await eventually(() => texts(bens), { ...before, 'x.txt': 'x.txt', 'y.txt': 'y.txt' });
  await run(ana, 'space unshare', id);
  writeFileSync(join(trip, 'x.txt'), 'edited');
  await run(ana, 'folder wait Vault');
  await run(ana, 'space share', space, trip);
  await eventually(() => texts(bens), { ...before, 'x.txt': 'edited', 'y.txt': 'y.txt' });
  rmSync(join(trip, 'y.txt'));
  await eventually(() => texts(bens), { ...before, 'x.txt': 'edited' });
}

/** The pod is stopped, so it never sees the path without a directory. */
async function aLaterDirectory({ ana, ben, vault, trip, bens, state }) {
  const before = texts(bens);
  await ana.stop();
  renameSync(trip, join(vault, 'Last year'));
  mkdirSync(trip);
  writeFileSync(join(trip, 'private.txt'), 'private');
  await ana.start();
  await state('Trip', /^stalled: the original is empty, or was moved/);
  await spaceSettled(space, ana, ben);
  await run(ben, 'folder wait Trip');
  assert.deepEqual(texts(bens), before);
}

/** No pod has this folder on disk, so its directory has no version. */
async function anUploadedDirectory({ ana, state }) {
  const put = (path) => ana.ask('files.put', { folder: 'Uploads', path, data: btoa('1') });
  await ana.ask('files.create', { name: 'Uploads' });
  await put('Party/a.txt');
  const { id } = await run(ana, 'space share', space, 'Uploads/Party');
  await state('Party', /^active/);
  await ana.ask('files.delete', { folder: 'Uploads', path: 'Party', recursive: true });
  await state('Party', /^stalled/);
  const { document } = await ana.ask('data.get', { app: 'org.rhizome.files', path: `shares/${id}` });
  assert.equal(document.fields.pinned, id);
}

async function aSingleFile({ ana, vault, shares, state }) {
  for (const name of ['.secret', 'one.txt']) writeFileSync(join(vault, name), name);
  await run(ana, 'folder wait Vault');
  await assert.rejects(ana.run('space', 'share', space, join(vault, '.secret')), { code: 2, stdout: /no hidden files/ });
  const { id, source } = await run(ana, 'space share', space, join(vault, 'one.txt'));
  await state('one.txt', /^active/);
  renameSync(join(vault, 'one.txt'), join(vault, 'two.txt'));
  await state('two.txt', /^active/);
  assert.deepEqual((await shares()).find((it) => it.id === id).source, { ...source, path: 'two.txt' });
}

async function aNote({ ana, ben, id, vault, state }) {
  const [{ path, fields }] = (await ana.ask('data.ls', { collection: 'notes' })).documents;
  await ana.ask('data.set', { space, path, fields });
  const source = { kind: 'note', note: path, copy: path };
  const backend = { call: (method, request) => ana.ask(method, request) };
  await startShare(backend, { title: 'Soup', space: id, source }, { frontMatter: '', body: fields.body });
  await state('Soup', /^active/);
  await spaceSettled(space, ana, ben);
  const [file, field] = [join(vault, 'Soup.md'), { space, path, field: 'body' }];
  const bothHave = (text) =>
    eventually(async () => [readFileSync(file, 'utf8'), (await ben.ask('text.read', field)).text], [text, text]);
  await ana.stop();
  await ben.ask('text.edit', { ...field, text: '![[tax.png]]\nleeks\nsalt\n' });
  appendFileSync(file, 'cream\n');
  await ana.start();
  await bothHave('![[tax.png]]\nleeks\nsalt\ncream\n');
  await until('the private note has the attachment', async () => (await ana.ask('data.get', { path })).document.fields.attachments?.length);
  writeFileSync(file, '![[tax.png]]\nleeks\ncream\n');
  await bothHave('![[tax.png]]\nleeks\ncream\n');
  assert.deepEqual((await ben.ask('data.get', { space, path })).document.fields.attachments ?? [], []);
  await ben.ask('data.delete', { space, path });
  await state('Soup', /^stalled: the shared note was deleted/);
  assert.equal(readFileSync(file, 'utf8'), '![[tax.png]]\nleeks\ncream\n');
  appendFileSync(file, 'private\n');
  await state('Soup', /^ended: the shared note was deleted/);
}

async function aFullQuota({ host, ana, ben, vault, state }) {
  const film = randomBytes(2_200_000);
  writeFileSync(join(vault, 'film.bin'), film);
  await run(ana, 'folder wait Vault');
  await settled(ana);
  await host.ask('admin.tenant.quota', { tenant: 'Ana', quota_bytes: 2 ** 20 });
  await run(ana, 'space share', space, join(vault, 'film.bin'));
  await state('film.bin', /^stalled: .*quota/);
  await host.ask('admin.tenant.quota', { tenant: 'Ana', quota_bytes: 2 ** 30 });
  await state('film.bin', /^active/);
  await passes('Ben has the end of the film', async () => {
    const file = { space, folder: 'Shared files' };
    const { version } = await ben.ask('files.stat', { ...file, path: 'film.bin' });
    const { data } = await ben.ask('files.read', { ...file, version, offset: film.length - 9 });
    assert.deepEqual(Buffer.from(data, 'base64'), film.subarray(-9));
  });
}

async function stop({ ana, shares }) {
  const running = async () => (await shares()).filter((it) => !it.stopped);
  for (const { id } of await running()) await run(ana, 'space unshare', id.slice(0, 8));
  assert.deepEqual((await shares()).map((it) => [it.title, it.state]), [['Soup', 'ended']]);
  assert.doesNotMatch(JSON.stringify(await ana.ask('status')), /the shared copy/);
}

async function loseAccess({ ana, ben }) {
  const mine = await folderWith('Mine', { 'a.txt': 'a' });
  await run(ben, 'folder add', mine);
  await run(ben, 'folder wait Mine');
  await run(ben, 'space share', space, mine);
  const states = async () => (await attempt(ben, 'space shares')).data.shares.map((it) => [it.state, it.problem]);
  await eventually(states, [['active', null]]);
  await spaceSettled(space, ana, ben);
  await run(ana, 'space role', space, 'Ben', 'reader');
  await eventually(states, [['ended', 'you may only read the space']]);
  await run(ana, 'space role', space, 'Ben', 'writer');
  await passes('Ben may write again', () => ben.ask('data.set', { space, path: 'a/b', fields: {} }));
  const { id } = await run(ben, 'space share', space, mine);
  const latest = async () => (await attempt(ben, 'space shares')).data.shares.find((it) => it.id === id);
  await until('it is shared again', async () => (await latest()).state === 'active');
  await run(ana, 'space remove', space, 'Ben');
  await eventually(async () => (await latest()).problem, 'you were removed from the space');
}

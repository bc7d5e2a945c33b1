// Ana, who has two computers, shares a directory and a note of her vault with Ben.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, chmodSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { lines } from '../../../../sdk/js/test/support/api.js';
import { settled, spaceSettled } from '../../../../sdk/js/test/support/barrier.js';
import { eventually, passes } from '../../../../sdk/js/test/support/wait.js';
import { readDirectory } from '../../../cli/test/household/areas.js';
import { PARTIAL, PENDING, attempt, run } from '../../../cli/test/household/commands.js';
import { load } from '../../../console/test/load.js';
import { Pod, folderWith, until } from '../../../console/test/pod.js';
import { LONG, runSteps } from '../../../console/test/steps.js';
import { addTenant, linkDevice, startHost } from '../../../hosting/admin/test/support.js';

const { startShare } = await load('app/share/shares.ts');

const space = 'Family';
const TRIP = { 'edited.txt': '1', 'moved.txt': '2', 'gone.txt': '3', 'bens.txt': '4', 'unwanted.txt': '5' };
const PRIVATE = { 'Soup.md': 'leeks\nsalt\n', 'tax.png': 'private', 'Trip/.env': 'private' };

const texts = (directory) =>
  Object.fromEntries([...readDirectory(directory)].map(([path, bytes]) => [path.replace(/ \w{8}\)/, ')'), `${bytes}`]));

const PHOTO = readFileSync(new URL('../../../documents/location/fixtures/located.jpg', import.meta.url));

function write(directory, files) {
  for (const [path, contents] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), contents);
  }
}

/** The files of one of the space's folders, as a member's pod has them. */
async function copies(pod, folder) {
  const found = {};
  for (const { path, kind, version } of (await pod.ask('files.list', { space, folder, recursive: true })).entries) {
    if (kind === 'file') found[path] = atob((await pod.ask('files.read', { space, folder, version })).data);
  }
  return found;
}

const holds = (pod, folder, expected) => passes(`${folder} is as expected`, async () => assert.deepEqual(await copies(pod, folder), expected));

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
  const papers = await folderWith('Papers', { 'first.txt': '1' });
  await run(ana, 'folder add', papers);
  const world = { host, ana, second, ben, id, vault, papers, trip, bens, shares, state };
  const ofTrip = [share, follow, aDeletedCopyStaysDeleted, aRenamedDirectory, anotherPodTakesOver, aStaleCopy, sharedAgain];
  const ofOthers = [aLaterDirectory, aReusedFileName, namesakes, withheldFiles, aNewVault, aRecordOfVersion1];
  const endings = [aNote, withdraw, aFullQuota, aLaterMember, stop, aBinding, loseAccess];
  await runSteps(t, [...ofTrip, ...ofOthers, ...endings], world, t);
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

async function aDeletedCopyStaysDeleted({ ana, ben, trip, bens, shares }) {
  const before = texts(bens);
  await run(ana, 'folder expire Trip --trash --space', space);
  writeFileSync(join(trip, 'unwanted.txt'), 'edited');
  await run(ana, 'folder wait Vault');
  renameSync(join(trip, 'unwanted.txt'), join(trip, 'renamed.txt'));
  await passes('the file is left out', async () => {
    const [{ state, left_out: [file] }] = await shares();
    assert.deepEqual([state, file.path, file.reason], ['active', 'renamed.txt', 'a member has deleted its copy']);
  });
  await spaceSettled(space, ana, ben);
  assert.deepEqual(await copies(ben, 'Trip'), before);
}

async function aRenamedDirectory({ vault, trip, bens, state }) {
  const [before, renamed] = [texts(bens), join(vault, 'Journey')];
  renameSync(trip, renamed);
  writeFileSync(join(renamed, 'later.txt'), 'later');
  await state('Journey', /^active/);
  await eventually(() => texts(bens), { ...before, 'later.txt': 'later' });
  rmSync(join(renamed, 'later.txt'));
  renameSync(renamed, trip);
  await state('Trip', /^active/);
  await eventually(() => texts(bens), before);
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

async function aStaleCopy({ host, ana, trip, shares, state }) {
  await run(ana, 'folder pause Vault');
  await state('Trip', /^stalled: the folder Vault is paused/);
  await run(ana, 'folder resume Vault');
  await state('Trip', /^active/);
  await host.stop();
  writeFileSync(join(trip, 'edited.txt'), 'offline');
  assert.notEqual((await shares())[0].state, 'active');
  await host.start();
  await state('Trip', /^active/);
}

/** A new share continues in the folder of the stopped one, and offers every file again. */
async function sharedAgain({ ana, trip, bens, shares }) {
  const [{ id, source }] = await shares();
  assert.match((await run(ana, 'space unshare', id)).remains, /^3 files stay in Family, for Ben and anyone who joins/);
  rmSync(join(trip, 'new'), { recursive: true });
  writeFileSync(join(trip, 'edited.txt'), 'again');
  assert.equal((await run(ana, 'space share', space, trip)).source.target, source.target);
  const theirs = { 'bens.txt': 'by Ben', 'added.txt': 'by Ben' };
  await eventually(() => texts(bens), { ...theirs, 'edited.txt': 'again', 'second.txt': '6', 'renamed.txt': 'edited' });
}

/** The pod is stopped, so it never sees the path without a directory. */
async function aLaterDirectory({ ana, ben, papers, state }) {
  const outbox = join(papers, 'Outbox');
  write(outbox, { 'sent.txt': 'sent' });
  const { id } = await run(ana, 'space share', space, outbox);
  await holds(ben, 'Outbox', { 'sent.txt': 'sent' });
  await ana.stop();
  rmSync(outbox, { recursive: true });
  write(outbox, { 'private.txt': 'private' });
  await ana.start();
  await state('Outbox', /^stalled: another directory is now named Outbox/);
  assert.match(JSON.stringify(await ana.ask('status')), /the shared copy of Outbox is not up to date/);
  await holds(ben, 'Outbox', {});
  assert.equal((await run(ana, 'space share', space, outbox)).id, id);
  await holds(ben, 'Outbox', { 'private.txt': 'private' });
  rmSync(join(outbox, 'private.txt'));
  await holds(ben, 'Outbox', {});
}

async function aReusedFileName({ ana, ben, papers, shares, state }) {
  write(papers, { '.secret': 'secret', 'one.pdf.txt': 'lease' });
  await assert.rejects(ana.run('space', 'share', space, join(papers, '.secret')), { code: 2, stdout: /no hidden files/ });
  const { id, source } = await run(ana, 'space share', space, join(papers, 'one.pdf.txt'));
  renameSync(join(papers, 'one.pdf.txt'), join(papers, 'scan.txt'));
  await state('scan.txt', /^active/);
  assert.deepEqual((await shares()).find((it) => it.id === id).source, { ...source, path: 'scan.txt' });
  renameSync(join(papers, 'scan.txt'), join(papers, 'lease.txt'));
  writeFileSync(join(papers, 'scan.txt'), 'diagnosis');
  await state('scan.txt', /^stalled: scan.txt has new contents/);
  await spaceSettled(space, ana, ben);
  assert.deepEqual(await copies(ben, 'Shared files'), { 'scan.txt': 'lease' });
  rmSync(join(papers, 'lease.txt'));
  await holds(ben, 'Shared files', {});
  await run(ana, 'space unshare', id);
}

async function namesakes({ ana, ben, papers }) {
  await ben.ask('files.create', { space, name: 'Docs' });
  await spaceSettled(space, ana, ben);
  const paths = { '2025/Tax': 'Tax', '2026/Tax': 'Tax (2026)', Docs: 'Docs (Ana)' };
  for (const path of Object.keys(paths)) write(papers, { [`${path}/a.txt`]: path });
  for (const [path, name] of Object.entries(paths)) assert.equal((await run(ana, 'space share', space, join(papers, path))).name, name);
  for (const [path, name] of Object.entries(paths)) await holds(ben, name, { 'a.txt': path });
  assert.deepEqual(await copies(ben, 'Docs'), {});
}

async function withheldFiles({ ana, ben, papers, shares, state }) {
  const photos = join(papers, 'Photos');
  const secrets = { 'Locked/passport.txt': '1', 'Deleted/blurry.txt': '2', 'pin.txt': '3' };
  const cleaned = { 'a.jpg': PHOTO, 'plan.md': '---\nkey: secret\n---\nRome %%secret%%\n', 'raw.dng': 'II*\0Zermatt' };
  write(photos, { ...secrets, ...cleaned, 'b.txt': 'b' });
  chmodSync(join(photos, 'pin.txt'), 0o600);
  const { withheld } = await run(ana, 'space share', space, photos);
  assert.deepEqual(withheld.map((it) => it.reason), ['deleted', 'locked', 'private']);
  await state('Photos', /^active/);
  assert.deepEqual((await shares()).find((it) => it.title === 'Photos').left_out.map((it) => it.path), ['raw.dng']);
  const onDisk = await folderWith('Photos');
  await spaceSettled(space, ana, ben);
  await run(ben, 'folder add --space', space, onDisk);
  const names = () => Object.keys(texts(onDisk)).toSorted();
  await eventually(names, ['a.jpg', 'b.txt', 'plan.md']);
  assert.doesNotMatch(JSON.stringify(texts(onDisk)), /Zermatt|secret/);
  write(papers, { '.rhizomeignore': 'b.txt\n' });
  await eventually(names, ['a.jpg', 'plan.md']);
  rmSync(join(papers, '.rhizomeignore'));
  await run(ana, 'space share', space, photos, '--originals');
  await eventually(names, ['a.jpg', 'b.txt', 'plan.md', 'raw.dng']);
  await eventually(() => readFileSync(join(onDisk, 'a.jpg')), PHOTO);
}

async function aNewVault({ ana, ben, shares }) {
  await ana.ask('data.set', { path: 'notes/diary', fields: { title: 'Diary', body: 'private' } });
  const recipes = await folderWith('Recipes', { 'Stew.md': 'beans\n' });
  await run(ana, 'folder add', recipes);
  await run(ana, 'space share', space, recipes);
  await holds(ben, 'Recipes', { 'Stew.md': 'beans\n' });
  await run(ana, 'folder add --notes', recipes);
  await passes('the note is named', async () => {
    const { state, left_out: [file] } = (await shares()).find((it) => it.title === 'Recipes');
    assert.match(`${state} ${file.path} ${file.reason}`, /^active Stew.md .*note/);
  });
  await spaceSettled(space, ana, ben);
  assert.deepEqual(await copies(ben, 'Recipes'), { 'Stew.md': 'beans\n' });
}

/** No pod has this folder on disk, so its directory has no version. */
async function aRecordOfVersion1({ ana, ben, id }) {
  const { id: folder } = await ana.ask('files.create', { name: 'Uploads' });
  for (const path of ['Party/a.txt', 'Party/Locked/b.txt']) await ana.ask('files.put', { folder, path, data: btoa('1') });
  const { id: target } = await ana.ask('files.create', { space, name: 'Party' });
  const fields = { v: 1, title: 'Party', space: id, source: { kind: 'files', folder, path: 'Party', target } };
  await ana.ask('data.set', { app: 'org.rhizome.files', path: `shares/${randomBytes(16).toString('hex')}`, fields });
  await holds(ben, 'Party', { 'a.txt': '1' });
  await ana.ask('files.delete', { folder, path: 'Party', recursive: true });
  await holds(ben, 'Party', {});
}

async function aNote({ ana, ben, id, vault, state }) {
  const { path, fields } = (await ana.ask('data.ls', { collection: 'notes' })).documents.find((it) => it.fields.body.includes('leeks'));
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

async function withdraw({ host, ana, ben, bens, shares }) {
  const { id } = (await shares()).find((it) => it.title === 'Trip');
  const { state, copies: left, remains } = await run(ana, 'space unshare --withdraw', id);
  assert.deepEqual([state, left], ['ended', 0]);
  assert.match(remains, /^The unchanged copies are gone.*1 file; those stay in Family, for Ben and anyone who joins later/);
  await eventually(() => texts(bens), { 'bens.txt': 'by Ben', 'added.txt': 'by Ben' });
  if (!LONG) return;
  const { id: tax } = (await shares()).find((it) => it.title === 'Docs');
  await host.stop();
  assert.equal((await attempt(ana, 'space unshare --withdraw', tax)).code, PENDING);
  assert.equal((await attempt(ana, 'space shares')).code, PARTIAL);
  await host.start();
  await holds(ben, 'Docs (Ana)', {});
}

async function aLaterMember({ ana, papers, state }, t) {
  const file = { space, folder: 'Tax', path: 'a.txt' };
  const [{ version, from_ms }, { folders }] = [await ana.ask('files.stat', file), await ana.ask('files.folders', { space })];
  rmSync(join(papers, '2025/Tax/a.txt'));
  await holds(ana, 'Tax', {});
  await state('Tax', /^active/);
  const cleo = await Pod.withIdentity(t, 'Cleo');
  await cleo.joinSpace(ana, space);
  for (const folder of ['Tax', 'Trip', 'Outbox', 'Shared files']) {
    assert.deepEqual((await cleo.ask('files.trash', { space, folder })).entries, []);
  }
  await assert.rejects(cleo.ask('files.restore', { ...file, at_ms: from_ms }));
  await assert.rejects(cleo.ask('files.read', { space, folder: 'Tax', version }));
  const path = `folders/${folders.find((it) => it.name === 'Tax').id}/versions/${version}`;
  await assert.rejects(cleo.ask('data.history', { space, app: 'org.rhizome.files', path }), /has expired/);
  await attempt(cleo, 'data undelete --since 1h --app org.rhizome.files --space', space);
  assert.deepEqual(await copies(cleo, 'Tax'), {});
  await run(cleo, 'space leave', space);
}

async function stop({ ana, shares }) {
  const running = async () => (await shares()).filter((it) => !it.stopped);
  for (const { id } of await running()) await run(ana, 'space unshare', id.slice(0, 8));
  assert.deepEqual((await shares()).map((it) => [it.title, it.state]), [['Soup', 'ended']]);
  assert.doesNotMatch(JSON.stringify(await ana.ask('status')), /the shared copy/);
}

/** Ben binds the path to see Ana's list. Ana reads it above the bound path. */
async function aBinding({ ana, ben }) {
  await ana.ask('data.set', { path: 'lists/a', fields: { text: 'old' } });
  await ana.ask('data.set', { path: 'lists/b', fields: { text: 'own' } });
  await ana.ask('space.bind', { space, path: 'lists/a' });
  await ben.ask('data.set', { path: 'lists/mine', fields: { text: 'private' } });
  await spaceSettled(space, ana, ben);
  const { withheld, digest } = await ben.ask('space.bind', { space, path: 'lists' });
  assert.deepEqual(withheld, ['lists/mine']);
  const watch = lines(ana.dir, 'data.watch', { path: 'lists' });
  assert.match(JSON.stringify((await watch.next()).value), /old.*own/);
  await ben.ask('data.update', { path: 'lists/a', fields: { text: 'new' } });
  for await (const line of watch) if (JSON.stringify(line).includes('"new"')) break;
  const read = async (method, request) => (await ana.ask(method, { collection: 'lists', ...request })).documents.map((it) => it.fields?.text ?? it.path);
  for (const method of ['data.ls', 'data.query']) {
    assert.deepEqual([await read(method), await read(method, { limit: 1 })], [['new', 'own'], ['new']]);
  }
  assert.deepEqual([await read('data.search', { words: 'old' }), await read('data.search', { words: 'new' })], [[], ['lists/a']]);
  assert.deepEqual(await read('data.ls', { space }), ['new']);
  assert.equal((await ben.ask('space.bind', { space, path: 'lists', digest })).changed, 1);
  await eventually(() => read('data.ls', { space }), ['new', 'private']);
  assert.deepEqual(await read('data.ls'), ['new', 'own']);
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
  assert.match((await attempt(ben, 'space shares')).data.shares[0].remains, /^1 file stays in Family, for Ana and/);
  await run(ana, 'space role', space, 'Ben', 'writer');
  await passes('Ben may write again', () => ben.ask('data.set', { space, path: 'a/b', fields: {} }));
  const { id } = await run(ben, 'space share', space, mine);
  const latest = async () => (await attempt(ben, 'space shares')).data.shares.find((it) => it.id === id);
  await until('it is shared again', async () => (await latest()).state === 'active');
  await run(ana, 'space remove', space, 'Ben');
  await eventually(async () => (await latest()).problem, 'you were removed from the space');
}

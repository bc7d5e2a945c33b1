// Links on a real host, created and revoked with commands.

import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { appendFileSync, chmodSync, existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { lines } from '../../../../sdk/js/test/support/api.js';
import { eventually } from '../../../../sdk/js/test/support/wait.js';
import { Clock } from '../../../cli/test/clock.js';
import { readDirectory } from '../../../cli/test/household/areas.js';
import { attempt, run } from '../../../cli/test/household/commands.js';
import { file, link as linkDevice, stream } from '../../../cli/test/story/commands.js';
import { load } from '../../../console/test/load.js';
import { Pod, ROOT, folderWith, until } from '../../../console/test/pod.js';
import { runSteps } from '../../../console/test/steps.js';
import { MIB, get, startHost, tenant } from '../../site/test/support.js';
import { statusOf, visit } from './support.js';

const { startShare } = await load('app/share/shares.ts');

const located = (name) => readFileSync(join(ROOT, 'trunk/documents/location/fixtures', name));
const FILM = randomBytes(2 * MIB + 5);
const FILES = {
  'Diary.md': 'A private diary',
  'tax.txt': 'A private tax return',
  'Outbox/for-ben.txt': 'For Ben',
  'Trip 2/other.txt': 'A private neighbour',
  'Trip/.env': 'A private token',
  'Trip/Plan.md': 'Take the ferry ![[map.svg]] [[Diary]]',
  'Trip/map.svg': '<svg/>',
  'Trip/empty.txt': '',
  'Trip/raw/film.bin': FILM,
  'Photos/a.jpg': located('located.jpg'),
  'Photos/b.mp4': located('located.mp4'),
  'Photos/c.dng': 'II*\0Zermatt',
};

test('links', async (t) => {
  const [clock, host] = [await Clock.start(), await startHost(t)];
  const ana = await tenant(t, host, 'Ana', '--quota', '24MiB');
  const vault = await folderWith('Vault', FILES);
  symlinkSync('../tax.txt', join(vault, 'Trip/symlink.txt'));
  await run(ana, 'folder add --notes', vault);
  await run(ana, 'folder wait Vault');
  const create = async (path, ...flags) => (await run(ana, 'link create', join(vault, path), ...flags)).link;
  const listed = async ({ id }) => (await run(ana, 'link list')).links.find((it) => it.id === id);
  const blocks = ({ id }) => [...readDirectory(stored(host, id)).keys()];
  const steps = [
    aDirectoryAndNothingElse, followsItsSource, aFileIsFollowedThroughRenames, aReusedFileName, aSlowSave, hiddenFiles,
    withheldFiles, hiddenText, aFileNamedByAMember, severalNotes,
    aLaterDirectoryStaysPrivate, aRenamedDirectory, policy, passwords, locations, aSpace, aFormerSpace,
    anOutgrownLink, badInput, quota, trafficCap, operator, repair, revoking, revokingOffline, expiry,
    aRemovedDevice, removingTheHost,
  ];
  await runSteps(t, steps, { t, clock, host, ana, vault, create, listed, blocks });
});

const shows = (link, expected) =>
  until(`the link shows ${expected}`, async () => {
    // A visit during an update may find a block deleted.
    const visited = await visit(link.url).catch(() => undefined);
    return String([...(visited?.files.keys() ?? ['?'])]) === String(expected) && visited;
  });

/** Waits until a link serves exactly these texts by path. */
const serves = (link, expected, password) =>
  eventually(async () => {
    const visited = await visit(link.url, password).catch(() => undefined);
    return visited && Object.fromEntries([...visited.files].map(([path, bytes]) => [path, String(bytes)]));
  }, expected);

function stored(host, id) {
  const data = join(host.dir, 'records/link-data');
  return readdirSync(data).map((tenant) => join(data, tenant, id)).find(existsSync) ?? join(data, id);
}

/** Writes files into the vault, and waits until they are saved. */
async function write({ ana, vault }, files) {
  for (const [path, contents] of Object.entries(files)) {
    mkdirSync(dirname(join(vault, path)), { recursive: true });
    writeFileSync(join(vault, path), contents);
  }
  await run(ana, 'folder wait Vault');
}

/** Waits until the pod has looked at every link since this call. */
async function nextPass(world) {
  world.clockLink ??= await write(world, { 'Tick/tick.txt': '' }).then(() => world.create('Tick'));
  // The second update starts after a pass that has seen the earlier changes has ended.
  for (const text of [randomUUID(), randomUUID()]) {
    await write(world, { 'Tick/tick.txt': text });
    await serves(world.clockLink, { 'tick.txt': text });
  }
}

const warnings = async (pod) => JSON.stringify((await pod.ask('status')).warnings ?? []);

async function aDirectoryAndNothingElse(world) {
  const { host, create, blocks } = world;
  const [trip, note] = [await create('Trip'), await create('Trip/Plan.md')];
  assert.equal(trip.expires_ms - trip.created_ms, 30 * 86_400_000);
  const { files } = await visit(trip.url);
  const paths = ['Plan.md', 'empty.txt', 'map.svg', 'raw/film.bin'];
  assert.deepEqual(files, new Map(paths.map((path) => [path, Buffer.from(FILES[`Trip/${path}`])])));
  assert.deepEqual([...(await visit(note.url)).files.keys()], ['Plan.md', 'map.svg']);
  // The host holds one block for each chunk and one for the listing, and no other link's.
  assert.equal(blocks(trip).length, 6);
  for (const name of blocks(note)) {
    assert.deepEqual([await statusOf(note.url, name), await statusOf(trip.url, name)], [200, 404]);
  }
  assert.equal(await statusOf(trip.url, `..%2f${note.id}%2f${blocks(note)[0]}`), 404);
  await assert.rejects(visit(`${trip.url.split('#')[0]}#${note.url.split('#')[1]}`), /incomplete/);
  const records = Buffer.concat([...readDirectory(join(host.dir, 'records')).values()]);
  for (const secret of ['ferry', 'Plan.md', 'Trip', trip.url.split('#')[1], FILM.subarray(0, 32)]) {
    assert.ok(!records.includes(secret), `the host has ${secret} at ${records.indexOf(secret)} of ${records.length} bytes`);
  }
  Object.assign(world, { trip, note });
}

async function followsItsSource({ ana, vault, create, trip, note, listed, blocks }) {
  const [snapshot, following] = [await create('Trip/Plan.md', '--snapshot'), await create('Trip/Plan.md', '--follow')];
  const { link, listing } = await visit(trip.url);
  const [before, after] = [FILES['Trip/Plan.md'], 'Take the train ![[map.svg]] ![[tax.txt]]'];
  writeFileSync(join(vault, 'Trip/Plan.md'), after);
  writeFileSync(join(vault, 'Trip/new.txt'), 'New');
  rmSync(join(vault, 'Trip/raw/film.bin'));
  await shows(trip, ['Plan.md', 'empty.txt', 'map.svg', 'new.txt']);
  await until('the deleted file is gone', async () => blocks(trip).length === 4);
  await assert.rejects(link.read(listing.files.at(-1)), /no longer shared/);
  assert.equal((await link.listing()).files.length, 4);

  const map = { 'map.svg': FILES['Trip/map.svg'] };
  await serves(following, { 'Plan.md': after, ...map });
  for (const fixed of [note, snapshot]) await serves(fixed, { 'Plan.md': before, ...map });
  await eventually(async () => [(await listed(following)).has_changes, (await listed(note)).has_changes], [true, true]);
  const { added, changed, removed, digest, list } = await run(ana, 'link update --dry-run', note.id);
  assert.deepEqual([added, changed, removed, list.files.at(-1).source_path], [['tax.txt'], ['Plan.md'], [], 'tax.txt']);
  writeFileSync(join(vault, 'Trip/Plan.md'), 'Walk ![[map.svg]]');
  await assert.rejects(ana.ask('link.update', { id: note.id, digest }), /changed since they were listed/);
  assert.equal((await run(ana, 'link update', note.id)).link.url, note.url);
  await serves(note, { 'Plan.md': 'Walk ![[map.svg]]', ...map });
  assert.equal((await listed(note)).has_changes, false);
}

async function aFileIsFollowedThroughRenames({ ana, vault, create }) {
  writeFileSync(join(vault, 'lease.txt'), 'A lease');
  const link = await create('lease.txt', '--follow');
  await ana.ask('files.move', { folder: 'Vault', path: 'lease.txt', to: 'old.txt' });
  await ana.ask('files.put', { folder: 'Vault', path: 'lease.txt', data: btoa('Private') });
  assert.equal(String((await shows(link, ['old.txt'])).files.get('old.txt')), 'A lease');
  await ana.ask('files.delete', { folder: 'Vault', path: 'old.txt' });
  await shows(link, []);
}

async function aReusedFileName(world) {
  const { ana, vault, create, listed } = world;
  await write(world, { 'Scans/scan.txt': 'A contract', 'Scans/Todo.md': 'Sign it', 'Scans/List.md': 'Milk' });
  const [note, copied] = [await create('Scans/Todo.md', '--follow'), await create('Scans/List.md', '--follow')];
  const [fixed, following] = [await create('Scans/scan.txt'), await create('Scans/scan.txt', '--follow')];
  await ana.stop();
  renameSync(join(vault, 'Scans/scan.txt'), join(vault, 'Scans/contract.txt'));
  writeFileSync(join(vault, 'Scans/scan.txt'), 'A diagnosis');
  renameSync(join(vault, 'Scans/Todo.md'), join(vault, 'Scans/Done.md'));
  writeFileSync(join(vault, 'Scans/Todo.md'), 'See a doctor');
  writeFileSync(join(vault, 'Scans/Bought.md'), 'Milk');
  writeFileSync(join(vault, 'Scans/List.md'), 'A ring');
  await ana.start();
  await nextPass(world);
  await serves(note, { 'Done.md': 'Sign it' });
  await serves(copied, { 'List.md': 'Milk' });
  assert.match((await listed(copied)).question, /earlier one is now in Scans.Bought.md/);
  chmodSync(join(vault, 'Scans/Done.md'), 0o600);
  await shows(note, []);
  for (const { id } of [note, copied]) await run(ana, 'link revoke', id);
  for (const link of [fixed, following]) await serves(link, { 'scan.txt': 'A contract' });
  assert.match((await listed(following)).question, /earlier ones are now in Scans.contract.txt/);
  assert.match(await warnings(ana), new RegExp(`publishes nothing new.*link update ${following.id}`));

  await run(ana, 'link update', following.id, join(vault, 'Scans/contract.txt'));
  await write(world, { 'Scans/contract.txt': 'A signed contract' });
  await serves(following, { 'contract.txt': 'A signed contract' });
  assert.doesNotMatch(await warnings(ana), /publishes nothing new/);
  rmSync(join(vault, 'Scans'), { recursive: true });
  for (const link of [fixed, following]) await shows(link, []);
}

async function aSlowSave(world) {
  const { vault, create } = world;
  await write(world, { 'Work/a.txt': 'A1', 'Work/b.txt': 'B1' });
  const [a, b, fixed] = [await create('Work/a.txt', '--follow'), await create('Work/b.txt', '--follow'), await create('Work/a.txt')];
  renameSync(join(vault, 'Work/a.txt'), join(vault, 'Work/~WRL0002.tmp'));
  renameSync(join(vault, 'Work/b.txt'), join(vault, 'Work/b.bak'));
  await write(world, {});
  await write(world, { 'Work/a.txt': 'A2', 'Work/b.txt': 'B2' });
  rmSync(join(vault, 'Work/~WRL0002.tmp'));
  await nextPass(world);
  await serves(a, { 'a.txt': 'A2' });
  await serves(b, { 'b.txt': 'B2' });
  await serves(fixed, { 'a.txt': 'A1' });
}

async function withheldFiles(world) {
  const { ana, vault, create } = world;
  const paths = ['Deleted/blurry.txt', 'Locked/passport.txt', 'a.txt', 'b.txt', 'pin.txt'];
  await write(world, Object.fromEntries(paths.map((path) => [`Takeout/${path}`, path])));
  chmodSync(join(vault, 'Takeout/pin.txt'), 0o600);
  const { link, list } = await run(ana, 'link create Vault/Takeout');
  assert.deepEqual(list.withheld.map(({ reason, include }) => `${reason} ${include}`), ['deleted archived', 'locked archived', 'private private']);
  await shows(link, ['a.txt', 'b.txt']);
  await shows(await create('Takeout', '--include', 'private,archived'), paths);

  const [a, b] = [await create('Takeout/a.txt'), await create('Takeout/b.txt')];
  chmodSync(join(vault, 'Takeout/a.txt'), 0o600);
  await write(world, { '.rhizomeignore': 'Takeout/b.txt\n' });
  for (const withdrawn of [link, a, b]) await shows(withdrawn, []);
  assert.match((await attempt(ana, 'link update', a.id)).output, /a.txt: private.*--include private/s);
}

async function hiddenText(world) {
  const { vault, create, listed } = world;
  const text = '---\nsalary: 1\n---\nSee ![[ticket.txt]]%% and ![[tax.txt]]%% ![[later.txt]]\n';
  await write(world, { 'Tour/Tour.md': text, 'Tour/ticket.txt': 'Seat 12', 'Medical/ticket.txt': 'A referral' });
  const links = [await create('Tour/Tour.md'), await create('Tour/Tour.md', '--follow'), await create('Tour')];
  const note = { 'Tour.md': 'See ![[ticket.txt]] ![[later.txt]]\n' };
  for (const link of links) await serves(link, { ...note, 'ticket.txt': 'Seat 12' });
  const whole = await create('Tour/Tour.md', '--include', 'comments,properties');
  await serves(whole, { 'Tour.md': text, 'ticket.txt': 'Seat 12', 'tax.txt': FILES['tax.txt'] });

  // Both embeds can now resolve only to files that were never approved.
  rmSync(join(vault, 'Tour/ticket.txt'));
  await write(world, { 'Medical/later.txt': 'A result' });
  await nextPass(world);
  for (const link of links) await serves(link, note);
  assert.equal((await listed(links[1])).question, null);
}

async function severalNotes({ ana }) {
  const { id: space } = await run(ana, 'space create Kitchen');
  for (const title of ['Soup', 'Cake']) await ana.ask('data.set', { path: `notes/${title}`, fields: { title, body: title } });
  const moved = (await run(ana, 'link create --note notes/Cake')).link;
  await ana.ask('data.set', { space, path: 'notes/Cake', fields: { title: 'Cake', body: 'Our cake' } });
  await run(ana, 'data delete notes/Cake');
  await shows(moved, []);
  assert.equal((await run(ana, 'link update --note notes/Cake --space Kitchen', moved.id)).link.space, space);
  await serves(moved, { 'Cake.md': 'Our cake' });

  const source = { kind: 'notes', title: 'Recipes', notes: [{ note: 'notes/Soup' }, { note: 'notes/Cake', space }] };
  const { link } = (await Array.fromAsync(lines(ana.dir, 'link.create', { source }))).at(-1).data;
  await serves(link, { 'Soup.md': 'Soup', 'Cake.md': 'Our cake' });
  await run(ana, 'data delete notes/Cake --space Kitchen');
  await serves(link, { 'Soup.md': 'Soup' });
}

async function hiddenFiles({ ana }) {
  await ana.ask('files.put', { folder: 'Vault', path: 'draft.txt', data: btoa('A draft') });
  const link = (await run(ana, 'link create Vault/draft.txt')).link;
  await ana.ask('files.move', { folder: 'Vault', path: 'draft.txt', to: '.trash/draft.txt' });
  await shows(link, []);
  for (const path of ['Vault/.trash', 'Vault/.trash/draft.txt']) {
    assert.match((await attempt(ana, 'link create', path)).output, /hidden files are never shared/);
  }
}

async function aFileNamedByAMember({ ana, vault, create }) {
  const body = '![[map.svg]]\n';
  writeFileSync(join(vault, 'Route.md'), body);
  await run(ana, 'folder wait Vault');
  const link = await create('Route.md');
  await shows(link, ['Route.md', 'map.svg']);
  const { documents } = await ana.ask('data.ls', { collection: 'notes' });
  const { path } = documents.find((it) => it.fields.path === 'Route.md');
  const { id: space } = await run(ana, 'space create Hike');
  await ana.ask('data.set', { space, path, fields: { body } });
  const share = { title: 'Route', space, source: { kind: 'note', note: path, copy: path } };
  await startShare({ call: (method, request) => ana.ask(method, request) }, share, { frontMatter: '', body });
  await ana.ask('text.edit', { space, path, field: 'body', text: `${body}![[tax.txt]]\n` });
  await until('the note has both files', async () => (await ana.ask('data.get', { path })).document.fields.attachments.length === 2);
  // An earlier edit of the same line would become a conflict copy.
  await until('the file has the new line', () => readFileSync(join(vault, 'Route.md'), 'utf8').includes('tax.txt'));
  appendFileSync(join(vault, 'Route.md'), '![[for-ben.txt]]\n');
  await run(ana, 'link update', link.id);
  await shows(link, ['Route.md', 'map.svg', 'for-ben.txt']);
  await run(ana, 'link revoke', link.id);
}

async function aLaterDirectoryStaysPrivate({ ana, vault, create, listed }) {
  const link = await create('Outbox');
  rmSync(join(vault, 'Outbox'), { recursive: true });
  await shows(link, []);
  await until('the list says why', async () => /shows nothing/.test((await listed(link)).reason));
  const isStored = () => ana.ask('files.stat', { folder: 'Vault', path: 'Outbox' }).then(() => true, () => false);
  await until('the directory is deleted', async () => !(await isStored()));
  mkdirSync(join(vault, 'Outbox'));
  writeFileSync(join(vault, 'Outbox/for-cleo.txt'), 'For Cleo');
  await run(ana, 'folder wait Vault');
  const later = await create('Outbox');
  // The second update starts after a pass that has seen the new directory has ended.
  for (const names of [['1.txt'], ['1.txt', '2.txt']]) {
    writeFileSync(join(vault, 'Outbox', names.at(-1)), 'More');
    await shows(later, [...names, 'for-cleo.txt']);
  }
  assert.equal((await visit(link.url)).files.size, 0);
  assert.match((await listed(link)).question, /another directory is now named Outbox/);
  assert.deepEqual((await run(ana, 'link update', link.id)).added, ['1.txt', '2.txt', 'for-cleo.txt']);
  rmSync(join(vault, 'Outbox/1.txt'));
  writeFileSync(join(vault, 'Outbox/3.txt'), 'More');
  await shows(link, ['2.txt', '3.txt', 'for-cleo.txt']);
}

async function aRenamedDirectory(world) {
  const link = await world.create('Trip 2');
  renameSync(join(world.vault, 'Trip 2'), join(world.vault, 'Trip 3'));
  await write(world, { 'Trip 2/private.txt': 'Private', 'Trip 3/more.txt': 'More' });
  await shows(link, ['more.txt', 'other.txt']);
}

async function policy({ trip }) {
  const { origin, pathname } = new URL(trip.url);
  const sources = async (host) => {
    const { headers } = await get(origin, pathname, { host });
    return /^sandbox .*connect-src ([^;]*);/.exec(headers['content-security-policy'])[1];
  };
  // WebKit refuses every request that only 'self' allows.
  assert.equal(await sources('pods.test:8443'), "'self' https://pods.test:*/link/ http://pods.test:*/link/");
  assert.equal(await sources('*'), "'self'");
}

async function passwords({ create }) {
  const { url } = await create('Trip/map.svg', '--password-file', await file('password', 'two  words\n'));
  for (const wrong of ['', 'two words']) await assert.rejects(visit(url, wrong), /password is wrong/);
  assert.equal((await visit(url, 'two  words')).listing.title, 'map.svg');
}

async function locations({ ana, vault, create }) {
  const { code, data } = await attempt(ana, 'link create Vault/Photos');
  assert.deepEqual([code, data.files, data.omitted.map(({ path }) => path)], [9, 2, ['c.dng']]);
  const { files, listing } = await visit(data.link.url);
  assert.deepEqual([[...files.keys()], listing.omitted], [['a.jpg', 'b.mp4'], 1]);
  for (const bytes of files.values()) assert.ok(!bytes.includes('Zermatt'));
  const { link, file } = await until('the photo has a thumbnail', async () => {
    const visited = await visit(data.link.url).catch(() => undefined);
    return visited?.listing.files[0].thumbnail && { link: visited.link, file: visited.listing.files[0] };
  });
  // The video's thumbnail may follow, but that changes no block of this one.
  const thumbnail = Buffer.from(await (await link.read(file.thumbnail)).arrayBuffer());
  const count = (...bytes) => thumbnail.toString('latin1').split(String.fromCharCode(...bytes)).length - 1;
  assert.deepEqual([count(0xff, 0xd8, 0xff), thumbnail.includes('Zermatt')], [1, false]);
  const originals = await visit((await create('Photos', '--originals')).url);
  assert.deepEqual(originals.files, readDirectory(join(vault, 'Photos')));
  assert.deepEqual(originals.files.get('a.jpg'), FILES['Photos/a.jpg']);
}

async function aSpace({ ana }) {
  await run(ana, 'space create Club');
  const minutes = await folderWith('Minutes', { 'may.txt': 'May', 'private.txt': 'Private' });
  await run(ana, 'folder add --space Club', minutes);
  const { link } = await run(ana, 'link create', minutes);
  renameSync(join(minutes, 'private.txt'), join(minutes, 'june.txt'));
  await shows(link, ['june.txt', 'may.txt']);

  const space = 'Club';
  const { id: folder } = (await ana.ask('files.folders', { space })).folders[0];
  const { sha256 } = await ana.ask('files.stat', { space, folder, path: 'may.txt' });
  const album = { v: 1, folder, title: 'Best', photos: { ['0'.repeat(32)]: { path: 'may.txt', sha256 } } };
  await ana.ask('data.set', { space, path: 'photo-albums/best', fields: album });
  await shows((await run(ana, 'link create --album Best --space Club')).link, ['may.txt']);
}

/** Shares a new folder with two files, which no directory syncs. */
async function shareNewFolder(pod, name, space) {
  const { id: folder } = await pod.ask('files.create', { space, name });
  for (const path of ['a.txt', 'b.txt']) await pod.ask('files.put', { space, folder, path, data: btoa(path) });
  const { link } = await run(pod, 'link create', name, ...(space ? ['--space', space] : []));
  return { folder, link };
}

async function aFormerSpace({ t, host, ana }) {
  const ben = await tenant(t, host, 'Ben');
  for (const [space, end] of [
    ['Club', () => run(ben, 'space leave Club')],
    ['Choir', () => run(ana, 'space remove Choir Ben')],
  ]) {
    if (space !== 'Club') await run(ana, 'space create', space);
    await ben.joinSpace(ana, space);
    const { link } = await shareNewFolder(ben, 'Scores', space);
    await end();
    await shows(link, []);
    const reason = async () => (await run(ben, 'link list')).links[0].reason;
    await until('the list says why', async () => /no longer a member of its space/.test(await reason()));
    await run(ben, 'link revoke', link.id);
  }
  await ben.stop();
}

async function anOutgrownLink({ ana, listed }) {
  const { folder, link } = await shareNewFolder(ana, 'Films');
  // An imported version can have 64 GiB without taking them on the disk.
  const [app, collection] = ['org.rhizome.files', `folders/${folder}/versions`];
  const [{ fields }] = (await ana.ask('data.query', { app, collection })).documents;
  const [id, size] = ['1'.repeat(32), 65_536 * MIB];
  const content = { __blob__: { ...fields.content.__blob__, bytes: size } };
  await ana.ask('data.set', { app, path: `${collection}/${id}`, fields: { ...fields, file: id, path: 'huge.bin', size, content } });
  await ana.ask('files.delete', { folder, path: 'a.txt' });
  assert.equal((await shows(link, ['b.txt'])).listing.omitted, 1);
  await ana.stop();
  await ana.start();
  await until('the list says why', async () => /lacks 1 file; huge.bin: a link can hold/.test((await listed(link)).reason));
  assert.match((await attempt(ana, 'link create Films')).output, /a link can hold/);
  await run(ana, 'folder delete Films --permanently');
}

async function badInput({ ana }) {
  const before = (await run(ana, 'link list')).links.length;
  for (const [line, code, message] of [
    ['link create Vault/missing', 5, /no file to share/],
    ['link create --note notes/missing', 5, /no file to share/],
    ['link create --album missing', 5, /no album/],
    ['link revoke ffffffffffff', 5, /no link has the id/],
    ['admin link list', 6, /not a host/],
  ]) {
    const result = await attempt(ana, line);
    assert.deepEqual([result.code, message.test(result.output)], [code, true], result.report);
  }
  await assert.rejects(ana.run('link', 'create', 'Vault/Photos/c.dng'), { code: 2, stdout: /--originals/ });
  await assert.rejects(ana.run('link', 'create', 'Vault', '--expires', '0s'), { code: 2 });
  assert.equal((await run(ana, 'link create Vault/Trip --dry-run')).files, 4);
  assert.equal((await run(ana, 'link list')).links.length, before);
}

async function quota({ host, ana, vault, create }) {
  const used = async () => (await run(host, 'admin tenant list')).tenants.find(({ label }) => label === 'Ana').bytes;
  writeFileSync(join(vault, 'big.bin'), randomBytes(8 * MIB));
  await run(ana, 'folder wait Vault');
  await run(ana, 'data settle --level copied');
  const [before, { id }] = [await used(), await create('big.bin')];
  assert.ok((await used()) > before + 7 * MIB);
  const refused = await attempt(ana, 'link create Vault/big.bin');
  assert.deepEqual([refused.code, /needs 8.*quota leaves/.test(refused.output)], [10, true], refused.report);
  assert.ok((await run(host, 'admin link list')).links.every(({ state }) => state === 'active'));
  await run(ana, 'link revoke', id);
  assert.ok((await used()) < before + MIB);
}

async function trafficCap({ create, listed }) {
  const link = await create('tax.txt', '--traffic', '8KiB');
  await visit(link.url);
  await assert.rejects(visit(link.url), /download limit/);
  assert.equal((await listed(link)).state, 'exhausted');
}

async function operator({ host, trip, listed, blocks }) {
  await run(host, 'admin link disable --reason spam', trip.url);
  assert.deepEqual([await statusOf(trip.url), await statusOf(trip.url, blocks(trip)[0])], [451, 451]);
  const { state, reason } = await listed(trip);
  assert.deepEqual([state, reason], ['disabled', 'spam']);
  const seen = JSON.stringify([await run(host, 'admin link list'), await run(host, 'admin audit')]);
  assert.ok(seen.includes('admin.link.disable') && !seen.includes(trip.url.split('#')[1]) && !seen.includes('Trip'));
  await run(host, 'admin link enable', trip.id);
  await visit(trip.url);
}

async function repair(world) {
  const { host, ana, create, listed } = world;
  await write(world, { 'Deeds/deed.txt': 'First', 'Deeds/Deed.md': 'First' });
  const links = [await create('Deeds/deed.txt'), await create('Deeds/Deed.md'), await create('Deeds')];
  await write(world, { 'Deeds/deed.txt': 'Second', 'Deeds/Deed.md': 'Second' });
  const expected = [{ 'deed.txt': 'First' }, { 'Deed.md': 'First' }, { 'Deed.md': 'Second', 'deed.txt': 'Second' }];
  const allServe = async () => {
    for (const [at, link] of links.entries()) await serves(link, expected[at]);
  };
  await allServe();

  for (const [at, link] of links.entries()) {
    for (const name of world.blocks(link)) {
      const path = join(stored(host, link.id), name);
      if (at === 0) rmSync(path);
      else writeFileSync(path, readFileSync(path).map((byte, offset) => (offset === 20 ? byte ^ 1 : byte)));
    }
    await assert.rejects(visit(link.url));
  }
  await until('the owner learns of it', async () => (await listed(links[2])).damaged > 0);
  await allServe();

  await host.stop();
  for (const { id } of links) for (const path of [stored(host, id), join(host.dir, 'records/links', id)]) rmSync(path, { recursive: true });
  await host.start();
  await allServe();
  const { state, expires_ms, traffic_bytes_max } = await listed(links[0]);
  assert.deepEqual([state, expires_ms, traffic_bytes_max], ['active', links[0].expires_ms, links[0].traffic_bytes_max]);
  assert.doesNotMatch(await warnings(ana), /link update/);
}

async function revoking({ ana, vault, trip, listed, blocks }) {
  const { link, listing } = await visit(trip.url);
  assert.equal((await run(ana, 'link revoke', trip.id.slice(0, 8))).state, 'revoked');
  await assert.rejects(link.read(listing.files[0]), /no longer shared/);
  assert.deepEqual([await statusOf(trip.url), blocks(trip), await listed(trip)], [404, [], undefined]);
  assert.equal(readFileSync(join(vault, 'Trip/new.txt'), 'utf8'), 'New');
}

async function revokingOffline({ host, ana, note, listed }) {
  await host.stop();
  const { code, data } = await attempt(ana, 'link revoke', note.url);
  assert.deepEqual([code, data.state], [7, 'revoking']);
  assert.match(await warnings(ana), /still works until/);
  await ana.stop();
  await host.start();
  assert.equal(await statusOf(note.url), 200);
  await ana.start();
  await until('the pod finishes it', async () => (await statusOf(note.url)) === 404);
  assert.equal(await listed(note), undefined);
}

async function expiry({ clock, ana, create, listed, blocks }) {
  const [short, long] = [await create('tax.txt', '--expires', '1d'), await create('tax.txt')];
  await ana.stop();
  await clock.jump(2, 'retention');
  assert.deepEqual([await statusOf(short.url), await statusOf(short.url, blocks(short)[0])], [410, 410]);
  await visit(long.url);
  await ana.start();
  await until('the host deletes it', async () => blocks(short).length === 0);
  assert.equal((await listed(short)).state, 'expired');
}

async function aRemovedDevice(world) {
  const { t, host, ana, vault, create, listed } = world;
  const password = await file('password', 'plum');
  await write(world, { 'Inbox/a.txt': 'A', 'Inbox/b.txt': 'B' });
  const link = await create('Inbox', '--password-file', password);
  const spare = await Pod.empty(t);
  let joining;
  await linkDevice(ana, async ({ words }) => {
    joining = stream(spare, 'device join --name spare --at', `127.0.0.1:${host.port}`, '--code-file', await file('code', words));
    return (await joining('digits')).digits;
  });
  await joining('data');
  await spare.stop();
  const { steps } = await run(ana, 'device lost spare --confirm=spare');
  assert.match(String(steps), /can still read what your links show now/);

  await write(world, { 'Inbox/a.txt': 'A2', 'Inbox/c.txt': 'C' });
  rmSync(join(vault, 'Inbox/b.txt'));
  await serves(link, { 'a.txt': 'A' }, 'plum');
  assert.match(await warnings(ana), /a removed device knows its address/);
  await assert.rejects(ana.run('link', 'update', link.id), { code: 2, stdout: /needs a password/ });
  const updated = await run(ana, 'link update', link.id, '--password-file', password);
  assert.deepEqual([updated.new_address, updated.link.expires_ms, await statusOf(link.url)], [true, link.expires_ms, 404]);
  await write(world, { 'Inbox/d.txt': 'D' });
  await serves(updated.link, { 'a.txt': 'A2', 'c.txt': 'C', 'd.txt': 'D' }, 'plum');
  assert.equal((await listed(updated.link)).needs_new_address, false);
}

async function removingTheHost({ host, ana, create }) {
  const { url } = await create('tax.txt');
  await run(ana, 'peer remove cloud');
  assert.deepEqual([await statusOf(url), (await run(host, 'admin link list')).links], [404, []]);
}

test('a link needs a host with a web address', async (t) => {
  const [host, ana] = await Promise.all([Pod.configured(t, { host: true }), Pod.withIdentity(t)]);
  await run(ana, 'data set notes/a body=Hello');
  assert.match((await attempt(ana, 'link create --note notes/a')).output, /needs a cloud peer/);
  await ana.addHost((await run(host, 'admin invite create')).url, '--yes');
  assert.match((await attempt(ana, 'link create --note notes/a')).output, /no HTTPS address/);
  assert.deepEqual((await run(ana, 'link list')).links, []);
});

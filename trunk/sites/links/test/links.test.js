// Links on a real host, created and revoked with commands.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Clock } from '../../../cli/test/clock.js';
import { readDirectory } from '../../../cli/test/household/areas.js';
import { attempt, run } from '../../../cli/test/household/commands.js';
import { load } from '../../../console/test/load.js';
import { Pod, ROOT, folderWith, until } from '../../../console/test/pod.js';
import { runSteps } from '../../../console/test/steps.js';
import { MIB, get, startHost, tenant } from '../../site/test/support.js';
import { statusOf, visit } from './support.js';

const { startShare } = await load('app/share/shares.ts');

const located = (name) => readFileSync(join(ROOT, 'trunk/sites/location/fixtures', name));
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
  const blocks = ({ id }) => {
    const data = join(host.dir, 'records/link-data');
    return [...readDirectory(join(data, readdirSync(data)[0], id)).keys()];
  };
  const steps = [
    aDirectoryAndNothingElse, followsItsSource, aFileIsFollowedThroughRenames, hiddenFiles,
    aFileNamedByAMember,
    aLaterDirectoryStaysPrivate, aRenamedDirectory, policy, passwords, locations, aSpace, aFormerSpace,
    anOutgrownLink, badInput, quota, trafficCap, operator, revoking, revokingOffline, expiry, removingTheHost,
  ];
  await runSteps(t, steps, { t, clock, host, ana, vault, create, listed, blocks });
});

const shows = (link, expected) =>
  until(`the link shows ${expected}`, async () => {
    // A visit during an update may find a block deleted.
    const visited = await visit(link.url).catch(() => undefined);
    return String([...(visited?.files.keys() ?? ['?'])]) === String(expected) && visited;
  });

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
  const stored = Buffer.concat([...readDirectory(join(host.dir, 'records')).values()]);
  for (const secret of ['ferry', 'Plan.md', 'Trip', trip.url.split('#')[1], FILM.subarray(0, 32)]) {
    assert.ok(!stored.includes(secret));
  }
  Object.assign(world, { trip, note });
}

async function followsItsSource({ vault, create, trip, note, blocks }) {
  const frozen = await create('Trip/Plan.md', '--snapshot');
  const { link, listing } = await visit(trip.url);
  writeFileSync(join(vault, 'Trip/Plan.md'), 'Take the train');
  writeFileSync(join(vault, 'Trip/new.txt'), 'New');
  rmSync(join(vault, 'Trip/raw/film.bin'));
  await shows(trip, ['Plan.md', 'empty.txt', 'map.svg', 'new.txt']);
  const text = async ({ url }) => String((await visit(url).catch(() => undefined))?.files.get('Plan.md'));
  await until('the note is updated', async () => (await text(note)) === 'Take the train');
  await until('the deleted file is gone', async () => blocks(trip).length === 4);
  await assert.rejects(link.read(listing.files.at(-1)), /no longer shared/);
  assert.equal((await link.listing()).files.length, 4);
  assert.match(await text(frozen), /ferry/);
}

async function aFileIsFollowedThroughRenames({ ana, vault, create }) {
  writeFileSync(join(vault, 'lease.txt'), 'A lease');
  const link = await create('lease.txt');
  await ana.ask('files.move', { folder: 'Vault', path: 'lease.txt', to: 'old.txt' });
  await ana.ask('files.put', { folder: 'Vault', path: 'lease.txt', data: btoa('Private') });
  assert.equal(String((await shows(link, ['old.txt'])).files.get('old.txt')), 'A lease');
  await ana.ask('files.delete', { folder: 'Vault', path: 'old.txt' });
  await shows(link, []);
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
}

async function aRenamedDirectory({ vault, create, listed }) {
  const link = await create('Trip 2');
  renameSync(join(vault, 'Trip 2'), join(vault, 'Trip 3'));
  await shows(link, []);
  await until('the list says why', async () => /was renamed.*create a new link/.test((await listed(link)).reason));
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
  const file = join(await folderWith('secret', { password: 'two  words\n' }), 'password');
  const { url } = await create('Trip/map.svg', '--password-file', file);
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
  assert.match(JSON.stringify((await ana.ask('status')).warnings), /still works until/);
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

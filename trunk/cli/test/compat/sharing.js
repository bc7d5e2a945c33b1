// Links, shares, albums and derived results. Ana has `home`, and Ben is a member of her space.

import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { spaceSettled } from '../../../../sdk/js/test/support/barrier.js';
import { eventually, untilOk } from '../../../../sdk/js/test/support/wait.js';
import { load } from '../../../console/test/load.js';
import { entriesOf, pdf, picture } from '../media.js';
import { FAMILY } from './calendars.js';
import { TEN_YEARS, pick, readFolder, readLink } from './contents.js';
import { HOST, Recording, documents, sha256 } from './recording.js';

const PORT = 24647;
export const WEB = { browsers: `127.0.0.1:${PORT}` };
export const SOUP = 'leeks\nsalt\n';

const space = 'Family';

export async function recordSharing(t, out) {
  const recording = await Recording.create(t, { [HOST]: PORT, home: PORT + 1, ben: PORT + 2 });
  const host = await recording.start(HOST, WEB);
  const [home, ben] = [await recording.startTenant(host), await recording.start('ben')];
  await ben.run('init', '--name', 'Ben');
  await home.run('space', 'create', space);
  await ben.joinSpace(home, space);
  await addFiles(recording, home);
  const note = await addShares(recording, home, ben);
  await addSharedAlbum(home);
  await untilOk('all results are derived', async () => Object.keys(await readDerived(home)).length === 3);
  const { links, refused } = await addLinks(recording, home, host);
  for (const flags of [[], FAMILY]) await home.run('data', 'settle', ...flags);
  await spaceSettled(space, home, ben);
  const views = { home: await readOwner(home), ben: await readSpace(ben), listed: await readLinks(home) };
  // It expires after the pods have stopped, so both still have it.
  const { link: expired } = await home.run('link', 'create', recording.path('Papers/ticket.txt'), '--expires', '20s');
  await recording.save(out, { note, links, refused, expired: expired.url, ...views }, { hasHostBackup: false });
}

async function addFiles(recording, home) {
  const sidecar = { description: 'At the lake', favorited: true, photoTakenTime: { timestamp: '1200000000' } };
  const files = {
    'Papers/ticket.txt': 'seat 12\n',
    'Papers/frozen.txt': 'first\n',
    'Papers/letter.pdf': pdf('Dear Ana, the quince is ripe'),
    'Papers/Outbox/sent.txt': 'sent\n',
    'Papers/Trip/route.txt': 'by ferry\n',
    'Papers/Trip/packing.txt': 'tent\n',
    'Papers/Trip/.env': 'hidden\n',
    'Papers/Trip/ü/empty': '',
    // A link stores it in two chunks. A pod compresses it.
    'Papers/Trip/film.bin': Buffer.alloc(2 ** 20 + 5, randomBytes(1_009)),
    'Vault/Plan.md': 'Take the ferry ![[map.svg]]\n',
    'Vault/map.svg': '<svg/>',
    'Vault/Soup.md': SOUP,
    'Takeout/Google Photos/Lake/a.jpg': picture('jpg'),
    'Takeout/Google Photos/Lake/a.jpg.json': JSON.stringify(sidecar),
    'Takeout/Google Photos/Lake/b.png': picture('png', '96x64', 'yellow'),
  };
  for (const [path, contents] of Object.entries(files)) recording.write(path, contents);
  await home.run('folder', 'add', recording.path('Papers'));
  await home.run('folder', 'add', recording.path('Vault'), '--notes', '--yes');
  await home.run('import', 'takeout', recording.path('Takeout'), '--yes');
  rmSync(recording.path('Takeout'), { recursive: true });
  await home.run('folder', 'wait');
}

/** A directory of which Ben edits one copy, a stopped share and a note. Returns the note's path. */
async function addShares(recording, home, ben) {
  const share = (name) => home.run('space', 'share', space, recording.path('Papers', name), '--yes');
  const [, { id }] = [await share('Trip'), await share('Outbox')];
  const { path } = (await documents(home, 'notes')).find(({ fields }) => fields.body === SOUP);
  await home.ask('data.set', { space, path, fields: { title: 'Soup', body: SOUP } });
  const { startShare } = await load('app/share/shares.ts');
  const record = { title: 'Soup', space: (await home.ask('space.show', { space })).id, source: { kind: 'note', note: path, copy: path } };
  await startShare({ call: (method, request) => home.ask(method, request) }, record, { frontMatter: '', body: SOUP });
  await eventually(async () => (await readShares(home)).map(({ state }) => state), Array(3).fill('active'));
  await home.run('space', 'unshare', id, '--yes');
  await spaceSettled(space, home, ben);
  const file = { space, folder: 'Trip', path: 'packing.txt' };
  await ben.ask('files.put', { ...file, base: (await ben.ask('files.stat', file)).version, data: btoa('tent\nstove\n') });
  await spaceSettled(space, home, ben);
  return path;
}

async function addSharedAlbum(home) {
  const { id: folder } = await home.ask('files.create', { space, name: 'Shared albums' });
  const [path, bytes] = ['Ana/2008-01/c.png', picture('png', '96x64', 'green')];
  await home.ask('files.put', { space, folder, path, data: bytes.toString('base64') });
  const { version } = await home.ask('files.stat', { space, folder, path });
  const { document } = await home.ask('data.get', { space, app: 'org.rhizome.files', path: `folders/${folder}/versions/${version}` });
  const photos = { [document.fields.file]: { path, sha256: sha256(bytes) } };
  await home.ask('data.set', { space, path: 'photo-albums/garden', fields: { v: 1, folder, title: 'Garden', photos } });
  await untilOk('its thumbnail is derived', async () => (await entriesOf(home, { space, folder })).length);
}

async function addLinks(recording, home, host) {
  const create = async (...source) => (await home.run('link', 'create', ...source, ...TEN_YEARS)).link;
  const [ticket, password] = [recording.path('Papers/ticket.txt'), 'Grüße 12'];
  const plan = (await documents(home, 'notes')).find(({ fields }) => fields.body.includes('ferry'));
  const links = {};
  for (const [name, source] of Object.entries({
    file: [ticket, '--traffic', '1GiB'],
    directory: [recording.path('Papers/Trip')],
    note: ['--note', plan.path],
    album: ['--album', 'Lake'],
    sharedAlbum: ['--album', 'Garden', '--originals', ...FAMILY],
    snapshot: [recording.path('Papers/frozen.txt'), '--snapshot'],
    locked: [recording.path('Papers/letter.pdf'), '--password-file', recording.write('password', password)],
  })) {
    const { id, url } = await create(...source);
    const address = { url, ...(name === 'locked' && { password }) };
    links[name] = { id, ...address, served: await readLink(address) };
  }
  recording.write('Papers/frozen.txt', 'second\n');
  await home.run('folder', 'wait');
  const [revoked, disabled] = [await create(ticket), await create(ticket)];
  await home.run('link', 'revoke', revoked.id);
  await host.run('admin', 'link', 'disable', disabled.id, '--reason', 'Reported');
  return { links, refused: { 404: revoked.url, 451: disabled.url } };
}

/** The owner's links that have the longest lifetime. */
export async function readLinks(pod) {
  const links = (await pod.run('link', 'list')).links.filter((it) => it.expires_ms - it.created_ms > 60_000);
  const terms = ['has_password', 'originals', 'snapshot', 'created_ms', 'expires_ms', 'traffic_bytes_max'];
  return pick(links.toSorted((a, b) => a.id.localeCompare(b.id)), 'id', 'state', 'title', 'url', ...terms);
}

export async function readShares(pod) {
  return pick((await pod.run('space', 'shares')).shares, 'id', 'title', 'space', 'state');
}

export async function readOwner(pod) {
  const { hits } = await pod.ask('files.search', { words: 'quince' });
  return {
    ...(await readPlace(pod)),
    shares: await readShares(pod),
    found: hits.map(({ path }) => path),
    space: await readSpace(pod),
  };
}

export const readSpace = (pod) => readPlace(pod, space);

/** The files, derived results, notes and albums of the identity or of a space. */
async function readPlace(pod, space) {
  const files = {};
  for (const { name } of (await pod.ask('files.folders', { space })).folders) files[name] = await readFolder(pod, name, space);
  const all = await documents(pod, '--app', 'org.rhizome.pod', ...(space ? FAMILY : []));
  return { files, derived: await readDerived(pod, space), documents: all.filter(({ path }) => /^(notes|photo-)/.test(path)) };
}

/** By the hash of each file: its date and size, and the hashes of its thumbnail, preview and text. */
async function readDerived(pod, space) {
  const results = {};
  for (const { id: folder } of (await pod.ask('files.folders', { space })).folders) {
    for (const entry of await entriesOf(pod, { space, folder })) {
      [results[entry.sha256]] = pick([entry], 'state', 'taken', 'width', 'height');
      for (const part of ['thumbnail', 'preview', 'text'].filter((name) => entry[name])) {
        results[entry.sha256][part] = sha256(await entry.read(entry[part]));
      }
    }
  }
  return results;
}

// Photos on Ana's laptop and phone, and an album that she fills with Ben, who has only a phone.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFile, mkdir, readFile, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream';
import { test } from 'node:test';
import { eventually } from '../../../sdk/js/test/support/wait.js';
import { DESKTOP, Tab, skip } from './browser.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { pictures, run, setDates, skip as skipMedia, toHeic, video } from './media.js';
import { launchFor, linkByQrCode, newPhone } from './phone.js';
import { Pod, TIMEOUT_MS, folderWith, until } from './pod.js';
import { LONG, runSteps } from './steps.js';

const MARKUP = '<img src=x onerror=localStorage.ran=1>';
const SVG = '<svg xmlns="http://www.w3.org/2000/svg"><script>localStorage.ran = 1</script></svg>';

/** The newest month has more than a phone's screen. */
const BEACH = Array.from({ length: 24 }, (_, at) => `beach${at + 1}.jpg`);
const OLDER = [
  'film.mp4',
  'old.mp4',
  'live.heic',
  `${MARKUP}.jpg`,
  'cat.jpg',
  'IMG_20120304_101500.jpg',
];

const tiles = (tab) => tab.root.locator('.photo-cell .photo-tile');
const tile = (tab, name) => tiles(tab).and(tab.page.getByLabel(`${name},`));
const names = (tab) => tiles(tab).evaluateAll((all) => all.map((it) => it.ariaLabel.split(',')[0]));
const shows = (tab, expected) => eventually(() => names(tab), expected);
const showsOlder = (tab, expected) =>
  eventually(async () => (await names(tab)).filter((it) => !it.startsWith('beach')), expected);
const closed = (tab) => tab.page.locator('dialog').first().waitFor({ state: 'detached' });
const widthOf = (image) => image.evaluate((it) => it.naturalWidth);
const listing = async (dir) =>
  (await readdir(dir, { recursive: true })).filter((it) => !it.startsWith('.rhizome')).sort();

async function open(tab, name) {
  await tile(tab, name).click();
  return tab.dialog(name);
}

async function select(tab, ...chosen) {
  await tab.click('Select');
  for (const name of chosen) await tile(tab, name).click();
  await tab.sees(`${chosen.length} selected`);
}

async function openAlbum(tab, title) {
  await tab.go('Photos');
  await tab.click('Albums', new RegExp(`^${title}`));
}

async function makeCamera() {
  const dir = await folderWith('Camera', { 'IMG_20120304_101500.jpg': SVG, 'drawing.svg': SVG });
  await Promise.all([
    pictures(dir, 'beach', BEACH.length),
    pictures(dir, 'p', 5, '1800x400'),
    video(dir, 'film.mp4', {
      seconds: 20,
      taken: '2019-08-20T12:00:00Z',
      filter: 'noise=alls=30:allf=t',
    }),
    video(dir, 'old.mp4', { seconds: 1, taken: '2019-08-15T12:00:00Z', codec: 'mpeg4' }),
    video(dir, 'live.mov', { seconds: 2, taken: '2019-08-10T12:00:00Z' }),
  ]);
  await setDates(dir, {
    ...Object.fromEntries(BEACH.map((name, at) => [name, `2021:06:15 10:${59 - at}:00`])),
    'p1.jpg': '2019:08:10 12:00:00',
    'p2.jpg': '2015:03:09 09:00:00',
    'p3.jpg': '2015:03:08 09:00:00',
    'p4.jpg': '2010:01:05 09:00:00',
  });
  await run(dir, 'exiftool', '-q', '-overwrite_original', '-XMP:City=Zermatt', 'p1.jpg', 'p3.jpg', 'p5.jpg', 'beach1.jpg');
  await toHeic(dir, 'p1.jpg', 'live.heic');
  await rm(join(dir, 'p1.jpg'));
  const card = await folderWith('card');
  const moves = { 'p2.jpg': join(dir, `${MARKUP}.jpg`), 'p3.jpg': join(dir, 'cat.jpg') };
  Object.assign(moves, {
    'p4.jpg': join(card, 'new.jpg'),
    'p5.jpg': join(card, 'IMG_20220102_030405.jpg'),
  });
  for (const [from, to] of Object.entries(moves)) await rename(join(dir, from), to);
  await mkdir(join(dir, 'again'));
  await copyFile(join(dir, 'cat.jpg'), join(dir, 'again/cat.jpg'));
  return { dir, card };
}

/** Forwards to a port, and counts the bytes that come back. */
async function meter(t, port) {
  const counted = { bytes: 0 };
  const server = createServer((socket) => {
    const upstream = connect(port, '127.0.0.1').on(
      'data',
      ({ length }) => (counted.bytes += length),
    );
    pipeline(socket, upstream, socket, () => socket.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return Object.assign(counted, { port: server.address().port });
}

test(
  'photos are browsed, organized and shared',
  { skip: skip || skipHttps || skipMedia },
  async (t) => {
    const [host, pod, media] = await Promise.all([
      startHost(t, await buildApp()),
      Pod.withIdentity(t),
      makeCamera(),
    ]);
    await pod.addHost(host.invitation);
    await pod.run('folder', 'add', media.dir);
    const browser = await launchFor(t, host);
    // The window holds the whole timeline.
    const ana = await Tab.blank(browser, { ...DESKTOP, height: 1900 }, { timezoneId: 'UTC' });
    await ana.signIn(pod);
    const steps = [
      timeline,
      viewer,
      details,
      videos,
      selection,
      upload,
      files,
      shareAlbum,
      locations,
      corrections,
      oneTimeCopy,
      deleteShared,
      onPhone,
      ...(LONG ? [restore] : []),
    ];
    await runSteps(t, steps, { t, host, pod, browser, ana, ...media });
    assert.deepEqual(ana.errors, []);
  },
);

async function timeline({ ana }) {
  await ana.go('Photos');
  await shows(ana, [...BEACH, ...OLDER]);
  const headings = () => ana.root.locator('.photo-month h2').allInnerTexts();
  await eventually(headings, ['June 2021', 'August 2019', 'March 2015', 'March 2012']);
  for (const name of OLDER.slice(0, -1)) await ana.seesImage(tile(ana, name).locator('img'));
  await tile(ana, 'film.mp4').getByText('0:20').waitFor();
  await ana.audit('photos');
}

async function viewer({ ana }) {
  const live = await open(ana, 'live.heic');
  await eventually(() => widthOf(live.root.getByAltText('live.heic')), 1600);
  await live.audit('photo-viewer');
  await ana.page.keyboard.press('ArrowRight');
  const next = ana.dialog(`${MARKUP}.jpg`);
  const picture = next.root.getByRole('img');
  await eventually(() => widthOf(picture), 1600);
  await picture.dblclick();
  await eventually(() => widthOf(picture), 1800);
  assert.ok((await picture.boundingBox()).width > 2 * DESKTOP.width);
  await ana.page.keyboard.press('0');
  await eventually(async () => (await picture.boundingBox()).width, DESKTOP.width);
  await next.click('Next photo');
  await ana.dialog('cat.jpg').click('Next photo');
  await ana.dialog('IMG_20120304_101500.jpg').sees('No preview');
  await ana.page.goBack();
  await closed(ana);
}

async function details({ ana, pod }) {
  const cat = await open(ana, 'cat.jpg');
  await cat.click('Add to favourites');
  await cat.control('Remove from favourites').waitFor();
  const form = await cat.openDialog('Details');
  await form.fill({ Caption: MARKUP });
  await form.audit('photo-details');
  await form.click('Save');
  await cat.sees(MARKUP);
  await cat.click('Close');
  await select(ana, 'cat.jpg');
  const more = await ana.openDialog('More actions', 'cat.jpg');
  const date = await more.openDialog('Change date', 'Change the date of 1 item');
  await date.fill({ 'Date taken': '2020-02-29T08:30' });
  await date.click('Save');
  await showsOlder(ana, ['cat.jpg', ...OLDER.filter((it) => it !== 'cat.jpg')]);
  await ana.sees('February 2020');
  const [{ fields }, ...others] = (await pod.ask('data.query', { collection: 'photo-details' }))
    .documents;
  assert.deepEqual(
    [fields.caption, fields.favorite, fields.taken, others],
    [MARKUP, true, '2020-02-29T08:30:00', []],
  );
  await ana.click('Favourites');
  await shows(ana, ['cat.jpg']);
  await ana.click('All');
  await select(ana, 'IMG_20120304_101500.jpg');
  await ana.confirm('More actions', 'IMG_20120304_101500.jpg', 'Archive');
  await showsOlder(ana, ['cat.jpg', ...OLDER.slice(0, 4)]);
  await ana.click('Archive');
  await shows(ana, ['IMG_20120304_101500.jpg']);
  await ana.click('All');
}

/** Seeks to near the end of the film, and returns its address. */
async function seek(tab) {
  const player = tab.dialog('film.mp4').root.locator('video');
  await until('the video has loaded', () => player.evaluate((it) => it.readyState > 0));
  await player.evaluate((it) => (it.currentTime = 18));
  await eventually(
    () => player.evaluate((it) => [it.currentTime, it.seeking, it.readyState > 1]),
    [18, false, true],
  );
  return player.evaluate((it) => it.src);
}

async function videos({ ana, dir }) {
  const film = await open(ana, 'film.mp4');
  const [url, bytes] = [await seek(ana), await readFile(join(dir, 'film.mp4'))];
  const range = (text, at = url) => fetch(at, { headers: { range: `bytes=${text}` } });
  // It crosses from one block to the next.
  const part = await range('1000000-1099999');
  assert.deepEqual([part.status, part.headers.get('content-type')], [206, 'video/mp4']);
  assert.ok(Buffer.from(await part.arrayBuffer()).equals(bytes.subarray(1_000_000, 1_100_000)));
  assert.equal((await range(`${bytes.length}-`)).status, 416);
  assert.equal((await range('0-', `${url}0`)).status, 404);
  await film.click('Next photo');
  await ana.dialog('old.mp4').sees('cannot play this video’s format');
  await ana.page.evaluate(() =>
    addEventListener('ended', () => (globalThis.hasPlayed = true), true),
  );
  await ana.dialog('old.mp4').click('Next photo');
  await ana.dialog('live.heic').click('Live');
  await ana.page.waitForFunction(() => globalThis.hasPlayed);
  await ana.dialog('live.heic').control('Live').waitFor();
  await ana.dialog('live.heic').click('Close');
}

async function selection({ ana, dir }) {
  const before = await listing(dir);
  await select(ana, 'cat.jpg', 'live.heic');
  await ana.audit('photos-selected');
  const unpacked = await folderWith('unpacked');
  await run(unpacked, 'unzip', '-q', await ana.download('Download'));
  assert.deepEqual(await listing(unpacked), ['cat.jpg', 'live.heic', 'live.mov']);
  for (const name of await listing(unpacked)) {
    assert.ok((await readFile(join(unpacked, name))).equals(await readFile(join(dir, name))), name);
  }
  const form = await ana.openDialog('Add to album');
  await form.fill({ Title: `Trip ${MARKUP}` });
  await form.click('Add');
  await select(ana, 'cat.jpg', 'live.heic');
  await ana.confirm('Delete', 'Delete 2 items and 1 identical copy?', 'Delete');
  await ana.page.getByRole('button', { name: 'Undo' }).evaluate((it) => (globalThis.undo = it));
  await showsOlder(ana, ['film.mp4', 'old.mp4', `${MARKUP}.jpg`]);
  // A slow machine may get here after the toast has gone.
  await ana.page.evaluate(() => globalThis.undo.click());
  await showsOlder(ana, ['cat.jpg', ...OLDER.slice(0, 4)]);
  await eventually(() => listing(dir), before);
}

async function upload({ ana, pod, dir, card }) {
  const picked = [join(dir, 'cat.jpg'), join(dir, 'film.mp4'), join(card, 'new.jpg')];
  for (const report of [
    'Uploaded 1 of 3 files. Skipped 2 files',
    'Uploaded 0 of 3 files. Skipped 3 files',
  ]) {
    await ana.choose('Upload', picked);
    await ana.dialog('Upload').sees(report);
    await ana.dialog('Upload').click('Done');
  }
  const { entries } = await pod.ask('files.list', { folder: 'Photos', recursive: true });
  assert.deepEqual(
    entries.map(({ path }) => path.split('/').at(-1)),
    ['new.jpg'],
  );
  await ana.sees('January 2010');
}

async function files({ ana }) {
  const read = [];
  const record = (request) =>
    request.url().endsWith('files.read') && read.push(request.postDataJSON().version);
  await ana.go('Files');
  await ana.page.reload();
  ana.page.on('request', record);
  await ana.click(/^Camera/);
  for (const name of ['live.heic', 'film.mp4', 'cat.jpg'])
    await ana.seesImage(ana.control(name).locator('img'));
  await ana.click('live.heic');
  await ana.dialog('live.heic').seesImage(ana.dialog('live.heic').root.getByAltText('live.heic'));
  await ana.dialog('live.heic').click('Close');
  ana.page.off('request', record);
  // Only the drawing and the file that is no picture have no thumbnail in a pack.
  assert.ok(read.filter((version) => !version.includes('.')).length <= 2, `${read}`);
}

async function shareAlbum(world) {
  const { t, ana, pod, browser, host, dir, card } = world;
  const before = await listing(dir);
  await addLockedPhoto(pod, card);
  await openAlbum(ana, 'Trip');
  await shows(ana, ['passport.jpg', 'live.heic', 'cat.jpg']);
  const form = await ana.openDialog('Share', `Share Trip ${MARKUP}`);
  await form.sees('Your originals stay where they are');
  await form.sees('passport.jpg (locked)');
  await form.audit('share-album');
  await form.click('Share');
  const ben = await newPhone(t, browser, { 'pods.test': host.port });
  await ben.page.goto(await form.field('Invite link').inputValue());
  await form.click('Done');
  await ben.fill({ 'Your name': 'Ben' });
  await ben.click('Join');
  await ben.sees('Shared items are synced');
  await ben.go('Photos');
  await ben.click('Albums');
  await ben.sees('Shared · Trip');
  await ben.audit('albums');
  await ben.click(/^Trip/);
  // So that every tile exists.
  await ben.page.setViewportSize({ width: 375, height: 1500 });
  await shows(ben, ['live.heic', 'cat.jpg']);
  await ben.choose('Upload', join(card, 'IMG_20220102_030405.jpg'));

  await ana.go('Photos');
  await select(ana, 'beach1.jpg', 'beach2.jpg');
  const add = await ana.openDialog('Add to album');
  await add.field('Album').selectOption({ index: 1 });
  await add.sees('visible to you and Ben');
  await add.sees('beach2.jpg (');
  await add.click('Add');
  await openAlbum(ana, 'Trip');
  const all = ['live.heic', 'cat.jpg', 'beach2.jpg', 'beach1.jpg', 'IMG_20220102_030405.jpg'];
  for (const tab of [ana, ben]) await shows(tab, all);
  await ben.seesImage(tile(ben, 'live.heic').locator('img'));
  await select(ana, 'beach2.jpg');
  await ana.confirm(
    'Remove from album',
    'Delete the shared copy of beach2.jpg?',
    'Delete for everyone',
  );
  await shows(ben, all.toSpliced(2, 1));
  await ben.audit('album');
  const deletion = await ana.openDialog('Delete album', /^Delete the shared album/);
  await deletion.sees('the only copy of 1 file');
  await deletion.click('Cancel');
  assert.deepEqual(await listing(dir), before);
  const [{ id: space }] = (await pod.ask('space.list')).spaces;
  Object.assign(world, { ben, shared: { space, folder: 'Shared albums' } });
}

/** As a Takeout import stores it. */
async function addLockedPhoto(pod, card) {
  const data = Buffer.concat([await readFile(join(card, 'new.jpg')), Buffer.from('passport')]);
  await pod.ask('files.put', { folder: 'Photos', path: 'Locked/passport.jpg', data: data.toString('base64') });
  const { id: folder } = (await pod.ask('files.folders')).folders.find(({ name }) => name === 'Photos');
  const versions = await pod.ask('data.query', { app: 'org.rhizome.files', collection: `folders/${folder}/versions` });
  const { file, path, sha256 } = versions.documents.find((it) => it.fields.path.startsWith('Locked/')).fields;
  const [album] = (await pod.ask('data.query', { collection: 'photo-albums' })).documents;
  await pod.ask('data.set', { path: album.path, fields: { photos: { [file]: { path, sha256, folder } } }, merge: true });
}

async function sharedFiles(pod, shared) {
  const { entries } = await pod.ask('files.list', { ...shared, recursive: true });
  return new Map(entries.map((entry) => [entry.path.split('/').at(-1), entry]));
}

async function locations({ ana, pod, shared, dir, card }) {
  const copies = await sharedFiles(pod, shared);
  assert.ok(!copies.has('passport.jpg'));
  const uploaded = join(card, 'IMG_20220102_030405.jpg');
  for (const path of [...['cat.jpg', 'live.heic', 'beach1.jpg'].map((it) => join(dir, it)), uploaded]) {
    const name = basename(path);
    const { data } = await pod.ask('files.read', { ...shared, version: copies.get(name).version });
    const both = [await readFile(path), Buffer.from(data, 'base64')];
    assert.deepEqual(both.map((it) => it.includes('Zermatt')), [true, false], name);
  }
  const { documents } = await pod.ask('data.query', { space: shared.space, collection: 'photo-details' });
  const names = new Set(documents.flatMap(({ fields }) => Object.keys(fields)));
  assert.deepEqual([...names].sort(), ['caption', 'folder', 'path', 'sha256', 'taken', 'v']);
  await pod.ask('files.delete', { folder: 'Photos', path: 'Locked/passport.jpg' });
  await ana.go('Photos');
}

async function corrections({ ana, ben }) {
  const beach = await open(ana, 'beach1.jpg');
  const form = await beach.openDialog('Details');
  await form.sees('sees this caption and date');
  await form.fill({ Caption: 'Low tide', 'Date taken': '2021-05-01T08:30' });
  await form.click('Save');
  await beach.click('Close');
  await ben.sees('May 2021');
  const seen = await open(ben, 'beach1.jpg');
  await seen.sees('Low tide');
  await seen.click('Close');

  await select(ben, 'live.heic');
  const add = await ben.openDialog('Add to album');
  await add.fill({ Title: 'Mine' });
  await add.click('Add');
  await ben.click('All albums', /^Mine/);
  await shows(ben, ['live.heic']);
  await ben.sees('August 2019');
}

async function oneTimeCopy({ pod, ben, shared: { space } }) {
  await pod.ask('files.create', { space, name: 'Photos' });
  await ben.go('Files');
  await ben.control(/^Photos.*Shared/s).waitFor();
  await ben.root.getByRole('main').getByRole('link', { name: /^Photos(?!.*Shared)/s }).click();
  const form = await ben.openDialog('Share', 'Share Photos');
  await form.sees('Later changes stay private');
  await form.sees('live.heic');
  await form.click('Share');
  const namesIn = (folder) => sharedFiles(pod, { space, folder }).then((it) => [...it.keys()], () => []);
  await eventually(() => namesIn('Photos (2)'), ['live.heic', 'live.mov']);
  assert.deepEqual(await namesIn('Photos'), []);
}

async function deleteShared({ ana, pod, ben, shared }) {
  // Each photo has a month of its own now, and only the tiles near the screen exist.
  await ben.page.setViewportSize({ width: 375, height: 2500 });
  await openAlbum(ben, 'Trip');
  const all = ['live.heic', 'cat.jpg', 'beach1.jpg', 'IMG_20220102_030405.jpg'];
  await shows(ben, all);
  const { id: folder } = await pod.ask('files.create', { space: shared.space, name: shared.folder });
  const stored = (collection) =>
    pod.ask('data.query', { space: shared.space, app: 'org.rhizome.files', collection: `folders/${folder}/${collection}` });
  const { sha256, version } = (await sharedFiles(pod, shared)).get('cat.jpg');
  await until('the copy has a preview', async () => JSON.stringify(await stored('derived')).includes(sha256));
  // An earlier step's Undo may still be on the screen.
  await ana.page.reload();
  await select(ana, 'cat.jpg');
  const question = await ana.openDialog('Delete', /^Delete cat.jpg/);
  await question.sees('also deletes 1 shared copy for everyone in Trip');
  await question.click('Delete');
  await ana.page.getByRole('button', { name: 'Undo' }).evaluate((it) => (globalThis.undo = it));
  await shows(ben, all.toSpliced(1, 1));
  assert.deepEqual((await pod.ask('files.trash', shared)).entries, []);
  await assert.rejects(pod.ask('files.read', { ...shared, version }));
  assert.ok(!JSON.stringify([await stored('versions'), await stored('derived')]).includes(sha256));
  await ana.page.evaluate(() => globalThis.undo.click());
  await shows(ben, all);
  await ben.seesImage(tile(ben, 'live.heic').locator('img'));
  assert.deepEqual([await ben.page.evaluate(() => localStorage.ran), ben.errors], [undefined, []]);
  await ben.page.context().close();
}

async function swipe(phone, fromX, toX) {
  const session = await phone.page.context().newCDPSession(phone.page);
  const touch = (type, ...xs) =>
    session.send('Input.dispatchTouchEvent', { type, touchPoints: xs.map((x) => ({ x, y: 250 })) });
  await touch('touchStart', ...fromX);
  await touch('touchMove', ...toX);
  await touch('touchEnd');
}

async function onPhone({ t, ana, pod, browser, host, dir, card }) {
  const traffic = await meter(t, host.port);
  const phone = await newPhone(t, browser, { 'pods.test': traffic.port });
  await linkByQrCode(ana, phone);
  await phone.go('Settings');
  await phone.sees('Ready for offline use');
  await pod.ask('data.settle', { level: 'copied', timeout_ms: TIMEOUT_MS });
  assert.equal(await ana.page.evaluate(() => localStorage.ran), undefined);
  await ana.page.goto('about:blank');
  await pod.stop();

  const before = traffic.bytes;
  await phone.go('Photos');
  await phone.sees('needs a native app');
  await tile(phone, 'beach15.jpg').waitFor();
  for (const name of await names(phone)) await phone.seesImage(tile(phone, name).locator('img'));
  t.diagnostic(`the first grid took ${traffic.bytes - before} bytes`);
  assert.ok(traffic.bytes - before < 1e6, `the first grid took ${traffic.bytes - before} bytes`);
  assert.equal(await tile(phone, 'new.jpg').count(), 0, 'rows far from the screen do not exist');
  await phone.audit('phone-photos');

  await phone.field('Go to month').selectOption('August 2019');
  await phone.seesImage(tile(phone, 'live.heic').locator('img'));
  const picture = (await open(phone, 'live.heic')).root.getByAltText('live.heic');
  await eventually(() => widthOf(picture), 1600);
  await phone.dialog('live.heic').audit('phone-viewer');
  await swipe(phone, [150, 200], [50, 300]);
  await until('the picture is zoomed', async () => (await picture.boundingBox()).width > 1000);
  await swipe(phone, [20, 350], [170, 200]);
  await eventually(async () => (await picture.boundingBox()).width, 375);
  await swipe(phone, [60], [300]);
  await phone.dialog('old.mp4').click('Previous photo');
  assert.match(await seek(phone), /^https:\/\/pods\.test\/app\/videos\//);
  await phone.dialog('film.mp4').click('Close');

  // The phone reads the stored copy from the host.
  await phone.choose('Upload', join(dir, 'cat.jpg'));
  await phone.dialog('Upload').sees('Uploaded 0 of 1 file. Skipped 1 file');
  await phone.dialog('Upload').click('Done');

  // No pod runs that could make its thumbnail.
  await phone.choose('Upload', join(card, 'IMG_20220102_030405.jpg'));
  await phone.field('Go to month').selectOption('January 2022');
  await phone.seesImage(tile(phone, 'IMG_20220102_030405.jpg').locator('img'));
  assert.deepEqual(phone.errors, []);
  await phone.page.context().close();
}

async function restore({ t, ana, pod }) {
  await pod.start();
  const disk = await folderWith('disk');
  const [backup, words] = [join(disk, 'backup.car'), join(disk, 'words')];
  await writeFile(words, (await pod.run('recovery', 'kit')).words);
  await pod.run('backup', 'create', backup);
  await pod.stop();
  const restored = await Pod.empty(t);
  // With `--offline` alone, a restored space would still reach its host.
  await writeFile(join(restored.dir, 'isolated'), '');
  await restored.run('backup', 'restore', backup, '--offline', '--words-file', words, '--yes');
  await ana.signIn(restored);
  await openAlbum(ana, 'Trip');
  await ana.sees('Shared · Trip');
  await shows(ana, ['live.heic', 'cat.jpg', 'beach1.jpg', 'IMG_20220102_030405.jpg']);
  await ana.seesImage(tile(ana, 'live.heic').locator('img'));
  await ana.click('All albums', 'Favourites');
  await (await open(ana, 'cat.jpg')).sees(MARKUP);
}

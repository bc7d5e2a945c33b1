// Real pods derive thumbnails, dates and text from files that real programs made.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { settled, spaceSettled } from '../../../sdk/js/test/support/barrier.js';
import { eventually, passes, until, untilOk } from '../../../sdk/js/test/support/wait.js';
import { PROGRAM, Pod, folderWith } from '../../console/test/pod.js';
import { addTenant, linkDevice, startHost } from '../../hosting/admin/test/support.js';
import { entriesOf, heic, looks, packsOf, pathOf, pdf, picture, sha256, skip, tagged, video } from './media.js';

const skipLong = skip || (!process.env.RHIZOME_LONG && 'needs RHIZOME_LONG=1');

const TAGS = [
  '-DateTimeOriginal=2019:03:04 10:15:00',
  '-OffsetTimeOriginal=+01:00',
  '-GPSLatitude=59.9',
  '-GPSLatitudeRef=N',
  '-Artist=Secret Person',
];

/** Syncs a new directory with these files as the folder `Photos`. */
async function addFolder(pod, files) {
  const dir = await folderWith('Photos', files);
  for (const name of Object.keys(files)) utimesSync(join(dir, name), 1e9, 1e9);
  await pod.run('folder', 'add', dir);
  await pod.run('folder', 'wait');
  return { dir, place: { folder: (await pod.ask('files.folders')).folders[0].id } };
}

const put = (pod, place, path, bytes) => pod.ask('files.put', { ...place, path, data: bytes.toString('base64') });

const derivedStatus = async (pod) => (await pod.ask('folder.status')).folders[0].derived;

const text = (pod, ...words) => `${spawnSync(PROGRAM, [...words, '--no-start', '--dir', pod.dir]).stdout}`;

/** Waits for an entry of these contents, in this state. */
const entryOf = (pod, place, bytes, state = 'ok') =>
  untilOk(`a file is ${state}`, async () =>
    (await entriesOf(pod, place)).find((entry) => entry.sha256 === sha256(bytes) && entry.state === state),
  );

/** The pod's files that contain the block of a part. */
function blockFilesOf(pod, part) {
  const digest = Buffer.from(part.__blob__.link.$bytes, 'base64').subarray(-32);
  return readdirSync(pod.dir, { recursive: true })
    .map((path) => join(pod.dir, path))
    .filter((path) => path.endsWith('.pack') && readFileSync(path).includes(digest));
}

/** A PNG whose header claims 30,000 × 30,000 pixels. */
const HUGE_PNG = Buffer.from(
  '89504e470d0a1a0a0000000d4948445200007530000075300800000000434ca766000000004944415435af061e',
  'hex',
);

test('every format gets its upright pictures, date or text, and a bad file a placeholder', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  const photo = tagged(picture('jpg', '1700x400'), 'jpg', ...TAGS, '-Orientation=8');
  const files = {
    'photo.JPG': photo,
    'copy.jpg': photo,
    'phone.heic': heic(tagged(picture('jpg'), 'jpg', ...TAGS)),
    'IMG_20200506_070809.png': picture('png'),
    'plain.gif': picture('gif'),
    'clip.mov': tagged(video('mov'), 'mov', '-Rotation=90', '-Keys:CreationDate=2021:06:07 08:09:10-04:00'),
    'clip.mkv': video('mkv', '-metadata', 'creation_time=2022-01-02T03:04:05Z'),
    'letter.pdf': pdf('Dear Ana', 'Second page'),
    'cut.jpg': photo.subarray(0, 100),
    'huge.png': HUGE_PNG,
    'cut.docx': Buffer.from('PK\x03\x04 and no more'),
    'playlist.mp4': Buffer.from('ffconcat version 1.0\nfile clip.mov\n'),
    'notes.txt': Buffer.from('plain text is searched in place'),
  };
  const { dir, place } = await addFolder(pod, files);
  const describe = async (name, state) => {
    const entry = await entryOf(pod, place, files[name], state);
    const { taken, dated, width, height, duration_ms: ms, thumbnail, preview } = entry;
    const pictures = await Promise.all([thumbnail, preview].filter(Boolean).map(entry.read));
    for (const bytes of pictures) assert.doesNotMatch(bytes.toString('latin1'), /Exif|Secret|Lavc/);
    return [taken, dated, width && `${width}x${height}`, ms, ...pictures.map(looks)].filter(Boolean).join(', ');
  };
  const [mtime, plain] = ['2001-09-09T01:46:40Z, mtime', '64x64 blue blue, 96x64 blue blue'];
  for (const [name, expected, state] of [
    ['photo.JPG', '2019-03-04T10:15:00+01:00, metadata, 400x1700, 320x320 blue red, 376x1600 blue red'],
    ['phone.heic', `2019-03-04T10:15:00+01:00, metadata, 96x64, ${plain}`],
    ['IMG_20200506_070809.png', `2020-05-06T07:08:09, name, 96x64, ${plain}`],
    ['plain.gif', `${mtime}, 96x64, ${plain}`],
    ['clip.mov', '2021-06-07T08:09:10-04:00, metadata, 64x96, 1500, 64x64 red blue, 64x96 red blue'],
    ['clip.mkv', `2022-01-02T03:04:05Z, metadata, 96x64, 1500, ${plain}`],
    ['cut.jpg', mtime, 'damaged'],
    ['huge.png', mtime, 'too-large'],
    ['cut.docx', '', 'damaged'],
  ]) {
    assert.equal(await describe(name, state), expected, name);
  }
  const letter = await entryOf(pod, place, files['letter.pdf']);
  assert.match(`${await letter.read(letter.text)}`, /^Dear Ana\s*\fSecond page$/);

  await eventually(() => derivedStatus(pod), { waiting: 0, paused: null, damaged: 2, too_large: 1, missing_programs: [] });
  assert.match(text(pod, 'folder', 'status'), /thumbnails and text: 2 files unreadable/);
  const summaries = await packsOf(pod, place, 'packs');
  assert.equal(summaries.reduce((sum, { count }) => sum + count, 0), 10, 'one entry for each known content');
  assert.deepEqual(readdirSync(dir).sort(), ['.rhizome', ...Object.keys(files)].sort());
  assert.equal((await pod.ask('files.list', place)).entries.length, Object.keys(files).length);
  assert.deepEqual(readdirSync(join(pod.dir, 'decoding')), []);

  // A restart derives only what is new.
  await pod.stop();
  await pod.start();
  const later = picture('webp');
  writeFileSync(join(dir, 'later.webp'), later);
  await entryOf(pod, place, later);
  assert.equal((await entriesOf(pod, place)).length, 11);
});

test('a missing program is named, and its files are derived by another pod or after an install', { skip }, async (t) => {
  const programs = await folderWith('bin');
  const laptop = await Pod.configured(t, { command: ['env', `PATH=${programs}`, PROGRAM] });
  await laptop.run('init', '--name', 'Ana');
  const files = { 'letter.pdf': pdf('Dear Ana'), 'clip.mp4': video('mp4') };
  const { dir, place } = await addFolder(laptop, files);
  assert.equal((await entryOf(laptop, place, files['clip.mp4'], 'missing-program')).program, 'ffmpeg');
  const missing = async () => (await derivedStatus(laptop))?.missing_programs;
  await eventually(missing, [
    { program: 'ffmpeg', package: 'ffmpeg', files: 1 },
    { program: 'pdftotext', package: 'poppler-utils', files: 1 },
  ]);
  assert.match(text(laptop, 'status'), /1 file has no thumbnail or text: pdftotext[^]*poppler-utils/);
  assert.notEqual((await laptop.ask('status')).state.is, 'needs-attention');

  symlinkSync(pathOf('pdftotext'), join(programs, 'pdftotext'));
  // Any change makes the pod look for programs before its next periodic check.
  writeFileSync(join(dir, 'wake.txt'), 'now');
  await entryOf(laptop, place, files['letter.pdf']);

  const desktop = await Pod.configured(t, { command: ['env', 'RHIZOME_TIMING=derive_ms=1', PROGRAM] });
  await linkDevice(t, laptop, 'desktop', desktop);
  const clip = await entryOf(laptop, place, files['clip.mp4']);
  await passes('the poster arrives', async () => assert.equal(looks(await clip.read(clip.preview)), '96x64 blue blue'));
  await eventually(missing, []);
});

test('results reach a space through its host, and expire with their files', { skip }, async (t) => {
  const host = await startHost(t);
  const ana = await addTenant(t, host, 'Ana');
  const ben = await Pod.configured(t, { derive: false });
  await ben.run('init', '--name', 'Ben');
  await ana.run('space', 'create', 'Trip');
  await ben.joinSpace(ana, 'Trip');
  const place = { space: 'Trip', folder: (await ana.ask('files.create', { space: 'Trip', name: 'Photos' })).id };
  const [kept, secret, letter] = [picture('png'), picture('png', '96x64', 'yellow'), pdf('Diagnosis')];
  for (const [name, bytes] of [['kept.png', kept], ['secret.png', secret], ['letter.pdf', letter]]) {
    await ana.ask('files.put', { ...place, path: name, data: bytes.toString('base64'), mtime_ms: 1e12 });
  }
  await Promise.all([kept, letter].map((bytes) => entryOf(ben, place, bytes)));
  const entry = await entryOf(ben, place, secret);
  const thumbnail = await untilOk('Ben reads a thumbnail', () => entry.read(entry.thumbnail));
  assert.equal(looks(thumbnail), '64x64 blue blue');
  assert.equal(existsSync(join(host.dir, 'decoding')) || existsSync(join(ben.dir, 'decoding')), false);

  const expire = () => ana.run('folder', 'expire', 'Photos', '--space', 'Trip', '--yes');
  for (const path of ['secret.png', 'letter.pdf']) await ana.ask('files.delete', { ...place, path });
  assert.equal((await entriesOf(ana, place)).length, 3, 'the trash keeps its thumbnails');
  const links = async () => (await packsOf(ana, place)).flatMap(({ parts }) => parts.map((it) => JSON.stringify(it)));
  const before = await links();
  await expire();
  const left = await entriesOf(ana, place);
  assert.deepEqual(left.map((it) => it.sha256), [sha256(kept)]);
  for (const slice of [left[0].thumbnail, left[0].preview]) {
    assert.deepEqual(await left[0].read([slice[0]]), await left[0].read(slice), 'the part has nothing else');
  }
  assert.equal(looks(await left[0].read(left[0].preview)), '96x64 blue blue');
  assert.ok(before.length > (await links()).length);
  await eventually(async () => (await entriesOf(ben, place)).length, 1);

  // Ben's pod derives nothing, like a phone.
  await ana.stop();
  ana.command = ['env', 'RHIZOME_TIMING=derive_ms=1', PROGRAM];
  await ana.start();
  const upload = picture('jpg');
  await put(ben, place, 'upload.jpg', upload);
  await entryOf(ben, place, upload);

  await ana.run('folder', 'delete', 'Photos', '--space', 'Trip', '--permanently', '--yes');
  assert.deepEqual([await packsOf(ana, place), await packsOf(ana, place, 'packs')], [[], []]);
});

test('the blocks of expired results are freed, and small packs are merged', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  const { dir, place } = await addFolder(pod, { 'a.txt': 'a' });
  // Bytes after the end of a picture change its hash.
  const png = picture('png');
  for (let number = 0; number < 4; number++) {
    const bytes = Buffer.concat([png, Buffer.from([number])]);
    await put(pod, place, `20190304-${number}.png`, bytes);
    await entryOf(pod, place, bytes);
  }
  const letter = pdf(randomBytes(16).toString('hex'));
  writeFileSync(join(dir, 'letter.pdf'), letter);
  await entryOf(pod, place, letter);
  const [part] = (await packsOf(pod, place)).find(({ kind }) => kind === 'text').parts;
  const isStored = () => blockFilesOf(pod, part).length > 0;
  assert.equal(isStored(), true);
  rmSync(join(dir, 'letter.pdf'));
  await pod.run('folder', 'wait');
  await pod.run('folder', 'expire', 'Photos', '--yes');
  await passes('the text is deleted', () => assert.equal(isStored(), false));
  assert.deepEqual((await packsOf(pod, place, 'packs')).map(({ month, count }) => [month, count]), [['2019-03', 4]]);
  for (const entry of await entriesOf(pod, place)) assert.equal(looks(await entry.read(entry.preview)), '96x64 blue blue');
});

test('results that are lost with their device raise no alarm, and are derived again', { skip: skipLong }, async (t) => {
  const [host, desktop] = [await startHost(t), await Pod.configured(t, { derive: false })];
  await desktop.run('init', '--name', 'Ana', '--kind', 'desktop');
  await desktop.addHost((await host.run('admin', 'invite', 'create', '--for', 'Ana', '--quota', '1GiB')).url);
  const laptop = await linkDevice(t, desktop, 'laptop', await Pod.configured(t, { derive: false }));
  const book = pdf('Chapter one');
  const { place } = await addFolder(desktop, { 'book.pdf': book });
  await settled(desktop, laptop);
  const { version } = await desktop.ask('files.stat', { ...place, path: 'book.pdf' });
  await untilOk('the laptop has the book', () => laptop.ask('files.read', { ...place, version }));

  // The laptop derives alone, and later sends the documents of its pack, but not the text.
  await Promise.all([host, desktop, laptop].map((pod) => pod.stop()));
  laptop.command = ['env', 'RHIZOME_DERIVE=true', 'RHIZOME_TIMING=derive_ms=1', PROGRAM];
  await laptop.start();
  await entryOf(laptop, place, book);
  const [lost] = await packsOf(laptop, place);
  await laptop.stop();
  for (const path of blockFilesOf(laptop, lost.parts[0])) rmSync(path);
  laptop.command = [PROGRAM];
  await Promise.all([host, desktop, laptop].map((pod) => pod.start()));
  await entryOf(desktop, place, book);
  await laptop.stop('SIGKILL');
  await desktop.run('device', 'lost', 'second', '--confirm=second');
  await eventually(async () => (await desktop.ask('status')).state.is, 'up-to-date');
  // Status and restore omit a count of zero.
  assert.equal((await desktop.ask('status')).storage.attachments_missing, undefined);
  await desktop.run('sync');
  const disk = await folderWith('disk', { words: (await desktop.run('recovery', 'kit')).words });
  const [backup, restored] = [join(disk, 'backup.car'), await Pod.empty(t)];
  assert.equal((await desktop.run('backup', 'create', backup)).left_out, 0);
  assert.equal((await desktop.run('backup', 'verify', backup)).attachments_missing, 0);
  const restore = ['backup', 'restore', backup, '--offline', '--words-file', join(disk, 'words'), '--yes'];
  assert.equal((await restored.run(...restore)).attachments_missing, undefined);
  await restored.stop();
  assert.deepEqual(await packsOf(desktop, place), [lost]);
  await desktop.stop();
  desktop.command = ['env', 'RHIZOME_DERIVE=true', PROGRAM];
  await desktop.start();
  await until('the pack is replaced', async () => {
    await desktop.run('folder', 'expire', 'Photos', '--yes');
    return (await packsOf(desktop, place)).every(({ id }) => id !== lost.id);
  });
  const entry = await entryOf(desktop, place, book);
  assert.match(`${await entry.read(entry.text)}`, /^Chapter one/);
});

test('a program runs with limits and without secrets, and ends with its pod', async (t) => {
  const script = `#!/bin/sh
    PATH=/usr/bin:/bin
    if grep -q hang input; then echo $$ > "$0.pid"; exec sleep 600; fi
    if grep -q flood input; then kill -XFSZ $$; fi
    echo "$(ulimit -d) $(ulimit -t) $(nice) $TOKEN."`;
  const programs = await folderWith('bin');
  writeFileSync(join(programs, 'pdftotext'), script, { mode: 0o755 });
  const pod = await Pod.configured(t, { command: ['env', `PATH=${programs}`, 'TOKEN=secret', PROGRAM] });
  await pod.run('init', '--name', 'Ana');
  const { dir, place } = await addFolder(pod, { 'a.pdf': pdf('limits'), 'b.pdf': pdf('flood') });
  const entry = await entryOf(pod, place, pdf('limits'));
  assert.equal(`${await entry.read(entry.text)}`, `2097152 120 ${Math.min(19, getPriority() + 10)} .`);
  await entryOf(pod, place, pdf('flood'), 'too-large');

  writeFileSync(join(dir, 'c.pdf'), pdf('hang'));
  const pid = await untilOk('the program hangs', () => Number(readFileSync(join(programs, 'pdftotext.pid'))));
  writeFileSync(join(dir, 'later.txt'), 'sync goes on');
  await pod.run('folder', 'wait');
  await pod.ask('files.stat', { ...place, path: 'later.txt' });
  await pod.stop();
  const state = () => `${spawnSync('cat', [`/proc/${pid}/stat`]).stdout}`.split(' ')[2] ?? 'Z';
  await until('the program has ended', () => state() === 'Z');
  assert.deepEqual(readdirSync(join(pod.dir, 'decoding')), []);
});

test('a long video is read at its ends, and many pages of text are cut', { skip: skipLong }, async (t) => {
  // A box of padding before the index makes the video long.
  const [clip, padding] = [video('mp4'), Buffer.alloc(80e6)];
  padding.writeUInt32BE(padding.length);
  padding.write('free', 4);
  const index = clip.lastIndexOf('moov') - 4;
  const long = Buffer.concat([clip.subarray(0, index), padding, clip.subarray(index)]);
  const book = pdf(...Array(3_000).fill('one line of many characters on every page) Tj 0 -12 Td ('.repeat(9)));
  const pod = await Pod.withIdentity(t);
  const { place } = await addFolder(pod, { 'long.mp4': long, 'book.pdf': book });
  assert.equal((await entryOf(pod, place, long)).duration_ms, 1500);
  const { text: slice, truncated } = await entryOf(pod, place, book);
  assert.deepEqual([truncated, Math.ceil(slice[2] / 1000)], [true, 1000]);
});

test('deriving leaves the end of a quota to the files', { skip }, async (t) => {
  const [host, pod] = [await startHost(t), await Pod.withIdentity(t)];
  await pod.addHost((await host.run('admin', 'invite', 'create', '--for', 'Ana', '--quota', '8MiB')).url);
  const photo = picture('png');
  const { dir, place } = await addFolder(pod, { 'large.bin': randomBytes(7_600_000) });
  writeFileSync(join(dir, 'photo.png'), photo);
  await until('deriving pauses', async () => (await derivedStatus(pod))?.paused === 'the cloud peer is nearly full');
  await settled(pod);
  assert.deepEqual(await packsOf(pod, place), []);
  await eventually(async () => (await pod.ask('status')).state.is, 'up-to-date');
});

test('the spaces that a user owns count towards the quota', { skip: skipLong }, async (t) => {
  const [host, pod] = [await startHost(t), await Pod.withIdentity(t)];
  await pod.addHost((await host.run('admin', 'invite', 'create', '--for', 'Ana', '--quota', '8MiB')).url);
  await pod.run('space', 'create', 'Trip');
  await pod.run('folder', 'add', await folderWith('Films', { 'a.bin': randomBytes(3_800_000) }), '--space', 'Trip');
  const { dir } = await addFolder(pod, { 'b.bin': randomBytes(3_800_000) });
  // The space learns its quota from the host.
  await spaceSettled('Trip', pod);
  writeFileSync(join(dir, 'photo.png'), picture('png'));
  const pauses = async () => (await pod.ask('folder.status')).folders.map((it) => it.derived?.paused);
  await until('deriving pauses', async () => (await pauses()).includes('the cloud peer is nearly full'));
});

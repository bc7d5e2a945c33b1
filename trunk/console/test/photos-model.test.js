// The logic of Photos without a browser: dates, pairs, layout, packs, and albums on a real pod.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';
import { Pod } from './pod.js';

const photos = await load(
  ...['dates', 'photo', 'layout', 'albums', 'copies', 'library', 'details', 'underived'].map(
    (it) => `app/photos/${it}.ts`,
  ),
  'app/files/derived.ts',
  'app/model/error.js',
);

test('a date comes from a whole date in the name, or else from the modification time', () => {
  const guess = (path, mtime_ms = 0) => photos.guessDate({ path, mtime_ms });
  for (const name of [
    'PXL_20190304_101500123.jpg',
    '2019-03-04 at 10.15.00.png',
    '20190304101500.jpg',
  ]) {
    assert.equal(guess(name), '2019-03-04T10:15:00', name);
  }
  assert.equal(guess('IMG-20190304-WA0001.jpg'), '2019-03-04T12:00:00');
  for (const name of [
    'IMG_2019.jpg',
    '20191304.jpg',
    '20190230.jpg',
    '120190304.jpg',
    '20190304/a.jpg',
  ]) {
    assert.equal(guess(name), '1970-01-01T00:00:00Z', name);
  }
  for (const ms of [-1e18, 1e18]) assert.match(guess('a.jpg', ms), photos.TAKEN);
});

test('a correction moves a date and keeps its offset', () => {
  const [from, to] = ['2019-12-31T23:00:00', '2020-02-28T23:30:00'];
  assert.equal(photos.shifted('2020-01-01T00:00:00+02:00', from, to), '2020-02-29T00:30:00+02:00');
  assert.equal(photos.shifted('2020-01-99T00:00:00', from, to), to);
});

test('equal files show once, and only a short video beside its picture is a Live Photo', () => {
  const photo = (path, sha256, durationMs, space) => ({
    ...{ folder: { id: 'f', space }, entry: { path, sha256, bytes: 1 } },
    ...{ derived: { durationMs }, taken: '2020-01-01T00:00:00' },
  });
  const shown = photos.arrange([
    ...[
      photo('copy/a.heic', '1'),
      photo('a.HEIC', '1'),
      photo('A.mov', '2', 3000),
      photo('copy/z.mov', '2', 3000),
    ],
    ...[
      photo('b.jpg', '3'),
      photo('b.mp4', '4', 60_000),
      photo('c.jpg', '5'),
      photo('c.mov', '6', 3000, 'space'),
    ],
    photo('claimed.jpg', '5', undefined, 'space'),
  ]);
  assert.deepEqual(
    shown.map(({ entry, motion }) => [entry.path, motion?.entry.path].join(' ').trim()),
    ['c.mov', 'c.jpg', 'b.mp4', 'b.jpg', 'a.HEIC A.mov'],
  );
});

test('a screen has few tiles of 100,000, and keeps them when a month above shrinks', () => {
  const layOut = (first) =>
    photos.layOut(
      [first, 50_000, 49_000].map((count, at) => ({ month: `${at}`, count })),
      298,
    );
  const [before, after] = [layOut(1000), layOut(0)];
  const tilesAt = (layout, y) =>
    photos.visibleIn(layout, y, y + 800).map((it) => [it.block.month, it.first, it.end]);
  assert.deepEqual(tilesAt(before, 1e6), [['1', 28_995, 29_022]]);
  assert.deepEqual(tilesAt(after, photos.follow(before, after, 1e6)), tilesAt(before, 1e6));
});

test('malformed entries of a pack are skipped, and malformed values dropped', () => {
  const good = {
    sha256: 'a'.repeat(64),
    version: 'b'.repeat(32),
    state: 'ok',
    taken: '2020-01-01T00:00:00Z',
  };
  const read = (entries, v = 1) =>
    photos.entriesOf({}, { path: 'derived/p', fields: { v, entries } });
  const junk = [
    null,
    -1,
    1.5,
    1e99,
    '',
    '../x',
    '<b>',
    [],
    [0, -1, 1],
    [0, 0],
    ['0', 0, 1],
    { length: 3 },
  ];
  for (const text of ['', '{', 'null', '{}', 7, JSON.stringify(junk)])
    assert.deepEqual(read(text), []);
  assert.deepEqual(read(JSON.stringify([good]), 2), []);
  for (const value of junk) {
    for (const field of ['sha256', 'version', 'state']) {
      assert.deepEqual(read(JSON.stringify([{ ...good, [field]: value }])), []);
    }
    for (const field of ['taken', 'dated', 'program', 'width', 'thumbnail', 'preview']) {
      assert.equal(
        read(JSON.stringify([{ ...good, [field]: value }]))[0][field],
        undefined,
        `${field} ${value}`,
      );
    }
  }
});

test('albums, details and photos without results on a pod', async (t) => {
  const pod = await Pod.withIdentity(t);
  const calls = [];
  const backend = { call: (method, request) => (calls.push(request), pod.ask(method, request)) };
  const place = { backend, writable: true };
  const folder = await photos.inboxOf(place);
  const put = async (path, text = path) => {
    const { version } = await pod.ask('files.put', { folder: folder.id, path, data: btoa(text) });
    return (await photos.locate([folder], '__name__', [version]))[0];
  };
  const stored = async (collection) => (await pod.ask('data.query', { collection })).documents;

  await t.test('a large album continues in further documents', async () => {
    const album = await photos.createAlbum(place, { title: 'All', id: 'all' });
    const entry = (at) => ({
      path: `${at}.jpg`,
      file: `${at}`.padStart(32, '0'),
      sha256: `${at}`.padStart(64, '0'),
    });
    const files = Array.from({ length: 2000 }, (_, at) => ({ folder, entry: entry(at) }));
    await photos.addFiles(album, [...files, ...files]);
    await photos.removeMembers(album, [files[0], files[1999]]);
    const [first, second, ...rest] = await stored('photo-albums');
    assert.deepEqual(
      [second.path, second.fields.continues, rest],
      ['photo-albums/all-2', first.path, []],
    );
    assert.equal(Object.keys({ ...first.fields.photos, ...second.fields.photos }).length, 1998);
  });

  await t.test('a reference follows a rename, and falls back to the hash', async () => {
    const [renamed, again] = [await put('a.jpg'), await put('b.jpg')];
    await photos.changeDetails([again], () => ({ favorite: true, caption: 'Tea' }));
    await pod.ask('files.move', { folder: folder.id, path: 'a.jpg', to: 'moved.jpg' });
    await pod.ask('files.delete', { folder: folder.id, path: 'b.jpg' });
    const references = [renamed.entry, again.entry];
    const read = async () =>
      (await photos.photosOf(await photos.libraryOf(place), references)).map((it) => [
        it.entry.path,
        it.isFavorite,
      ]);
    assert.deepEqual(await read(), [['moved.jpg', false]]);
    const restored = await put('restored.jpg', 'b.jpg');
    assert.deepEqual(await read(), [
      ['moved.jpg', false],
      ['restored.jpg', true],
    ]);
    await photos.changeDetails([restored], () => ({ favorite: false }));
    const fields = (await stored('photo-details')).map((it) => [
      it.fields.caption,
      it.fields.favorite,
    ]);
    assert.deepEqual(fields, [['Tea', undefined]]);
  });

  await t.test(
    'a photo that arrives with an old time is found, and others need no pass',
    async (t) => {
      // Node has no IndexedDB for the cache.
      t.mock.method(console, 'warn', () => {});
      const underived = new photos.Underived();
      const update = async () => {
        calls.length = 0;
        await underived.update(folder, [], new AbortController().signal, () => {});
        return [
          [...underived.files].length,
          calls.some(({ collection, limit }) => collection && limit === 500),
        ];
      };
      assert.deepEqual(await update(), [2, true]);
      const { entry } = await put('c.jpg');
      assert.deepEqual(await update(), [3, false]);
      const [app, versions] = ['org.rhizome.files', `folders/${folder.id}/versions`];
      const { document } = await pod.ask('data.get', { app, path: `${versions}/${entry.version}` });
      const fields = {
        ...document.fields,
        path: 'late.jpg',
        file: 'e'.repeat(32),
        sha256: 'e'.repeat(64),
        from: 5,
      };
      await pod.ask('data.set', { app, path: `${versions}/${'e'.repeat(32)}`, fields });
      assert.deepEqual(await update(), [4, true]);
      assert.deepEqual(await update(), [4, false]);
    },
  );

  await t.test('a photo whose pack is removed is found again', async (t) => {
    t.mock.method(console, 'warn', () => {});
    const { sha256, version } = (await put('d.jpg')).entry;
    const pack = { app: 'org.rhizome.files', path: `folders/${folder.id}/derived/p` };
    const entries = JSON.stringify([{ sha256, version, state: 'ok' }]);
    await pod.ask('data.set', { ...pack, fields: { v: 1, entries } });
    const underived = new photos.Underived();
    const isWaiting = async (packs) => {
      await underived.update(folder, packs, new AbortController().signal, () => {});
      return [...underived.files].some((it) => it.sha256 === sha256);
    };
    assert.equal(await isWaiting(['p']), false);
    assert.equal(await isWaiting([]), true);
  });

  await t.test('a RAW file is a photo', async () => {
    assert.equal((await put('IMG_0001.DNG')).entry.path, 'IMG_0001.DNG');
  });

  await t.test('an upload is a duplicate only of contents that can be read', async () => {
    await put('e.jpg', 'kept');
    assert.equal((await photos.findStored([folder], new Blob(['kept']))).entry.path, 'e.jpg');
    assert.equal(await photos.findStored([folder], new Blob(['kelp'])), undefined);
    const lost = new photos.PodError({ code: 'unavailable', message: 'no device has it' });
    const call = (method, request) => (method === 'files.read' ? Promise.reject(lost) : pod.ask(method, request));
    // Only the phone's backend has `offline`.
    for (const backend of [{ call }, { call, offline: {} }]) {
      assert.equal(await photos.findStored([{ ...folder, backend }], new Blob(['kept'])), undefined);
    }
  });
});

test('an original stands for its copy without a location, but only in that space', () => {
  const photo = (space, sha256, copies) => ({
    ...{ folder: { id: 'f', space }, entry: { path: `${sha256}.jpg`, sha256, bytes: 1 } },
    ...{ taken: '2020-01-01T00:00:00', copies },
  });
  const original = photo(undefined, 'a', [{ space: 'family', sha256: 'b' }]);
  const claim = photo('club', 'c', [{ space: 'club', sha256: 'b' }]);
  const shown = photos.arrange([original, photo('family', 'b'), photo('club', 'b'), claim]);
  const names = shown.map(({ folder, entry }) => `${folder.space} ${entry.sha256}`);
  assert.deepEqual(names.sort(), ['club b', 'club c', 'undefined a']);
});

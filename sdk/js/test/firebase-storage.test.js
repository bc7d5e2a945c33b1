// Download URLs, metadata edits and paged listings.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { deleteApp, initializeApp } from '@rhizome/sdk/app';
import * as F from '@rhizome/sdk/firestore';
import * as S from '@rhizome/sdk/storage';
import { respond } from '../src/storage/response.js';
import { emptyFolder } from './browser/build.js';

const SHORT = { downloadUrls: 'short' };

function open(t, settings) {
  const app = initializeApp({ projectId: 'album', storageBucket: 'main' }, randomUUID());
  t.after(() => deleteApp(app));
  const localCache = settings?.onDisk
    ? F.persistentLocalCache({ folder: emptyFolder(t) })
    : F.memoryLocalCache();
  const db = F.initializeFirestore(app, { localCache, ...settings });
  const at = (path) => S.ref(S.getStorage(app), path);
  const upload = async (path, text) => S.getDownloadURL((await S.uploadString(at(path), text)).ref);
  return { db, at, upload };
}

const textAt = async (url) => (await fetch(url)).text();
const statusOf = async (url, options) => (await fetch(url, options)).status;

test('the URL of a 2 MB photo fits a document, and loads the photo', async (t) => {
  const { db, upload } = open(t);
  const [post, photo] = [F.doc(db, 'posts/1'), 'x'.repeat(2e6)];
  await F.setDoc(post, { url: await upload('photos/beach.jpg', photo) });
  const { url } = (await F.getDoc(post)).data();
  const [address] = url.split('?');
  assert.equal(address, 'https://files.rhizome.invalid/v1/album/-/default/photos%2Fbeach.jpg');
  assert.ok((await textAt(url)) === photo);
});

test('both URL forms survive appended parameters and unusual names', async (t) => {
  for (const [settings, scheme] of [[{}, /^data:/], [SHORT, /^https:[^ '()]*$/]]) {
    const { at, upload } = open(t, settings);
    assert.match(await upload("it's (1)", ''), scheme);
    for (const path of ['a/../Zoë +100%?#.txt', '..', 'gs://other/a']) {
      const url = await upload(path, path);
      for (const suffix of ['', '&123', '?t=1']) {
        assert.equal(await textAt(url + suffix), path);
        assert.equal(`${at(url + suffix)}`, `${at(path)}`);
      }
    }
  }
  await assert.rejects(open(t, { downloadUrls: 'long' }).upload('a', ''), /downloadUrls/);
});

test('a short URL serves ranges of the current file, and refuses bad requests', async (t) => {
  const { upload } = open(t, SHORT);
  const [old, url] = [await upload('a', 'old'), await upload('a', 'hello')];
  for (const guessed of [old, url.split('?')[0]]) assert.equal(await statusOf(guessed), 404);
  for (const [range, ...expected] of [
    ['1-2', 206, 'bytes 1-2/5', 'el'],
    ['3-', 206, 'bytes 3-4/5', 'lo'],
    ['3-99', 206, 'bytes 3-4/5', 'lo'],
    ['-1', 206, 'bytes 4-4/5', 'o'],
    ['5-', 416, 'bytes */5', ''],
    ['2-1', 200, null, 'hello'],
  ]) {
    const got = await fetch(new Request(url, { headers: { range: `bytes=${range}` } }));
    assert.deepEqual([got.status, got.headers.get('content-range'), await got.text()], expected);
  }
  const head = await fetch(new URL(url), { method: 'HEAD' });
  assert.deepEqual([head.headers.get('content-length'), await head.text()], ['5', '']);
  assert.equal(await statusOf(url, { method: 'DELETE' }), 405);
  for (const path of ['', '%ff', '%2F', 'a'.repeat(2_000)]) {
    assert.equal(await statusOf(url.replace('a?', `${path}?`)), 400);
  }
  await assert.rejects(fetch(url, { signal: AbortSignal.abort() }), { name: 'AbortError' });
  const failed = await respond({ url, method: 'GET' }, () => Promise.reject(new Error('offline')));
  assert.deepEqual([failed.status, await failed.body.text()], [503, 'offline']);
});

test('a URL does not reach the same path in another project, space or pod', async (t) => {
  const { at, upload } = open(t, SHORT);
  const url = await upload('a', 'mine');
  for (const foreign of [url.replace('/album/', '/other/'), url.replace('/-/', '/space/')]) {
    assert.equal(await statusOf(foreign), 404);
    await assert.rejects(S.deleteObject(at(foreign)), { code: 'storage/invalid-url' });
    await assert.rejects(upload(foreign, ''), { code: 'storage/invalid-url' });
  }
  const theirs = await open(t, { ...SHORT, onDisk: true }).upload('a', 'theirs');
  assert.deepEqual([await textAt(url), await textAt(theirs)], ['mine', 'theirs']);
});

test('metadata edits merge, remove entries and keep the contents', async (t) => {
  const file = open(t).at('a');
  const given = { cacheControl: 'no-cache', contentLanguage: 'en', customMetadata: { a: '1' } };
  const task = S.uploadBytesResumable(file, new Blob(['hello']), given);
  assert.equal((await task).task, task);
  await Promise.all([
    S.updateMetadata(file, { cacheControl: null, size: 1, customMetadata: { b: '2' } }),
    S.updateMetadata(file, { contentType: 'text/csv', customMetadata: { a: null } }),
  ]);
  for (const bad of [null, { contentType: 7 }, { customMetadata: 'a' }]) {
    await assert.rejects(S.updateMetadata(file, bad), S.StorageError);
  }
  const { cacheControl, contentLanguage, size, customMetadata } = await S.getMetadata(file);
  assert.deepEqual([cacheControl, contentLanguage, size], [undefined, 'en', 5]);
  assert.deepEqual([customMetadata, (await S.getBlob(file)).type], [{ b: '2' }, 'text/csv']);
  assert.equal(await new Response(S.getStream(file, 4)).text(), 'hell');
  await S.deleteObject(file);
  await assert.rejects(S.updateMetadata(file, {}), { code: 'storage/object-not-found' });
  await assert.rejects(S.getStream(file.root).getReader().read(), /getStream\(\): .*root folder/);
});

test('a stored metadata edit applies only to the upload that it was made for', async (t) => {
  const { db, at, upload } = open(t);
  const store = async (name) => {
    const text = readFileSync(new URL(`firebase-records.${name}.json`, import.meta.url), 'utf8');
    for (const record of [JSON.parse(text)].flat()) {
      await (await db._open()).ask('data.set', JSON.stringify(record));
    }
    const blob = await S.getBlob(at('a.txt'));
    return [blob.type, await blob.text()];
  };
  await store('v1');
  assert.deepEqual(await store('edit.v1'), ['text/markdown', 'hello']);
  await upload('a.txt', 'newer');
  assert.deepEqual(await store('edit.v1'), ['application/octet-stream', 'newer']);
});

test('a paged listing skips nothing after a deletion', async (t) => {
  const { at, upload } = open(t);
  for (const path of ['a', 'b/1', 'b/2', 'c', 'd']) await upload(path, '');
  const names = ({ items, prefixes }) => [...items, ...prefixes].map(({ name }) => name).join();
  const first = await S.list(at(), { maxResults: 2 });
  await S.deleteObject(at('a'));
  const last = await S.list(at(), { maxResults: 2, pageToken: first.nextPageToken });
  assert.deepEqual([names(first), names(last), last.nextPageToken], ['a,b', 'c,d', undefined]);
  for (const bad of [{ maxResults: 0 }, { maxResults: 1_001 }, { pageToken: 1 }]) {
    await assert.rejects(S.list(at(), bad), { code: 'storage/invalid-argument' });
  }
});

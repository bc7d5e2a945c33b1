// Download URLs that contain the file.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deleteApp, initializeApp } from '@rhizome/sdk/app';
import { initializeFirestore, memoryLocalCache } from '@rhizome/sdk/firestore';
import { getDownloadURL, getStorage, ref, uploadString } from '@rhizome/sdk/storage';

const PREFIX = 'data:text/plain;ref=gs%3A%2F%2Fmain%2Fa.txt;base64,';

async function upload(t, downloadUrls, text) {
  const app = initializeApp({ projectId: 'album', storageBucket: 'main' }, crypto.randomUUID());
  t.after(() => deleteApp(app));
  initializeFirestore(app, { localCache: memoryLocalCache(), downloadUrls });
  const file = ref(getStorage(app), 'a.txt');
  await uploadString(file, text, 'raw', { contentType: 'text/plain' });
  const url = await getDownloadURL(file);
  assert.equal(ref(file.storage, url).fullPath, 'a.txt');
  return url;
}

test('a data URL has the contents and a final #, at any size', async (t) => {
  for (const text of ['', 'hello', 'x'.repeat(800 << 10)]) {
    assert.ok((await upload(t, 'data', text)) === `${PREFIX}${btoa(text)}#`);
  }
});

test('a small file gets a data URL by default', async (t) => {
  assert.equal(await upload(t, undefined, 'hello'), `${PREFIX}aGVsbG8=#`);
});

test('an unknown form is refused, and the error lists the valid ones', async (t) => {
  const message = /downloadUrls setting must be one of short, data/;
  await assert.rejects(upload(t, 'plain-data', 'hello'), { code: 'storage/invalid-argument', message });
});

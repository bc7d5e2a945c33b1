// `downloadUrls: 'plain-data'` gives the URLs of release 30379e53.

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

test('a plain data URL ends with the contents, at any size', async (t) => {
  for (const text of ['', 'hello', 'x'.repeat(800 << 10)]) {
    assert.ok((await upload(t, 'plain-data', text)) === PREFIX + btoa(text));
  }
});

test('other data URLs keep the final #', async (t) => {
  for (const form of [undefined, 'data']) {
    assert.equal(await upload(t, form, 'hello'), `${PREFIX}aGVsbG8=#`);
  }
});

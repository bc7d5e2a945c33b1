// Short download URLs between the members of a space, in Chromium and Node.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { deleteApp, initializeApp } from '@rhizome/sdk/app';
import * as F from '@rhizome/sdk/firestore';
import * as S from '@rhizome/sdk/storage';
import { createServer } from 'vite';
import { skip as noPod } from '../native.js';
import { eventually, hostedTrip } from '../spaces-support.js';
import { emptyFolder, vite } from './build.js';
import { Browser, program } from './chromium.js';

const skip = (!program && 'Chromium is not installed') || noPod;

const PHOTO = '<svg xmlns="http://www.w3.org/2000/svg" width="40" height="30"/>'.padEnd(2e6);

/** Like many apps, it calls `getStorage` only to upload. */
const APP = {
  'index.html': '<!doctype html><a><img></a><script type="module" src="/main.js"></script>',
  'vite.config.js': `import { rhizome } from '@rhizome/sdk/vite';
    export default { plugins: [rhizome()], resolve: { alias: { firebase: '@rhizome/sdk' } } };`,
  'main.js': `import { initializeApp } from 'firebase/app';
    import { initializeFirestore } from 'firebase/firestore';
    import { getDownloadURL, getStorage, ref, uploadString } from 'firebase/storage';
    const { url, ...settings } = Object.fromEntries(new URLSearchParams(location.search));
    initializeFirestore(initializeApp({ projectId: 'chat' }), settings);
    globalThis.wasControlled = Boolean(navigator.serviceWorker.controller);
    globalThis.show = (to) => (document.querySelector('a').href = document.images[0].src = to);
    globalThis.upload = async (text) => {
      const file = ref(getStorage(), 'reply.svg');
      await uploadString(file, text, 'raw', { contentType: 'image/svg+xml' });
      return getDownloadURL(file);
    };
    if (url) show(url);`,
};

function project(t) {
  const root = emptyFolder(t);
  const files = { ...APP, 'package.json': '{ "type": "module" }' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
  mkdirSync(join(root, 'node_modules/@rhizome'), { recursive: true });
  const sdk = fileURLToPath(new URL('../..', import.meta.url));
  symlinkSync(sdk, join(root, 'node_modules/@rhizome/sdk'), 'dir');
  return root;
}

const until = (page, condition) => page.waitForFunction(condition, null, { polling: 50 });
const showsPhoto = (page) => until(page, () => document.images[0].naturalWidth === 40);

/** Unlike the wrapped `fetch`, this goes through the service worker. */
const requestRange = (page, url) => page.evaluate((to) => new Promise((resolve) => {
  const request = new XMLHttpRequest();
  request.open('GET', to);
  request.setRequestHeader('range', 'bytes=1-3');
  request.onloadend = () => resolve(request.status === 206 ? request.response : request.status);
  request.send();
}), url);

test("a photo's URL loads for members only, until it is deleted", { skip }, async (t) => {
  const app = initializeApp({ projectId: 'chat' });
  t.after(() => deleteApp(app));
  const [trip, built] = await Promise.all([hostedTrip(t), vite(project(t))]);
  const { context, connection, site } = await Browser.start(t, built);
  const space = await trip.invite({ uses: 2 });
  const localCache = F.memoryLocalCache();
  const db = F.initializeFirestore(app, { space, memberName: 'Ben', localCache });
  const file = S.ref(S.getStorage(app), 'photos/beach.svg');
  await S.uploadString(file, PHOTO, 'raw', { contentType: 'image/svg+xml' });
  await F.waitForPendingWrites(db);
  const url = `${await S.getDownloadURL(file)}&123`;

  const page = await context.newPage();
  await page.goto(`${site.origin}/?${new URLSearchParams({ url, space, memberName: 'Cy' })}`);
  await showsPhoto(page);
  const session = await context.newCDPSession(page);
  const loaded = page.waitForEvent('load');
  await Promise.all([loaded, session.send('Page.reload', { ignoreCache: true })]);
  assert.equal(await page.evaluate(async (to) => (await (await fetch(to)).blob()).size, url), 2e6);
  await showsPhoto(page);
  assert.equal(await page.evaluate(() => globalThis.wasControlled), false);
  assert.equal(await requestRange(page, url), 'svg');

  const clickDetached = () => page.evaluate(() => document.links[0].cloneNode().click());
  for (const click of [() => page.click('img'), clickDetached]) {
    const [download] = await Promise.all([page.waitForEvent('download'), click()]);
    assert.equal(download.suggestedFilename(), 'beach.svg');
    assert.ok(readFileSync(await download.path(), 'utf8') === PHOTO);
    const typeAt = async (to) => (await (await fetch(to)).blob()).type;
    assert.equal(await page.evaluate(typeAt, download.url()), 'application/octet-stream');
  }

  const reply = await page.evaluate(() => globalThis.upload('reply'));
  assert.ok(reply.startsWith(`https://files.rhizome.invalid/v1/chat/${trip.id}/`), reply);
  await eventually(async () => (await fetch(`${reply}&123`)).text(), 'reply');

  const outsider = await (await connection.newContext()).newPage();
  await outsider.goto(site.origin);
  await until(outsider, () => navigator.serviceWorker.controller);
  assert.equal(await requestRange(outsider, url), 404);

  await S.deleteObject(file);
  await eventually(() => requestRange(page, url), 404);
});

if (process.env.RHIZOME_LONG) {
  test('the dev server provides the service worker', { skip }, async (t) => {
    const { context } = await Browser.start(t);
    const server = await createServer({ root: project(t), logLevel: 'error', server: { port: 0 } });
    try {
      const { port } = (await server.listen()).httpServer.address();
      const page = await context.newPage();
      await page.goto(`http://laptop.localhost:${port}/`);
      await until(page, () => navigator.serviceWorker.controller);
      const show = async (text) => globalThis.show(await globalThis.upload(text)).slice(0, 6);
      assert.equal(await page.evaluate(show, PHOTO), 'https:');
      await showsPhoto(page);
    } finally {
      await server.close();
    }
  });
}

// A ported Firebase app in Chromium: sign-in, uploads, erasing, and the browser's permissions.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { CLIENT, skip as noFirebase } from '../firebase-client.js';
import { NativePod, skip as noPod } from '../native.js';
import { nightly } from '../support/long.js';
import { project, vite } from './build.js';
import { Browser, program } from './chromium.js';

const skip = !program && 'Chromium is not installed';

const PHOTO = fileURLToPath(new URL('../../../../examples/notes-sample/images/garden.svg', import.meta.url));

/** Builds with the example's own configuration. */
async function webpack(context) {
  const { default: build } = await import('webpack');
  const { default: config } = await import(pathToFileURL(join(context, 'webpack.config.js')));
  const output = { ...config.output, path: join(context, 'dist') };
  assert.deepEqual((await promisify(build)({ ...config, context, output })).compilation.errors, []);
  return output.path;
}

for (const build of [vite, webpack]) {
  test(`the album signs in, uploads and deletes under ${build.name}`, { skip: (build !== vite && nightly) || skip }, async (t) => {
    const { context, site } = await Browser.start(t, await build(project(t, 'album')));
    const [first, second] = [await context.newPage(), await context.newPage()];
    for (const page of [first, second]) await page.goto(site.origin);
    const showsPhoto = (page) => page.waitForFunction(() => document.querySelector('li img')?.naturalWidth > 0, null, { polling: 50 });
    await second.click('#sign-in');
    await second.waitForSelector('#files');
    await second.setInputFiles('#files', PHOTO);
    await showsPhoto(first);
    await second.reload();
    await showsPhoto(second);
    await second.click('li button');
    await first.waitForSelector('li', { state: 'detached' });
    await second.click('#sign-out');
    await first.waitForSelector('#sign-in');
    for (const page of [first, second]) assert.equal(await page.textContent('#status'), '');
  });
}

test("two people chat in a pod's space under webpack", { skip: skip || noPod }, async (t) => {
  const browser = await Browser.start(t, await webpack(project(t, 'chat')));
  const [owner, host] = await Promise.all([NativePod.start(t), NativePod.host(t)]);
  await owner.addHost(host);
  await owner.ask('space.create', { name: 'Chat' });
  const { link } = await owner.ask('space.invite', { space: 'Chat', uses: 2, base_url: `${browser.site.origin}/` });
  await owner.stop();
  const visit = async (name) => {
    const page = await (await browser.newContext({ viewport: { width: 420, height: 640 } })).newPage();
    await page.goto(link);
    await page.fill('#name', name);
    await page.click('#join button');
    await page.waitForSelector('#room:visible, #status:has-text("Reload")');
    return page;
  };
  const [ben, cy] = [await visit('Ben'), await visit('Cy')];
  for (const page of [ben, cy]) assert.equal(await page.textContent('#status'), '');
  await ben.fill('#text', '<i>Our</i> garden');
  await ben.setInputFiles('#picture', PHOTO);
  await ben.click('#compose button');
  await cy.waitForFunction(() => document.querySelector('article img')?.naturalWidth > 0, null, { polling: 50 });
  await cy.reload();
  await cy.fill('#text', 'Lovely');
  await cy.click('#compose button');
  await ben.waitForSelector('article:not(.own)');
  assert.deepEqual(await ben.locator('article').allTextContents(), ['Ben<i>Our</i> gardenDelete', 'CyLovely']);
  if (process.env.RHIZOME_SCREENSHOTS) await ben.screenshot({ path: join(process.env.RHIZOME_SCREENSHOTS, 'chat.png') });
  assert.match(await (await visit('Dee')).textContent('#status'), /invite.*Reload/);
});

test('a bundle finds the default app of the real firebase/app', { skip: skip || noFirebase }, async (t) => {
  const folder = project(t, 'album');
  mkdirSync(join(folder, 'node_modules/firebase'));
  writeFileSync(join(folder, 'node_modules/firebase/app.js'), "export * from '@firebase/app';");
  const contents = `import { initializeApp } from 'firebase/app';
    import { getFirestore } from 'firebase/firestore';
    export const isFound = initializeApp({ projectId: 'real' }) === getFirestore().app;`;
  const { build } = await import('esbuild');
  await build({
    absWorkingDir: folder,
    stdin: { contents, resolveDir: folder },
    nodePaths: [fileURLToPath(new URL('..', CLIENT))],
    alias: { 'firebase/firestore': '@rhizome/sdk/firestore/with-firebase' },
    bundle: true,
    format: 'esm',
    outfile: 'dist/app.js',
  });
  const { context, site } = await Browser.start(t, join(folder, 'dist'));
  const page = await context.newPage();
  await page.goto(site.origin);
  assert.equal(await page.evaluate(async () => (await import('/app.js')).isFound), true);
});

test('erasing deletes one pod, even if another tab has it open', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [holder, page] = [await browser.tab(), await browser.tab()];
  for (const name of ['rhizome-data', 'rhizome-data-2']) await holder.evaluate((pod) => globalThis.open(pod), name);
  const signOut = () => page.evaluate(async () => {
    const [F, A] = [await import('/src/firestore/index.js'), await import('/src/auth/index.js')];
    const db = F.getFirestore({ name: 'app', options: {} });
    await A.signInAnonymously(A.getAuth(db.app));
    await F.terminate(db);
    const outcome = await F.clearIndexedDbPersistence(db, { erase: true }).then(() => 'erased', ({ code }) => code);
    return [outcome, ...(await indexedDB.databases()).map(({ name }) => name).sort()];
  });
  assert.deepEqual(await signOut(), ['erased', 'rhizome/rhizome-data-2']);
  assert.equal(await holder.evaluate(`db.collection('notes').count()`), 0);
  await holder.close();
  assert.deepEqual(await signOut(), ['erased', 'rhizome/rhizome-data-2']);
});

if (process.env.RHIZOME_LONG) {
  test('a reload restores a guest, and a sign-in in the old format', { skip }, async (t) => {
    const page = await (await Browser.start(t)).tab();
    const visit = (persistence) => page.reload().then(() => page.evaluate(async (name) => {
      const A = await import('/src/auth/index.js');
      const app = { name: 'app', options: { projectId: 'p' } };
      const auth = A.initializeAuth(app, { persistence: A[name] });
      await auth.authStateReady();
      return auth.currentUser?.isAnonymous ?? A.signInAnonymously(auth).then(() => 'signed out');
    }, persistence));
    assert.deepEqual([await visit(), await visit()], ['signed out', true]);
    await page.evaluate(() => localStorage.setItem('rhizome:signed-in:p:app', 'yes'));
    assert.deepEqual([await visit(), await visit('inMemoryPersistence')], [false, 'signed out']);
  });
}

async function setPermission({ connection, site }, name, setting) {
  const session = await connection.newBrowserCDPSession();
  await session.send('Browser.setPermission', { origin: site.origin, permission: { name }, setting });
}

test('opening a pod requests persistent storage and reports the result', { skip }, async (t) => {
  const browser = await Browser.withProfile(t, undefined, { isFull: true });
  const page = await browser.tab();
  const warned = page.waitForEvent('console', (message) => message.text().includes('did not grant persistent storage'));
  await Promise.all([warned, page.evaluate(() => globalThis.open())]);
  const request = () => page.evaluate(() => globalThis.sdk.requestPersistentStorage());
  assert.equal(await request(), false);
  await setPermission(browser, 'persistent-storage', 'granted');
  assert.equal(await request(), true);
});

test('a public page learns that it lacks the local network permission', { skip: skip || noPod }, async (t) => {
  const pod = await NativePod.start(t);
  const app = 'org.example.todo';
  const { address } = await pod.ask('app.grant', { app: 'org.example.other' });
  const browser = await Browser.withProfile(t, undefined, { isFull: true, isPublic: true });
  const page = await browser.tab();
  const request = (token) => page.evaluate(
    (options) => globalThis.sdk.requestAccess(options).then((access) => access.may('todos'), (error) => `${error.code} ${error.message}`),
    { app, address, token, write: ['todos'] },
  );
  await setPermission(browser, 'loopback-network', 'denied');
  for (const token of [undefined, 'saved']) {
    assert.match(await request(token), /^permission-denied requestAccess\(\): .*local network access permission/);
  }
  const invitation = pod.lines('device.link', {});
  const { words, page: linkAddress } = (await invitation.next()).value;
  const joining = page.evaluate((options) => globalThis.sdk.Rhizome.join(undefined, options), { code: words, address: linkAddress });
  await assert.rejects(joining, /Rhizome\.join\(\): .*local network access permission/);
  await invitation.return();
  await setPermission(browser, 'loopback-network', 'granted');
  const [may] = await Promise.all([request(), pod.decide({ write: ['todos'] })]);
  assert.equal(may, 'write');
});

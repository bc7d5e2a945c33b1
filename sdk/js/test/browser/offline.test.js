// A built app without whoever serves it: it opens, and what is not as it was built is never kept.

import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { NativePod, skip as lacks, until } from '../native.js';
import { project, vite } from './build.js';
import { Browser, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

/** The state of the app's service worker. */
const worker = (page) =>
  page.evaluate(async () => {
    const { active, installing, waiting } = (await navigator.serviceWorker.getRegistration()) ?? {};
    return (active ?? waiting ?? installing)?.state;
  });

/** Gives a project these options of the plugin, and these settings of vite. */
function configure(folder, options, settings = {}) {
  const config = `export default { ...${JSON.stringify(settings)}, plugins: [rhizome(${options})] };`;
  writeFileSync(join(folder, 'vite.config.js'), `import { rhizome } from '@rhizome/sdk/vite';\n${config}`);
}

/** The example with more files, which are served as they are. */
function withPublic(t, files) {
  const folder = project(t, 'todo');
  for (const [name, text] of Object.entries(files)) {
    const path = join(folder, 'public', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  return folder;
}

test('an app that a pod serves opens and works without it, and can be installed', { skip: skip || lacks }, async (t) => {
  const pod = await NativePod.empty(t);
  const odd = ['C#.txt', 'a$$b.txt', '100%.txt', 'é ?.txt'];
  const files = { ...Object.fromEntries(odd.map((name) => [name, name])), 'about/index.html': '<h1>About</h1>' };
  const { address } = await pod.ask('app.install', { name: 'todo', folder: await vite(withPublic(t, files)) });
  const browser = await Browser.withProfile(t, undefined, { isFull: true });
  let page = await browser.context.newPage();
  await page.goto(address);
  await page.fill('input[name=text]', 'buy milk');
  await page.press('input[name=text]', 'Enter');
  await page.waitForSelector('li:has-text("buy milk")');
  await until('its files are kept', async () => (await worker(page)) === 'activated');
  const devtools = await browser.context.newCDPSession(page);
  assert.deepEqual((await devtools.send('Page.getInstallabilityErrors')).installabilityErrors, []);

  await pod.stop();
  await browser.restart();
  page = await browser.context.newPage();
  await page.goto(address);
  await page.waitForSelector('li:has-text("buy milk")');
  await page.fill('input[name=text]', 'call Ana');
  await page.press('input[name=text]', 'Enter');
  await page.waitForSelector('li:has-text("call Ana")');
  await page.reload();
  await page.waitForSelector('li:has-text("call Ana")');
  await page.goto(`${address}/lists/today`);
  await page.waitForSelector('h1:has-text("Todo")');
  const fetched = (name) => page.evaluate(async (path) => (await fetch(path)).text(), `/${encodeURIComponent(name)}`);
  assert.deepEqual(await Promise.all(odd.map(fetched)), odd);
  await page.goto(new URL('/about/', address).href);
  assert.equal(await page.innerText('h1'), 'About');
});

test('no file of the app is written over', async (t) => {
  const own = { 'app.svg': '<svg></svg>', 'app.webmanifest': '{}' };
  const folder = withPublic(t, own);
  const built = await vite(folder);
  for (const [name, text] of Object.entries(own)) assert.equal(readFileSync(join(built, name), 'utf8'), text);
  writeFileSync(join(folder, 'public/offline.js'), '');
  await assert.rejects(vite(folder), /offline\.js already exists/);
});

test('a file that is not as it was built is not kept', { skip }, async (t) => {
  const built = await vite(project(t, 'todo'));
  const script = readdirSync(join(built, 'assets')).find((name) => name.endsWith('.js'));
  appendFileSync(join(built, 'assets', script), '\n// Somebody else was here.');
  const browser = await Browser.start(t, built);
  const page = await browser.context.newPage();
  const warned = page.waitForEvent('console', (said) => said.text().includes('does not match the build'));
  await page.goto(browser.site.origin);
  await warned;
  await until('it was tried', () => page.evaluate(async () => (await caches.keys()).length > 0));
  await until('it was given up', async () => (await worker(page)) === undefined);
  assert.equal(await page.evaluate(async (path) => Boolean(await caches.match(path, { ignoreVary: true })), `/assets/${script}`), false);
});

test('files can be left out, and a page in a folder finds the worker of an app that may lie anywhere', async (t) => {
  const folder = withPublic(t, { 'videos/intro.mp4': '', 'logo.png': '' });
  mkdirSync(join(folder, 'about'));
  writeFileSync(join(folder, 'about/index.html'), '<html><head></head><body></body></html>');
  const input = ['index.html', 'about/index.html'].map((page) => join(folder, page));
  configure(folder, '{ offline: { except: /^videos/ } }', { base: './', build: { rollupOptions: { input } } });
  const built = await vite(folder);
  const read = (path) => readFileSync(join(built, path), 'utf8');
  assert.deepEqual(['logo.png', 'intro.mp4'].map((name) => read('offline.js').includes(name)), [true, false]);
  assert.match(read('index.html'), /"\.\/offline\.js"/);
  assert.match(read('about/index.html'), /"\.\.\/offline\.js"/);
});

test('the worker makes way for a version without it, and for one that the app has itself', { skip }, async (t) => {
  const folder = withPublic(t, { 'own.js': '' });
  const browser = await Browser.start(t, await vite(folder));
  const visit = async (look) => {
    const page = await browser.context.newPage();
    await page.goto(browser.site.origin);
    const seen = await look(page);
    await page.close();
    return seen;
  };
  const state = (page) => page.evaluate(async () => {
    const app = await navigator.serviceWorker.getRegistration();
    await app?.update().catch(() => {});
    return `${app?.active?.scriptURL.split('/').pop()}, ${(await caches.keys()).length} kept`;
  });
  await visit((page) => until('its files are kept', async () => (await worker(page)) === 'activated'));
  configure(folder, '{ offline: false }');
  await vite(folder);
  await until('it has left', async () => (await visit(state)) === 'undefined, 0 kept');

  configure(folder, '');
  await vite(folder);
  await visit((page) => page.evaluate(async () => {
    await navigator.serviceWorker.ready;
    await navigator.serviceWorker.register('/own.js');
  }));
  const isTold = (said) => said.text().includes('own.js is already registered');
  await Promise.all([browser.context.waitForEvent('console', isTold), visit((page) => page.waitForSelector('h1'))]);
});

test('a visit of a second is enough for a new version to come', { skip }, async (t) => {
  const folder = project(t, 'todo');
  const browser = await Browser.start(t, await vite(folder));
  const visit = async (title) => {
    const page = await browser.context.newPage();
    await page.goto(browser.site.origin);
    await page.waitForSelector(`h1:has-text("${title}")`);
    return page;
  };
  const first = await visit('Todo');
  await until('its files are kept', async () => (await worker(first)) === 'activated');
  await first.close();
  // Right after that Chromium takes seconds for it, whoever asks.
  const second = await visit('Todo');
  await second.evaluate(async () => void (await (await navigator.serviceWorker.ready).update()));
  await second.close();

  const index = join(folder, 'index.html');
  writeFileSync(index, readFileSync(index, 'utf8').replace('<h1>Todo', '<h1>New'));
  await vite(folder);
  // Chromium also looks for updates, but only during a longer visit.
  await browser.context.addInitScript(() => {
    const { update } = ServiceWorkerRegistration.prototype;
    ServiceWorkerRegistration.prototype.update = function () {
      return (globalThis.updating = update.call(this));
    };
  });
  const short = await visit('Todo');
  await until('the page has found the update', () => short.evaluate(() => globalThis.updating?.then(() => true)));
  const devtools = await browser.context.newCDPSession(await browser.context.newPage());
  const versions = new Map();
  devtools.on('ServiceWorker.workerVersionUpdated', (event) => {
    for (const { versionId, status } of event.versions) versions.set(Number(versionId), status);
  });
  await devtools.send('ServiceWorker.enable');
  const [next] = await until('the new version is listed', () => [...versions].find(([, status]) => status.startsWith('install')));
  await short.close();
  // The worker goes on without a page: it hashes and keeps every file.
  await until('the new version is active', () => versions.get(next) === 'activated');
  await visit('New');
});

// The Vite plugin under SvelteKit, which renders its pages itself.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify, stripVTControlCharacters } from 'node:util';
import { until } from '../native.js';
import { nightly } from '../support/long.js';
import { emptyFolder, install } from './build.js';
import { Browser, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

const MODULES = fileURLToPath(new URL('../../node_modules', import.meta.url));
const VITE = join(MODULES, 'vite/bin/vite.js');

const viteConfig = (options = '') => `import { rhizome } from '@rhizome/sdk/vite';
  import adapter from '@sveltejs/adapter-static';
  import { sveltekit } from '@sveltejs/kit/vite';
  export default { plugins: [sveltekit(${options}), rhizome()], server: { fs: { allow: [${JSON.stringify(MODULES)}] } } };`;

const APP = {
  'package.json': '{ "name": "notes", "type": "module" }',
  'vite.config.js': viteConfig(),
  'src/app.html': '<!doctype html><html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body></html>',
  // It opens the pod as early as an app can.
  'src/lib/db.js': `import { Rhizome } from '@rhizome/sdk';
    export const opening = import.meta.env.SSR ? undefined : Rhizome.open('notes');`,
  'src/routes/+page.svelte': `<script>
      import { onMount } from 'svelte';
      import { opening } from '../lib/db.js';
      let notes = $state();
      let count = $state();
      onMount(async () => {
        notes = (await opening).connect('org.example.notes').collection('notes');
        notes.watch(({ docs }) => (count = docs.length));
      });
    </script>
    <h1>Notes</h1><a href="about">About</a>
    {#if count !== undefined}<button onclick={() => notes.add({})}>{count} notes</button>{/if}`,
  'src/routes/about/+page.svelte': '<h1>About</h1>',
};

/** A page that depends on the visitor's cookie. */
const PERSONAL = {
  'src/routes/me/+page.server.js': "export const load = ({ cookies }) => ({ name: cookies.get('name') ?? 'nobody' });",
  'src/routes/me/+page.svelte': '<script>let { data } = $props();</script><h1>{data.name}</h1>',
};

function write(folder, files) {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
}

function project(t, more) {
  const folder = emptyFolder(t);
  write(folder, { ...APP, ...more });
  install(folder);
  for (const name of ['@sveltejs', 'svelte', 'vite']) symlinkSync(join(MODULES, name), join(folder, 'node_modules', name), 'dir');
  return folder;
}

const build = (cwd) => promisify(execFile)(process.execPath, [VITE, 'build'], { cwd });

/** Runs a server of Vite until it has printed the address of this name. */
async function serve(t, cwd, command, name, port = '0') {
  const server = spawn(process.execPath, [VITE, command, '--port', port], { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => server.kill());
  let printed = '';
  server.stdout.on('data', (data) => (printed += stripVTControlCharacters(`${data}`)));
  const [, url] = await until('the server listens', () => new RegExp(`${name}: +(http\\S+)\n`).exec(printed));
  return { url, stop: () => Promise.all([once(server, 'exit'), server.kill()]) };
}

async function visit(context, url) {
  const page = await context.newPage();
  page.on('pageerror', (error) => console.error(`in the page: ${error.stack}`));
  await page.goto(url);
  return page;
}

async function addNote(page, count) {
  await page.click(`button:text("${count - 1} notes")`);
  await page.waitForSelector(`button:text("${count} notes")`);
}

const untilCached = (page, url) => until(`${url} is cached`, () => page.evaluate(async (url) => {
  const { active } = await navigator.serviceWorker.ready;
  return active.state === 'activated' && Boolean(await caches.match(url, { ignoreVary: true }));
}, url));

test('in development, its devices sync and have a cloud peer', { skip }, async (t) => {
  const folder = project(t);
  const { url, stop } = await serve(t, folder, 'dev', 'laptop');
  const { context } = await Browser.start(t, folder);
  const laptop = await visit(context, url);
  await addNote(laptop, 1);
  const phone = await visit(context, url.replace('laptop', 'phone'));
  await addNote(phone, 2);
  await laptop.waitForSelector('button:text("2 notes")');
  const status = await phone.evaluate(async () => (await (await import('/src/lib/db.js')).opening).account.status());
  assert.equal(status.address, 'ws://cloud.rhizome.invalid');
  await stop();
});

test('a build that renders on a server loads without it, and caches nothing personal', { skip }, async (t) => {
  const folder = project(t, PERSONAL);
  await build(folder);
  assert.doesNotMatch(readFileSync(join(folder, '.svelte-kit/output/client/offline.js'), 'utf8'), /version\.json/);
  const { url, stop } = await serve(t, folder, 'preview', 'Local');
  const { context } = await Browser.start(t, folder);
  await context.addCookies([{ name: 'name', value: 'Ana', url }]);
  const page = await visit(context, url);
  await addNote(page, 1);
  await untilCached(page, url);
  const manifest = await page.evaluate(async () => (await fetch(document.querySelector('[rel=manifest]').href)).json());
  assert.equal(manifest.name, 'notes');
  await page.click('a');
  await untilCached(page, `${url}about`);
  await page.goto(`${url}me`);
  await untilCached(page, `${url}me`);
  await page.reload();
  assert.equal(await page.innerText('h1'), 'Ana');
  assert.equal((await page.goto(`${url}missing`)).status(), 404);

  await stop();
  for (const [path, heading] of [['about?a=1', 'About'], ['me', 'nobody'], ['never/visited', 'Notes']]) {
    await page.goto(url + path);
    assert.equal(await page.innerText('h1'), heading);
  }
  await addNote(page, 2);
});

test('a static build below a path brings its visited pages into a new version', { skip: nightly || skip }, async (t) => {
  const folder = project(t, {
    'vite.config.js': viteConfig("{ adapter: adapter({ pages: 'site/app' }), paths: { base: '/app' } }"),
    'src/routes/+layout.js': 'export const prerender = true;',
  });
  await build(folder);
  assert.match(readFileSync(join(folder, 'site/app/offline.js'), 'utf8'), /\.wasm"/);
  const first = await serve(t, folder, 'preview', 'Local');
  const url = first.url.replace(/\/?$/, '/');
  const { context } = await Browser.start(t, folder);
  const cacheNames = (page) => page.evaluate(() => caches.keys());
  let page = await visit(context, `${url}about`);
  await untilCached(page, `${url}about`);
  const [old] = await cacheNames(page);
  await first.stop();

  write(folder, { 'src/routes/about/+page.svelte': '<h1>New</h1>' });
  await build(folder);
  const second = await serve(t, folder, 'preview', 'Local', new URL(url).port);
  await page.goto(url);
  await until('the new version waits', () => page.evaluate(async () => Boolean((await navigator.serviceWorker.ready).waiting)));
  await second.stop();
  await page.close();
  // A page outside the scope does not keep the old version in use.
  page = await context.newPage();
  await page.route('**/outside', (route) => route.fulfill({ contentType: 'text/html', body: '' }));
  await page.goto(new URL('/outside', url).href);
  await until('the old version is gone', async () => !(await cacheNames(page)).includes(old));
  await page.goto(`${url}about`);
  assert.equal(await page.innerText('h1'), 'New');
  await page.goto(url);
  await addNote(page, 1);
});

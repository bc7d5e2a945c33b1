// Home, search and live updates, then an open tab and the bookmark across restarts of the pod.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, stat } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { Tab, launch, skip } from './browser.js';
import { Pod, ROOT, until } from './pod.js';

const TYPED = 'typed while the pod was stopped';

test('a tab finds content, and keeps working after a restart', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  await pod.run('import', 'markdown', join(ROOT, 'examples/notes-sample'), '--yes');
  const tab = await Tab.open(await launch(t), pod);
  await pod.run('data', 'set', 'notes/soup', 'title=Radish soup', 'body=Boil water.');
  await tab.sees('Radish soup');
  await tab.audit('home-recent');
  await t.test('search ranks, highlights and forgives a typo', () => search(tab));
  await t.test('text typed during an outage is saved', (t) => restart(t, tab, pod));
  await t.test('a tab that was closed meanwhile shows its text', () => leftover(tab, pod));
  await t.test('the bookmark signs in, with a new key each time', () => bookmark(tab, pod));
});

async function search(tab) {
  await tab.go('Notes');
  await tab.page.keyboard.press('Control+k');
  await tab.field('Search everything').waitFor();
  await tab.page.keyboard.type('radish');
  await tab.root.locator('.results:not([aria-busy]) mark').first().waitFor();
  await tab.audit('search');
  await tab.page.keyboard.press('Enter');
  await tab.root.getByRole('article').getByText('Boil water.').waitFor();
  await tab.page.goBack();
  assert.equal(await tab.field('Search everything').inputValue(), 'radish');
  await tab.fill({ 'Search everything': 'radsh' });
  await tab.sees('with a similar spelling');
}

async function restart(t, tab, pod) {
  await tab.go('Home');
  await tab.click(/^Radish soup/, 'Edit');
  await tab.field('Text').waitFor();
  const { origin, port } = new URL(tab.page.url());
  await pod.stop('SIGKILL');
  await tab.sees('Disconnected');
  await tab.fill({ Text: TYPED });

  // Another program on the port gets neither text nor token, and its replies are not believed.
  const requests = [];
  const standIn = createServer(async (request, response) => {
    const body = await buffer(request).catch(() => '');
    requests.push([request.url, request.headers.authorization, body.includes(TYPED)]);
    response.end('{"ok":true,"data":{}}');
  });
  const release = () => standIn.close().closeAllConnections();
  t.after(release);
  await once(standIn.listen(port, '127.0.0.1'), 'listening');
  await until('the tab has tried twice', () => requests.length >= 4);
  for (const request of requests) assert.deepEqual(request, ['/tunnel', undefined, false]);
  await tab.sees('Disconnected');
  release();

  await pod.start();
  const stored = async () => (await pod.run('data', 'get', 'notes/soup')).document.fields.body;
  await until('the text is saved', async () => (await stored()) === TYPED);
  assert.equal((await fetch(`${origin}/session`, { method: 'POST' })).status, 410);
  await tab.click('Done');
  await tab.page.waitForURL((url) => url.origin !== origin);
  await tab.root.getByRole('article').getByText(TYPED).waitFor();
  assert.deepEqual(tab.errors, []);
}

async function leftover(tab, pod) {
  await tab.click('Edit');
  await tab.field('Text').waitFor();
  const url = tab.page.url();
  await pod.stop();
  await tab.fill({ Text: 'left behind' });
  tab.page.once('dialog', (warning) => warning.accept());
  await tab.page.goto('about:blank');
  await pod.start();
  await pod.link();
  await tab.page.goto(url);
  assert.equal(await tab.field('Unsaved note').inputValue(), 'left behind');
  await tab.audit('leftover-draft');
}

async function bookmark(tab, pod) {
  const file = join(pod.dir, 'run/console.html');
  for (const path of [file, join(pod.dir, 'run/console.json')]) {
    assert.equal((await stat(path)).mode & 0o077, 0, path);
  }
  const used = /url=([^"]+)/.exec(await readFile(file, 'utf8'))[1];
  for (const [url, text] of [
    [pathToFileURL(file).href, 'Radish soup'],
    [used, 'Sign in to your pod'],
    [pathToFileURL(file).href, 'Radish soup'],
  ]) {
    await tab.page.evaluate(() => localStorage.clear());
    await tab.page.goto(url, { waitUntil: 'commit' });
    await tab.sees(text);
  }
  await pod.stop();
  assert.match(await readFile(file, 'utf8'), /Rhizome is not running/);
}

// The console's guards: sign-in, foreign origins, file paths and script-bearing content.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, readFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { Pod, folderWith, until } from './pod.js';

async function send(base, path, { method = 'POST', token, headers, body = {} } = {}) {
  const all = {
    'content-type': 'application/json',
    ...(token && { authorization: `Bearer ${token}` }),
    ...headers,
  };
  const sent = request(base, { path, method, headers: all, agent: false });
  const [response] = await once(
    sent.end(['POST', 'PUT'].includes(method) ? JSON.stringify(body) : undefined),
    'response',
  );
  const content = await text(response);
  return {
    status: response.statusCode,
    headers: response.headers,
    data: content.startsWith('{') && JSON.parse(content).data,
  };
}

const signIn = (link, headers) => send(link, '/session', { headers, body: { key: link.split('#key=')[1] } });

test('only the owner token, from the console’s own origin, reaches the pod', async (t) => {
  const pod = await Pod.withIdentity(t);
  const link = await pod.link();
  const app = await pod.run('app', 'grant', 'org.example.todo');
  assert.equal((await signIn(link, { origin: app.address })).status, 403);
  const { token } = (await signIn(link)).data;
  assert.equal((await signIn(link)).status, 403, 'a key works once');
  assert.equal((await send(link, '/v1/status', { token })).data.identity.name, 'Ana');

  const { port } = new URL(link);
  const foreign = [
    { origin: app.address },
    { origin: 'null' },
    { host: `other.example:${port}` },
    { host: `todo.localhost:${port}` },
  ];
  const routes = [
    'POST /session',
    'POST /v1/status',
    'POST /transfers',
    'GET /transfers/a/b',
    'PUT /transfers/a/b',
    'DELETE /transfers/a',
  ];
  for (const [method, path] of routes.map((route) => route.split(' '))) {
    for (const options of [{}, { token: app.token }, ...foreign.map((headers) => ({ token, headers }))]) {
      assert.equal(
        (await send(link, path, { method, ...options })).status,
        403,
        `${method} ${path} ${JSON.stringify(options)}`,
      );
    }
  }
  assert.equal((await send(app.address, '/v1/console.open', { token: app.token })).status, 403);
  assert.equal(
    (await send(link, '/v1/data.ls', { token, headers: { 'rhizome-identity': 'another' } })).status,
    409,
  );

  await pod.stop();
  await pod.start();
  assert.equal(
    (await send(await pod.link(), '/v1/status', { token })).status,
    403,
    'the token ends with the process',
  );
});

test('a subscription needs the token, and reports changes in a space', async (t) => {
  const pod = await Pod.withIdentity(t);
  await pod.run('space', 'create', 'Trip');
  const link = await pod.link();
  const subscribe = async (token) => {
    const [socket, lines] = [new WebSocket(`ws://${new URL(link).host}/subscription`), []];
    const call = { method: 'console.watch', body: '{}' };
    socket.onopen = () => socket.send(JSON.stringify({ token, call }));
    socket.onmessage = ({ data }) => lines.push(JSON.parse(data));
    await until('the pod responds', () => lines.length > 0);
    return lines;
  };
  assert.equal((await subscribe('wrong'))[0].error.code, 'permission-denied');
  const lines = await subscribe((await signIn(link)).data.token);
  assert.deepEqual(lines.splice(0)[0], { event: 'changed' });
  await pod.run('data', 'set', 'plans/food', 'text=Pizza', '--space', 'Trip');
  await until('the change is reported', () => lines.length > 0);
});

test('the browser gets a key of its own, and the printed link stays valid', async (t) => {
  const pod = await Pod.empty(t);
  const BROWSER = join(
    await folderWith('bin', { browser: '#!/bin/sh\nprintf %s "$1" > "$0.tmp" && mv "$0.tmp" "$0.url"\n' }),
    'browser',
  );
  await chmod(BROWSER, 0o700);
  const { url } = JSON.parse(await pod.output(['open'], { BROWSER })).data;
  await until('the browser has started', () => existsSync(`${BROWSER}.url`));
  assert.equal((await signIn(await readFile(`${BROWSER}.url`, 'utf8'))).status, 200);
  assert.equal((await signIn(url)).status, 200);
});

test('a page reaches no file outside its transfers, and none outlives a crash', async (t) => {
  const pod = await Pod.withIdentity(t);
  const link = await pod.link();
  const { token } = (await signIn(link)).data;
  const status = async (path, body, method) => (await send(link, path, { token, body, method })).status;
  const { id } = (await send(link, '/transfers', { token })).data;
  const outside = await folderWith('outside', { 'note.md': 'text', 'index.html': '' });
  for (const path of [outside, `${id}/${outside}`, `${id}/..`]) {
    for (const request of [{ kind: 'markdown', path }, ['markdown', path, null]]) {
      assert.equal(await status('/v1/import.plan', request), 400);
      assert.equal(await status('/v1/import.apply', request), 400);
    }
    assert.equal(await status('/v1/backup.create', { to: path }), 400);
    assert.equal(await status('/v1/snapshot.export', { to: `${path}/backup.car` }), 400);
    assert.equal(await status('/v1/console.export', { to: `${path}/export.zip` }), 400);
    assert.equal(await status('/v1/console.pin.export', { name: 'disk', to: `${path}/backup.car` }), 400);
  }
  assert.equal(await status('/v1/import.plan', ['markdown', outside, null]), 400);
  assert.equal(await status('/v1/app.install', { name: 'app', folder: outside }), 403);
  assert.equal(await status('/v1/console.folder.add', { dir: outside }), 403);
  for (const method of ['is_vault', 'notes']) assert.equal(await status(`/v1/console.folder.${method}`, { dir: outside }), 403);
  assert.equal(await status('/v1/recovery.restore', { words: '', folders_to: outside }), 403);
  assert.equal(await status('/v1/pin.add', { name: 'disk', location: { address: outside } }), 403);
  assert.equal(await status('/v1/console.pin.bucket', { name: 'disk', bucket: { address: outside } }), 400);
  assert.equal(await status('/v1/console.backup.read', { name: 'disk', root: '', words: '', to: outside }), 403);
  assert.equal(await status(`/transfers/${id}/..%2Fescaped`, {}, 'PUT'), 400);

  assert.equal(await status(`/transfers/${id}/page.html`, {}, 'PUT'), 200);
  const { headers } = await send(link, `/transfers/${id}/page.html`, { token, method: 'GET' });
  assert.deepEqual(
    [headers['content-type'], headers['content-disposition']],
    ['application/octet-stream', 'attachment'],
  );
  const uploaded = join(pod.dir, 'run/console', id, 'page.html');
  await pod.stop('SIGKILL');
  assert.ok(existsSync(uploaded));
  await pod.start();
  assert.ok(!existsSync(uploaded));
});

test('script-bearing content stays text, and another site cannot use the console', { skip }, async (t) => {
  const requests = [];
  const server = createServer(({ url }, response) => {
    requests.push(url);
    response.setHeader('content-type', 'text/html').end('<title>Another site</title>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const site = `http://127.0.0.1:${server.address().port}`;
  const [markup, script] = ['<img src=x onerror=ran=1>', '<script>ran=1</script>'];
  const vault = await folderWith('vault', {
    [`${markup}.md`]: [
      script,
      `<iframe src="${site}/frame"></iframe>`,
      '[one](javascript:ran=1) [two](JaVa&#83;cript:ran=1) [three](data:text/html,x)',
      `![tracker](${site}/pixel)`,
      '![drawing](drawing.svg)',
      '[page](page.html)',
    ].join('\n\n'),
    'drawing.svg': `<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9">${script}<image href="${site}/svg"/></svg>`,
    'page.html': script,
  });
  const pod = await Pod.withIdentity(t, markup);
  await pod.run('data', 'set', `${markup}/${markup}`, JSON.stringify({ [markup]: script }));
  const browser = await launch(t);
  const tab = await Tab.open(browser, pod);
  const { page } = tab;
  await tab.go('Import');
  await tab.choose('Choose a folder', vault);
  await tab.dialog('Import vault').click('Import 1 document', 'notes');
  await tab.click(/^<img src=x/);
  const article = page.getByRole('article');
  await article.getByText(script).waitFor();
  assert.deepEqual(await article.getByRole('link').allTextContents(), [`${site}/frame`, 'tracker', 'page']);
  assert.match(await article.locator('img[src]').getAttribute('src'), /^data:image\/svg\+xml/);
  assert.equal(await readFile(await tab.download('page'), 'utf8'), script);
  await tab.audit('markup-note');
  await tab.go('Data');
  await tab.click(/^<img src=x/);
  await page.getByRole('cell', { name: script }).click();
  await tab.dialog(`${markup}/${markup}`).click('History');
  await tab.dialog(`${markup}/${markup}`).sees(script);
  assert.equal(await page.locator('body :is(script, iframe, [onerror])').count(), 0);
  assert.deepEqual([await page.evaluate(() => globalThis.ran), requests, tab.errors], [undefined, [], []]);

  // The policy would also stop a bug in the page.
  await assert.rejects(
    page.evaluate((html) => (document.body.innerHTML = html), markup),
    /TrustedHTML/,
  );
  await assert.rejects(page.evaluate((url) => fetch(url, { mode: 'no-cors' }), site));
  assert.deepEqual(requests, []);

  const { origin } = new URL(page.url());
  const foreign = await page.context().newPage();
  await foreign.goto(site);
  assert.deepEqual(await foreign.evaluate(() => [document.cookie, localStorage.length]), ['', 0]);
  await assert.rejects(
    foreign.evaluate((url) => fetch(`${url}/session`, { method: 'POST', body: '{}' }), origin),
  );
  await Promise.all([
    foreign.waitForEvent('requestfailed', (failed) => failed.url() === `${origin}/`),
    foreign.evaluate(
      (src) => document.body.append(Object.assign(document.createElement('iframe'), { src })),
      origin,
    ),
  ]);

  await foreign.close();
  await page.reload();
  await tab.sees(markup);
  await page.evaluate(() => localStorage.clear());
  await page.reload();
  await tab.sees('Sign in to your pod');
  tab.errors = [];
  await tab.audit('signed-out');
});

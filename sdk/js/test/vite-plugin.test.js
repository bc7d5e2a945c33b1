// Where the Vite plugin cannot do all of its work, it says so and does the rest.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import * as vite from 'vite';
import { rhizome } from '../src/dev/vite.js';
import { emptyFolder } from './browser/build.js';

/** The settings of a small app, and the plugin's warnings. */
function project(t, options) {
  const [root, warnings] = [emptyFolder(t), []];
  writeFileSync(join(root, 'index.html'), '<title>An app</title><script type="module" src="/main.js"></script>');
  writeFileSync(join(root, 'main.js'), 'document.title = "Loaded";');
  const warn = (text) => text.includes('rhizome') && warnings.push(text);
  const customLogger = { ...vite.createLogger('silent'), warn };
  return { root, warnings, settings: { root, customLogger, logLevel: 'warn', configFile: false, plugins: [rhizome(options)] } };
}

test('in middleware mode it warns once a browser loads a page', async (t) => {
  const { warnings, settings } = project(t);
  const server = await vite.createServer({ ...settings, appType: 'custom', server: { middlewareMode: true, ws: false } });
  const http = createServer(server.middlewares).listen(0, '127.0.0.1');
  t.after(() => Promise.all([server.close(), http.close().closeAllConnections()]));
  await once(http, 'listening');
  assert.deepEqual(warnings, []);
  for (const path of ['@vite/client', 'main.js', '@vite/client']) {
    assert.ok(await (await fetch(`http://127.0.0.1:${http.address().port}/${path}`)).text());
  }
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /middleware mode/);
});

test('a build without a page says that it gets no service worker', async (t) => {
  const scripts = (entry) => ({ rollupOptions: { input: entry } });
  const library = (entry) => ({ lib: { entry, formats: ['es'] } });
  const server = (entry) => ({ ssr: entry });
  for (const [kind, options, count] of [[scripts, {}, 1], [scripts, { offline: false }, 0], [library, {}, 0], [server, {}, 0]]) {
    const { root, warnings, settings } = project(t, options);
    await vite.build({ ...settings, build: kind(join(root, 'main.js')) });
    assert.equal(warnings.filter((text) => text.includes('no service worker')).length, count);
  }
});

// Two people edit one text in CodeMirror.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { eventually } from '../spaces-support.js';
import { Browser, program } from './chromium.js';

const skip = !program && 'Chromium is not installed';

const APP = `import { EditorView } from '@codemirror/view';
  import { collaborate } from '@rhizome/sdk/codemirror';
  import { testCluster } from '@rhizome/sdk/test';
  const cluster = await testCluster({ people: 2 });
  const errors = [];
  const [ana, ben] = [cluster.a, cluster.b].map((db) => {
    const options = { presence: db.presence('notes/1'), onError: (it) => errors.push(it.message) };
    const extensions = [
      collaborate(db.doc('notes/1'), 'body', options),
      EditorView.exceptionSink.of(options.onError),
    ];
    return new EditorView({ parent: document.body, doc: 'not part of the note', extensions });
  });
  Object.assign(globalThis, cluster, { ana, ben, errors });`;

test('editors merge concurrent edits and show cursors', { skip }, async (t) => {
  const stdin = { contents: APP, resolveDir: fileURLToPath(new URL('.', import.meta.url)) };
  const { outputFiles } = await build({ stdin, bundle: true, format: 'esm', write: false });
  const { context, site } = await Browser.start(t);
  const page = await context.newPage();
  await page.goto(site.origin);
  await page.addScriptTag({ type: 'module', content: outputFiles[0].text });
  await page.waitForFunction('globalThis.ben');
  const run = (code) => page.evaluate(code);
  const shows = (text) => eventually(() => run('[ana, ben].map((it) => `${it.state.doc}`)'), text);
  const stored = (db) => run(`${db}.doc('notes/1').get().then(({ data }) => data.body)`);

  await run('ana.focus()');
  await page.keyboard.type('milk 🥛 tea');
  await shows(Array(2).fill('milk 🥛 tea'));

  // Ana has two cursors, and Ben edits between them.
  await run(`net.partition([a], [b]);
    ana.dispatch({ changes: [{ from: 0, insert: 'oat ' }, { from: 11, insert: '!' }] });
    ben.dispatch({ changes: { from: 5, to: 7, insert: 'and' }, selection: { anchor: 6 } });`);
  await eventually(() => stored('a'), 'oat milk 🥛 tea!');
  await eventually(() => stored('b'), 'milk and tea');
  await run('net.heal()');
  await shows(Array(2).fill('oat milk and tea!'));
  assert.equal(await run('ben.state.selection.main.head'), 10);
  await eventually(() => run(`ana.posAtDOM(ana.dom.querySelector('.cm-peer[data-name=b]'))`), 10);

  await run(`a.doc('notes/1').set({ body: 'one\\r\\ntwo' }).then(() => {})`);
  await shows(Array(2).fill('one\ntwo'));
  await run(`ben.dispatch({ changes: { from: 7, insert: '.' } }); ben.destroy()`);
  await eventually(() => stored('a'), 'one\r\ntwo.');
  await page.waitForSelector('.cm-peer', { state: 'detached' });
  await run(`a.doc('notes/1').delete().then(() => {})`);
  await eventually(() => run('ana.state.doc.length'), 0);
  assert.deepEqual(await run('errors'), []);
});

// Hooks that no example uses, in a page.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { emptyFolder, esbuild, install } from './build.js';
import { Browser, program } from './chromium.js';

const FILES = {
  'index.html': '<!doctype html><main></main><script type="module" src="/main.js"></script>',
  'style.css': '',
  'main.js': `import { createElement } from 'react';
    import { createRoot } from 'react-dom/client';
    import { Rhizome } from '@rhizome/sdk';
    import { useDoc, useQuery, useText } from '@rhizome/sdk/react';
    globalThis.db = (await Rhizome.open()).connect('org.example.test');
    function Note({ path }) {
      const { doc, isLoading, error } = useDoc(path && db.doc(path));
      return isLoading ? 'loading' : (error?.code ?? doc?.data.text ?? 'missing');
    }
    function Row() {
      return useQuery(db.collection('notes')).docs.length;
    }
    function Field() {
      return createElement('textarea', { ref: useText(db.doc('notes/a/b'), 'text', ({ code }) => (document.title = code)) });
    }
    const root = createRoot(document.querySelector('main'));
    globalThis.show = (path) => root.render(createElement(Note, { path }));
    globalThis.rows = (n) => root.render(Array.from({ length: n }, (_, key) => createElement(Row, { key })));
    globalThis.field = () => root.render(['stays', createElement(Field, { key: 0 })]);
    const watch = db.watch.bind(db);
    globalThis.watches = 0;
    db.watch = (...asked) => {
      const end = watch(...asked);
      watches += 1;
      return () => end((watches -= 1));
    };
    show(undefined);`,
};

test('hooks follow one thing, and then another, all with one listener', { skip: !program && 'no Chromium' }, async (t) => {
  const folder = emptyFolder(t);
  install(folder);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text);
  const browser = await Browser.start(t, await esbuild(folder));
  const page = await browser.context.newPage();
  await page.goto(browser.site.origin);
  const steps = [
    [() => {}, 'loading'],
    [() => show('notes/1'), 'missing'],
    [() => db.batch().set(db.doc('notes/1'), { text: 'milk' }).set(db.doc('notes/2'), { text: 'tea' }).commit(), 'milk'],
    [() => show('notes/2'), 'tea'],
    [() => db.doc('notes/2').delete(), 'missing'],
    [() => show('notes/__reserved__'), 'invalid-argument'],
    [() => show('notes/1'), 'milk'],
    [() => show('notes/a/b'), 'invalid-argument'],
    [() => rows(2), '11'],
    [() => rows(3), '111'],
    [() => rows(1), '1'],
    [() => Promise.all([rows(2), db.doc('notes/3').set({})]), '22'],
  ];
  for (const [act, shown] of steps) {
    await page.evaluate(act);
    await page.waitForSelector(`main:text-is("${shown}")`);
  }
  assert.equal(await page.evaluate('watches'), 1);
  await page.evaluate('field()');
  await page.waitForFunction("document.title === 'invalid-argument' && watches === 0");
  assert.equal(await page.textContent('main'), 'stays');
});

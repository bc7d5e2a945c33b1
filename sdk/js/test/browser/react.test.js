// Hooks that no example uses, in a page.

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
    import { useDoc } from '@rhizome/sdk/react';
    globalThis.db = (await Rhizome.open()).connect('org.example.test');
    function Note({ path }) {
      const { doc, isLoading, error } = useDoc(path && db.doc(path));
      return isLoading ? 'loading' : (error?.code ?? doc?.data.text ?? 'missing');
    }
    const root = createRoot(document.querySelector('main'));
    globalThis.show = (path) => root.render(createElement(Note, { path }));
    show(undefined);`,
};

test('useDoc follows a document, and then another', { skip: !program && 'no Chromium' }, async (t) => {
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
  ];
  for (const [act, shown] of steps) {
    await page.evaluate(act);
    await page.waitForSelector(`main:text-is("${shown}")`);
  }
});

// One form in React, Vue and Svelte, from typing to sign-out.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { compile } from 'svelte/compiler';
import { eventually } from '../spaces-support.js';
import { Browser, program } from './chromium.js';

const FORMS = {
  react: `import { createElement as h, useState } from 'react';
    import { createRoot } from 'react-dom/client';
    import { useDoc, useReduction, useText } from '@rhizome/sdk/react';
    function Form() {
      const [id, setId] = useState('react');
      const ref = db.doc('notes/' + id);
      const onChange = ({ target }) => ref.update({ title: target.value });
      return h('div', null,
        h('input', { value: useDoc(ref).doc?.data.title ?? '', onChange }),
        h('textarea', { ref: useText(ref, 'body') }),
        h('button', { onClick: () => setId('other') }, useReduction(clicks).state));
    }
    createRoot(document.querySelector('#react')).render(h(Form));`,
  vue: `import { createApp, h, ref } from 'vue';
    import { useQuery, useReduction, useText } from '@rhizome/sdk/vue';
    createApp({ setup() {
      const id = ref('vue');
      const note = () => db.doc('notes/' + id.value);
      const { docs } = useQuery(() => db.collection('notes').where('id', '==', id.value));
      const [body, { state }] = [useText(note, 'body'), useReduction(clicks)];
      const onInput = ({ target }) => db.batch().update(note(), { title: target.value }).commit();
      return () => [
        h('input', { value: docs.value[0]?.data.title, onInput }),
        h('textarea', { ref: body }),
        h('button', { onClick: () => (id.value = 'other') }, state.value)];
    } }).mount('#vue');`,
  svelte: `${compile(`<script>
      import { docStore, reductionStore, text } from '@rhizome/sdk/svelte';
      let id = $state('svelte');
      const ref = $derived(db.doc('notes/' + id));
      const note = $derived(docStore(ref));
      const count = reductionStore(clicks);
      const oninput = ({ target }) => ref.set({ title: target.value }, { merge: true });
    </script>
    <input value={$note.doc?.data.title} {oninput} />
    <textarea use:text={{ ref, field: 'body' }}></textarea>
    <button onclick={() => (id = 'other')}>{$count.state}</button>`, { name: 'Form' }).js.code}
    import { mount } from 'svelte';
    mount(Form, { target: document.querySelector('#svelte') });`,
};

async function openNotes(ids) {
  await globalThis.open();
  const { db, rhizome } = globalThis;
  for (const id of ids) await db.doc(`notes/${id}`).set({ id, title: 'AZ', body: id });
  const [from, on] = [[db.stream('clicks')], { click: (count) => count + 1 }];
  globalThis.clicks = rhizome.reduce({ name: 'clicks', version: 1, from, init: 0, on });
  document.body.innerHTML = ids.map((id) => `<div id="${id}"></div>`).join('');
}

async function checkForm(page, name, clicks) {
  const stdin = { contents: FORMS[name], resolveDir: fileURLToPath(new URL('.', import.meta.url)) };
  const { outputFiles } = await build({ stdin, bundle: true, write: false });
  await page.addScriptTag({ content: outputFiles[0].text });
  const find = (tag) => page.locator(`#${name} ${tag}`);
  const [input, area, button] = ['input', 'textarea', 'button'].map(find);
  const shown = () => Promise.all([input.inputValue(), area.inputValue(), button.textContent()]);
  const stored = () => page.evaluate(`db.doc('notes/${name}').get().then(({ data }) => data)`);
  await eventually(shown, ['AZ', name, `${clicks}`]);
  await input.evaluate((element) => (element.focus(), element.setSelectionRange(1, 1)));
  await page.keyboard.type('b');
  await eventually(async () => (await stored()).title, 'AbZ');
  await page.keyboard.type('cdefg');
  await area.fill('typed');
  await eventually(stored, { id: name, title: 'AbcdefgZ', body: 'typed' });
  await page.evaluate(`db.stream('clicks').emit('click')`);
  await eventually(shown, ['AbcdefgZ', 'typed', `${clicks + 1}`]);
  await button.dispatchEvent('click');
  await eventually(shown, ['AZ', 'other', `${clicks + 1}`]);
}

/** Writes during an input event, and resolves with the title that React shows before the reply. */
async function writeInEvent(isRefused) {
  const { db } = globalThis;
  const ref = db.doc('notes/other');
  const batch = db.batch().update(ref, { title: 'typed' });
  if (isRefused) batch.update(db.doc('notes/missing'), { title: '' });
  addEventListener('input', () => batch.commit().catch(() => {}), { once: true });
  document.body.dispatchEvent(new Event('input', { bubbles: true }));
  if (!isRefused) ref.update({ title: 'replaced' });
  await Promise.resolve();
  return document.querySelector('#react input').value;
}

test('a form in each framework', { skip: !program && 'no Chromium' }, async (t) => {
  const browser = await Browser.start(t);
  const page = await browser.tab();
  const names = Object.keys(FORMS);
  await page.evaluate(openNotes, [...names, 'other']);
  for (const [at, name] of names.entries()) {
    await t.test(`${name} keeps the caret and follows changes`, () => checkForm(page, name, at));
  }

  await t.test('a typed value disappears if its write fails or is overwritten', async () => {
    for (const [isRefused, title] of [[true, 'AZ'], [false, 'replaced']]) {
      assert.equal(await page.evaluate(writeInEvent, isRefused), 'typed');
      for (const name of names) await eventually(() => page.inputValue(`#${name} input`), title);
    }
  });

  await t.test('signing out erases the storage, even if another tab uses it', async () => {
    const other = await browser.tab();
    await other.evaluate('open()');
    await page.evaluate('rhizome.erase({ force: true })');
    await assert.rejects(other.evaluate(`db.collection('notes').count()`), /signed out/);
    assert.deepEqual(await page.evaluate('indexedDB.databases()'), []);
  });
});

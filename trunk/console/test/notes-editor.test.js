// The note editor in Chromium: checkboxes, pictures, position and undo.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { PHONE, Tab, launch, skip } from './browser.js';
import { closeEditor, editNote, editorText, picture, typeAtEnd } from './notes.js';
import { Pod, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

const TRIP = '- [ ] tent\n- [x] stove\n\n1. [ ] book the ferry\n\n![[map.svg|240]]\n\n```\n- [ ] code ![[map.svg]]\n```\n\nNotes:';
const section = (_, at) =>
  `## Day ${at}\n\n${'We walked along the river. '.repeat(at % 7 + 1)}\n\n- [ ] stamp ${at}\n${at % 10 ? '' : '\n![[map.svg]]\n'}`;
const VAULT = { 'Trip.md': TRIP, 'Journal.md': Array.from({ length: 120 }, section).join('\n'), 'map.svg': picture('teal') };

test('the editor shows checkboxes and pictures, and keeps position and undo', { skip }, async (t) => {
  const [pod, vault, browser] = await Promise.all([Pod.withIdentity(t), folderWith('Vault', VAULT), launch(t)]);
  await pod.run('folder', 'add', vault, '--notes');
  const tab = await Tab.open(browser, pod);
  const read = (name) => readFile(join(vault, name), 'utf8').catch(() => '');
  const fileIs = (name, text) => until(`${name} is ${text}`, async () => (await read(name)) === text);
  await runSteps(t, [inPlace, undo, position, onPhone], { pod, tab, browser, fileIs });
  assert.deepEqual(tab.errors, []);
});

async function inPlace({ tab, fileIs }) {
  const [editor, { keyboard }] = [tab.field('Text'), tab.page];
  await tab.go('Notes');
  await tab.click(/^Trip/, 'Edit');
  await tab.seesImage(editor.locator('img[src]'));
  assert.equal(await editor.getByRole('checkbox').count(), 3);
  assert.deepEqual((await editor.innerText()).match(/\[ \].*|!\[.*/g), ['[ ] code ![[map.svg]]'], 'only code is source');
  await tab.audit('notes-in-place');
  await tab.field('tent').check();
  await tab.field('stove').uncheck();
  await fileIs('Trip.md', TRIP.replace('[ ] tent', '[x] tent').replace('[x] stove', '[ ] stove'));
  await tab.click('Undo', 'Undo');
  await fileIs('Trip.md', TRIP);
  await editor.locator('img[src]').click();
  await editor.getByText('map.svg|240').waitFor();
  await tab.seesImage(editor.locator('img[src]'));

  for (const key of ['Control+Home', 'End', 'Enter']) await keyboard.press(key);
  await keyboard.type('pegs');
  await keyboard.press('Control+Shift+Enter');
  assert.ok(await tab.field('pegs').isChecked());
  assert.equal(await editorText(tab), TRIP.replace('tent', 'tent\n- [x] pegs'));
  while (await tab.control('Undo').isEnabled()) await tab.click('Undo');
  await fileIs('Trip.md', TRIP);
}

async function undo({ tab, fileIs }) {
  await typeAtEnd(tab, ' bring cash');
  await closeEditor(tab);
  await tab.field('tent').check();
  const ticked = TRIP.replace('[ ]', '[x]');
  await fileIs('Trip.md', `${ticked} bring cash`);
  await tab.click(/^Journal/);
  await tab.root.getByRole('heading', { name: 'Day 63' }).waitFor();
  await editNote(tab, /^Trip/);
  await tab.field('Text').press('Control+z');
  await fileIs('Trip.md', ticked);
  await tab.click('Done', 'Edit', 'Redo');
  await closeEditor(tab);
  await fileIs('Trip.md', `${ticked} bring cash`);
}

/** Waits until a heading is near the top of the window. */
const isAtTop = (tab, heading) =>
  until('the heading keeps its place', async () => {
    const box = await heading.boundingBox();
    return box && Math.abs(box.y - 150) < 70;
  });

async function position({ tab, fileIs }) {
  const { page } = tab;
  const [read, edited] = [page.getByRole('heading', { name: 'Day 63' }), page.locator('.cm-line', { hasText: 'Day 63' })];
  await tab.go('Notes');
  await tab.click(/^Journal/);
  await tab.seesImage(page.locator('article img').last());
  await read.evaluate((heading) => scrollBy(0, heading.getBoundingClientRect().top - 150));
  await tab.click('Edit');
  await isAtTop(tab, edited);
  await page.keyboard.type('!');
  await isAtTop(tab, edited);
  const text = await editorText(tab);
  assert.ok(Math.abs(text.search(/!(?!\[)/) - text.indexOf('Day 63')) < 30, 'the cursor is on screen');
  await page.keyboard.press('Backspace');
  await closeEditor(tab);
  await isAtTop(tab, read);
  await fileIs('Journal.md', VAULT['Journal.md']);
}

async function onPhone({ pod, browser, fileIs }) {
  const tab = await Tab.blank(browser, PHONE, { hasTouch: true });
  await tab.signIn(pod);
  await position({ tab, fileIs });
  await tab.click('Edit');
  await tab.field('stamp 63').tap();
  await fileIs('Journal.md', VAULT['Journal.md'].replace('[ ] stamp 63', '[x] stamp 63'));
  await tab.control('Undo').tap();
  await fileIs('Journal.md', VAULT['Journal.md']);
  await tab.audit('notes-long');
}

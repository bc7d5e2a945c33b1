// Notes in Chromium, on a synced vault.

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { editNote, editorText, typeAtEnd } from './notes.js';
import { Pod, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

const ICON = '<svg xmlns="http://www.w3.org/2000/svg" width="20" height="20"><circle cx="10" cy="10" r="7"/></svg>';
const VAULT = {
  'Shopping.md': [
    '---\nfor: "[[Soup]]"\ntags: [home]\n---',
    '- [ ] leeks\n- [x] ==fresh== bread ![[icon.svg]]\n',
    '> [!tip] Market\n> See [[soup#Method]] and [[Stalls]]. Area $\\pi r^2$.[^1] #errands\n',
    '![[Soup#Method]]\n\n[^1]: Roughly\n',
  ].join('\n').replaceAll('\n', '\r\n'),
  'kitchen/Soup.md': '# Soup\n\nFor rainy days.\n\n## Method\n\nSimmer slowly.\n',
  'icon.svg': ICON,
};

test('a vault is read, linked and edited without losing text', { skip }, async (t) => {
  const [pod, vault, browser] = await Promise.all([Pod.withIdentity(t), folderWith('Vault', VAULT), launch(t)]);
  await pod.run('folder', 'add', vault, '--notes');
  const tab = await Tab.open(browser, pod);
  const read = (name) => readFile(join(vault, name), 'utf8').catch(() => '');
  const fileHas = (name, text) => until(`${name} has ${text}`, async () => (await read(name)).includes(text));
  await runSteps(t, [tick, rename, write, survive], { pod, tab, vault, read, fileHas });
  assert.deepEqual(tab.errors, []);
});

async function tick({ tab, fileHas }) {
  await tab.go('Notes');
  await tab.click(/^Shopping/);
  await tab.field('leeks').check();
  await fileHas('Shopping.md', VAULT['Shopping.md'].replace('[ ]', '[x]'));
  for (const part of ['img[src]', 'math', '.embed p', 'a.missing']) await tab.root.locator(`article ${part}`).waitFor();
  await tab.audit('notes-reader');
  await tab.confirm('Stalls', 'Create Stalls?', 'Create note');
  await tab.click('Done');
  await tab.field('Links to this note').getByText('Shopping').click();
  await tab.click('#errands');
  await editNote(tab, /^Shopping/);
  const form = await tab.openDialog('Add property');
  await form.fill({ Name: 'budget', Value: '20' });
  await form.click('Save');
  await fileHas('Shopping.md', 'tags: [home]\r\nbudget: 20\r\n---');
}

async function rename({ tab, vault, read, fileHas }) {
  await tab.click('Folders', /^Vault/, /^kitchen/);
  await editNote(tab, /^Soup/);
  await tab.fill({ Title: 'Stew' });
  await tab.field('Title').press('Enter');
  await fileHas('kitchen/Stew.md', '# Stew\n');
  for (const link of ['"[[Stew]]"', 'See [[Stew#Method]]', '![[Stew#Method]]']) await fileHas('Shopping.md', link);
  await writeFile(join(vault, 'kitchen/Stew.md'), (await read('kitchen/Stew.md')).replace('rainy', 'cold'));
  await typeAtEnd(tab, 'Add salt.');
  await until('the editor has both edits', async () => /cold.*Add salt/s.test(await editorText(tab)));
  await tab.click('Done');
  const form = await tab.openDialog('Move to folder', /^Move .*Stew/);
  await form.fill({ Folder: 'winter' });
  await form.click('Move');
  await fileHas('winter/Stew.md', 'Add salt.');
}

async function write({ tab, pod, fileHas }) {
  const { keyboard } = tab.page;
  await tab.click('Recent', 'New note', 'Done');
  await tab.sees('No note open');
  await tab.click('Folders', /^Vault/);
  await tab.root.getByRole('heading', { name: 'Vault' }).waitFor();
  await tab.click('New note');
  await tab.fill({ Title: 'Plan' });
  await keyboard.type('\n- a\n');
  await keyboard.press('Tab');
  await keyboard.press('Control+b');
  await keyboard.type('b');
  await keyboard.press('End');
  await keyboard.type(' [[sho');
  await tab.root.getByRole('option', { name: 'Shopping' }).click();
  await tab.field('Text').evaluate((editor, svg) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([svg], 'dot.svg', { type: 'image/svg+xml' }));
    editor.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, composed: true, cancelable: true }));
  }, ICON);
  await fileHas('Plan.md', '- a\n\t- **b** [[Shopping]]\n![dot.svg](attachments/');
  await tab.audit('notes-editor');
  await tab.confirm(/^Remove .*dot.svg/, /^Remove .*dot.svg/, 'Remove');
  await until('the link is removed', async () => !(await editorText(tab)).includes('dot.svg'));
  await tab.click('Done');
  await tab.root.getByText('Attachments', { exact: true }).waitFor({ state: 'detached' });
  assert.equal((await pod.run('data', 'query', 'notes')).documents.length, 4, 'the abandoned note was not stored');
}

async function survive({ tab, pod, read, fileHas }) {
  const [{ page }, profile] = [tab, tab.page.context()];
  const tea = `notes/vault-${(await pod.ask('files.folders')).folders[0].id}-tea`;
  await pod.run('data', 'set', tea, 'title=Tea', 'body=green tea\n');
  await tab.click(/^Tea/);
  await page.getByRole('article').getByText('green tea').waitFor();
  await tab.click('Edit');
  const typeOffline = async (where, text) => {
    await where.field('Text').waitFor();
    await profile.setOffline(true);
    await typeAtEnd(where, text);
    await where.sees('Your text is kept in this browser');
  };
  await typeOffline(tab, 'honey');
  const url = page.url();
  page.once('dialog', (dialog) => dialog.accept());
  await page.goto('about:blank');
  await pod.run('data', 'update', tea, 'body=black tea\n');
  await profile.setOffline(false);
  await page.goto(url);
  await fileHas('Tea.md', 'honey');
  await until('the editor has the draft', async () => (await editorText(tab)) === 'black tea\nhoney');

  // The tab that stays open takes over the draft of one that closes.
  const other = Object.assign(new Tab(), { page: await profile.newPage() });
  await other.page.goto(url);
  await typeOffline(other, ', lemon');
  await other.page.close();
  await pod.run('data', 'delete', tea);
  await profile.setOffline(false);
  await tab.sees('The note was deleted. Your text is saved as a copy');
  await tab.click('Tea (my copy)');
  await tab.field('Text').getByText('lemon').waitFor();
  await typeAtEnd(tab, ', ice');
  await tab.click('Done');
  const history = await tab.openDialog('History');
  await fileHas('Tea (my copy).md', 'black tea\nhoney, lemon, ice');
  await history.root.getByText(/^Created/).click();
  await history.click('Restore this version');
  await until('the first version is back', async () => (await read('Tea (my copy).md')).endsWith('lemon'));
  assert.deepEqual(await page.evaluate(() => Object.keys(localStorage).filter((key) => key.includes('draft'))), []);
}

// The screens that the journey does not cover.

import assert from 'node:assert/strict';
import { readFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { editorText, typeAtEnd } from './notes.js';
import { Pod, ROOT, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

const PICTURE = join(ROOT, 'examples/notes-sample/images/garden.svg');

test('screens', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  await pod.run('data', 'set', 'plans/old', 'title=Oldest', 'body=a\r\nb');
  await pod.run('data', 'delete', 'plans/old');
  const tab = await Tab.open(await launch(t), pod);
  const steps = [table, documents, deleted, notes, apps, identities, folders, backup];
  await runSteps(t, steps, tab, pod, t);
});

async function table(tab, pod) {
  const rows = Array.from({ length: 120 }, (_, n) => `${n},Plant ${n},${n % 3},${n % 2 === 0}`);
  const file = join(
    await folderWith('tables', { 'plants.csv': ['id,name,bed no.,watered', ...rows].join('\n') }),
    'plants.csv',
  );
  await tab.go('Import');
  await tab.choose('Choose files', file);
  await tab.click('Import 120 documents', 'plants', 'bed no.');
  await tab.top.locator('[aria-sort=ascending]').waitFor();
  const names = tab.top.getByRole('cell', { name: /^Plant / });
  const seen = await names.allTextContents();
  for (const range of ['51–100', '101–120']) {
    await tab.click('Next');
    await tab.sees(range);
    seen.push(...(await names.allTextContents()));
  }
  assert.equal(new Set(seen).size, 120, 'pages neither skip nor repeat rows with equal values');
  await tab.click('Filter');
  await tab.fill({ Field: 'id', Value: '111' });
  await tab.field('Condition').selectOption('is more than');
  await tab.click('Apply');
  await until('eight rows match', async () => (await names.count()) === 8);
  await tab.audit('data');
  await tab.fill({ 'Search this collection': 'plant 77' });
  await until('one row matches', async () => String(await names.allTextContents()) === 'Plant 77');

  await tab.go('Import');
  await tab.audit('import');
  await tab.choose('Choose files', file);
  await tab.sees('Everything is already here');
  await tab.click('Close', 'Undo plants.csv', 'Undo import');
  await tab.sees('Undone');
  assert.equal((await pod.run('status')).storage.documents, 0);
}

async function documents(tab, pod) {
  const original =
    '{"a.b":"dotted","big":9007199254740993,"done":false,"sizes":[1.0,9007199254740993],"title":"Buy oat milk"}';
  const stored = () => pod.output(['data', 'get', 'todos/1', '--app', 'org.example.todo']);
  await pod.run('data', 'set', 'todos/1', original, '--app', 'org.example.todo');
  await tab.go('Data');
  await tab.click(/^todos/, '1');
  const sizes = await tab.field('sizes').inputValue();
  await tab.fill({ title: 'Buy soy milk', 'a.b': 'edited', sizes: '[' });
  await tab.click('Save changes');
  await tab.seesError();
  await tab.audit('document');
  await tab.fill({ sizes: sizes.replace('[', '[7,') });
  await tab.click('Remove field done', 'Save changes', '1', 'History');
  assert.ok(
    (await stored()).includes(
      '{"a.b":"edited","big":9007199254740993,"sizes":[7,1.0,9007199254740993],"title":"Buy soy milk"}',
    ),
  );
  assert.equal(await tab.top.locator('del').first().textContent(), 'oat');
  assert.equal(await tab.top.locator('ins').first().textContent(), 'soy');
  await tab.audit('history');
  await tab.top.getByText(/^Created on/).click();
  await tab.click('Restore this version', '1', 'Delete', 'Delete');
  await tab.sees('No documents found');
  await tab.click('Deleted', /^Restore/);
  await tab.sees('Nothing deleted');
  assert.ok((await stored()).includes(original));

  await tab.page.goBack();
  await tab.click('New document', 'Add a field');
  await tab.fill({ 'Field name': 'title' });
  await tab.click('Add');
  await tab.fill({ ID: '1', title: 'Water the beans' });
  await tab.click('Create');
  await tab.seesError();
  await tab.fill({ ID: '2' });
  await tab.click('Create');
  await tab.sees('Water the beans');
  await tab.sees('Buy oat milk');
}

/** Restores a document from a later page of the trash, and then from its open form. */
async function deleted(tab, pod) {
  await tab.go('Trash');
  const rows = tab.top.getByRole('button', { name: /^Restore/ });
  await tab.click('Show more', 'Show more', 'Restore Oldest');
  await tab.control('Restore Oldest').waitFor({ state: 'detached' });
  assert.equal(await rows.count(), 120);

  await tab.go('Data');
  await tab.click(/^plans/, 'old');
  await tab.fill({ body: 'a\nb\nc' });
  await pod.run('data', 'delete', 'plans/old');
  await tab.click('Save changes');
  await tab.sees('was deleted since you opened it');
  await tab.field('Bring it back').check();
  await tab.click('Save changes');
  await tab.go('Home');
  const { fields } = (await pod.run('data', 'get', 'plans/old')).document;
  assert.deepEqual(fields, { title: 'Oldest', body: 'a\r\nb\r\nc' });
}

async function notes(tab, pod) {
  await tab.go('Notes');
  await tab.audit('notes-empty');
  await tab.click('New note');
  await tab.fill({ Title: 'Seeds', Text: 'beans and peas\n\n' });
  await tab.choose('Attach', PICTURE);
  await until('the picture is inserted', async () => (await editorText(tab)).includes('!['));
  // Leaving the editor saves too.
  await tab.go('Home');
  await tab.click(/^Seeds/);
  await tab.top.getByRole('article').getByText('beans and peas').waitFor();
  await tab.top.locator('article img[src]').waitFor();
  assert.deepEqual(await readFile(await tab.download('Download garden.svg')), await readFile(PICTURE));

  await pod.run('data', 'set', 'notes/bare', 'title=Only a title');
  await tab.click(/^Only a title/);
  await tab.top.getByRole('heading', { name: 'Only a title' }).waitFor();
  await tab.click('Edit');
  await tab.fill({ Text: 'See [[Seeds]]' });
  await tab.click('Done', 'History');
  assert.equal(await tab.top.locator('ins').textContent(), 'See [[Seeds]]');
  await tab.click('Close', 'Seeds');
  await tab.seesImage(tab.top.locator('article img'));

  // A picture that could not be read appears later, although no document changes.
  await tab.page.route('**/file.save', (route) => route.abort(), { times: 2 });
  await tab.page.reload();
  await tab.seesImage(tab.top.locator('article img'));
}

async function apps(tab) {
  await tab.go('Apps');
  await tab.click('Connect an app', 'With a token');
  await tab.fill({ 'App name': 'org.example.todo', Collections: 'todos' });
  await tab.audit('connect-app');
  await tab.click('Create token');
  const headers = {
    authorization: `Bearer ${await tab.top.locator('output').textContent()}`,
    'content-type': 'application/json',
  };
  const address = await tab.top.getByRole('definition').textContent();
  const may = async (method) =>
    (await fetch(new URL(`/v1/${method}`, address), { method: 'POST', headers, body: '{"path":"todos/1"}' }))
      .ok;
  assert.deepEqual([await may('data.get'), await may('data.delete')], [true, false]);
  await tab.click('Done');
  await tab.sees('reads todos');
  const schema = (app, name) => ({ app, revision: 1, collections: { [name]: { title: 'text' } } });
  const lens = { to: schema('org.example.kanban', 'cards'), ops: [{ rename: ['todos', 'cards'] }] };
  const body = JSON.stringify({ schema: schema('org.example.todo', 'todos'), lenses: [lens] });
  await fetch(new URL('/v1/schema.add', address), { method: 'POST', headers, body });
  await tab.sees('cards of org.example.kanban');
  await tab.sees('org.example.todo is set up to show title as todos');
  await tab.sees('org.example.todo can read it');
  await tab.audit('apps');
  await tab.click('Revoke org.example.todo', 'Revoke access');
  await tab.sees('No apps connected');
  assert.equal(await may('data.get'), false);

  await tab.click('Connect an app');
  await tab.fill({ 'Code shown by the app': '123456' });
  await tab.click('Continue');
  const app = new WebSocket(new URL('/v1/consent', address.replace('http', 'ws')));
  app.onopen = () => app.send(JSON.stringify({ app: 'org.example.diary', write: ['days'], code: '123456' }));
  const [consent] = await Promise.all([tab.page.context().waitForEvent('page'), tab.click('Review request')]);
  await consent.getByRole('button', { name: /^Allow/ }).click();
  await tab.page.getByRole('main').getByText('org.example.diary', { exact: true }).waitFor();
  await consent.close();
  await tab.click('Done');
  app.close();
}

async function identities(tab) {
  await tab.go('Settings');
  await tab.click(/^Start new/);
  await tab.fill({ 'Identity name': 'Work' });
  await tab.click('Create identity');
  await tab.go('Notes');
  await tab.sees('No notes yet');
  await tab.go('Settings');
  await tab.click('Switch to Ana');
  await tab.control('Switch to Work').waitFor();
  await tab.audit('settings');
  await tab.click('Run health check');
  await tab.sees(/^OK$/);
  await tab.audit('health');
  await tab.click('Done', 'Verify and repair', 'Start');
  await tab.sees('No damage found');
  await tab.click('Done');
}

async function folders(tab, pod) {
  await pod.run('folder', 'add', await folderWith('Letters', { 'to-ben.txt': 'Dear Ben' }));
  await pod.run('folder', 'wait');
  await tab.go('Status');
  await tab.sees('Synced folders');
  await tab.sees(/^Letters$/);
  await tab.sees(/^notes$/);
  assert.equal(await tab.top.getByText('org.rhizome.files').count(), 0);
}

async function backup(tab, pod, t) {
  await tab.go('Backup');
  await tab.audit('backup');
  const zip = await readFile(await tab.download('Download export'), 'latin1');
  assert.match(zip, /^PK.*documents\.jsonl/s);
  assert.match(zip, /Seeds\.md/);
  await tab.click('Done');
  const file = await tab.download('Download backup');
  await tab.sees('Save your recovery kit too');
  await tab.click('Done', 'Show kit');
  const words = (await readFile(await tab.download('Save as file'), 'utf8')).split('\n')[2];
  await until(
    'no temporary file is left',
    async () => (await readdir(join(pod.dir, 'run/console'))).length === 0,
  );

  const restored = await Pod.empty(t);
  await pod.stop();
  await tab.signIn(restored);
  await tab.click(/^Recover/, 'From a backup');
  await tab.fill({ 'Recovery words': words });
  await tab.field('Backup file').setInputFiles(file);
  await tab.click('Find my data');
  await tab.top.getByRole('checkbox').check();
  await tab.click('Recover', 'Done');
  await tab.go('Notes');
  await tab.click(/^Seeds/, 'Edit');

  // Text that cannot be saved outlives the editor.
  await tab.field('Text').waitFor();
  await restored.stop();
  await typeAtEnd(tab, 'typed after the pod stopped');
  await tab.go('Home');
  await tab.go('Notes');
  await tab.click('Seeds');
  await tab.sees('Your text is kept in this browser');
  assert.match(await editorText(tab), /typed after the pod stopped$/);
}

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
  const preview = tab.dialog('Import plants.csv');
  await preview.click('Import 120 documents', 'plants');
  await tab.click('bed no.');
  await tab.root.locator('[aria-sort=ascending]').waitFor();
  const names = tab.root.getByRole('cell', { name: /^Plant / });
  const seen = await names.allTextContents();
  for (const range of ['51–100', '101–120']) {
    await tab.click('Next');
    await tab.sees(range);
    seen.push(...(await names.allTextContents()));
  }
  assert.equal(new Set(seen).size, 120, 'pages neither skip nor repeat rows with equal values');
  const filter = await tab.openDialog('Filter', 'Add a filter');
  await filter.fill({ Field: 'id', Value: '111' });
  await filter.field('Condition').selectOption('is more than');
  await filter.click('Apply');
  await until('eight rows match', async () => (await names.count()) === 8);
  await tab.audit('data');
  await tab.fill({ 'Search this collection': 'plant 77' });
  await until('one row matches', async () => String(await names.allTextContents()) === 'Plant 77');

  await tab.go('Import');
  await tab.audit('import');
  await tab.choose('Choose files', file);
  await preview.sees('Everything is already here');
  await preview.click('Close');
  await tab.confirm('Undo plants.csv', 'Undo the import of plants.csv?', 'Undo import');
  await tab.sees('Undone');
  assert.equal((await pod.run('status')).storage.documents, 0);
}

async function documents(tab, pod) {
  const original =
    '{"a.b":"dotted","big":9007199254740993,"done":false,"sizes":[1.0,9007199254740993],"title":"Buy oat milk"}';
  const stored = () => pod.output(['data', 'get', 'todos/1', '--app', 'org.example.todo']);
  await pod.run('data', 'set', 'todos/1', original, '--app', 'org.example.todo');
  await tab.go('Data');
  await tab.click(/^todos/);
  const drawer = await tab.openDialog('1', /^Buy \w+ milk$/);
  const sizes = await drawer.field('sizes').inputValue();
  await drawer.fill({ title: 'Buy soy milk', 'a.b': 'edited', sizes: '[' });
  await drawer.click('Save changes');
  await drawer.seesError();
  await drawer.audit('document');
  await drawer.fill({ sizes: sizes.replace('[', '[7,') });
  await drawer.click('Remove field done', 'Save changes');
  await tab.click('1');
  await drawer.click('History');
  assert.ok(
    (await stored()).includes(
      '{"a.b":"edited","big":9007199254740993,"sizes":[7,1.0,9007199254740993],"title":"Buy soy milk"}',
    ),
  );
  assert.equal(await drawer.root.locator('del').first().textContent(), 'oat');
  assert.equal(await drawer.root.locator('ins').first().textContent(), 'soy');
  await drawer.audit('history');
  await drawer.root.getByText(/^Created on/).click();
  await drawer.click('Restore this version');
  await tab.click('1');
  await drawer.confirm('Delete', /^Delete Buy/, 'Delete');
  await tab.sees('No documents found');
  await tab.click('Deleted', /^Restore/);
  await tab.sees('Nothing deleted');
  assert.ok((await stored()).includes(original));

  await tab.page.goBack();
  const form = await tab.openDialog('New document');
  const field = await form.openDialog('Add a field');
  await field.fill({ 'Field name': 'title' });
  await field.click('Add');
  await form.fill({ ID: '1', title: 'Water the beans' });
  await form.click('Create');
  await form.seesError();
  await form.fill({ ID: '2' });
  await form.click('Create');
  await tab.sees('Water the beans');
  await tab.sees('Buy oat milk');
}

/** Restores a document from a later page of the trash, and then from its open form. */
async function deleted(tab, pod) {
  await tab.go('Trash');
  const rows = tab.root.getByRole('button', { name: /^Restore/ });
  await tab.click('Show more', 'Show more', 'Restore Oldest');
  await tab.control('Restore Oldest').waitFor({ state: 'detached' });
  assert.equal(await rows.count(), 120);

  await tab.go('Data');
  await tab.click(/^plans/);
  const drawer = await tab.openDialog('old', 'Oldest');
  await drawer.fill({ body: 'a\nb\nc' });
  await pod.run('data', 'delete', 'plans/old');
  await drawer.click('Save changes');
  await drawer.sees('was deleted since you opened it');
  await drawer.field('Bring it back').check();
  await drawer.click('Save changes');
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
  await tab.root.getByRole('article').getByText('beans and peas').waitFor();
  await tab.root.locator('article img[src]').waitFor();
  assert.deepEqual(await readFile(await tab.download('Download garden.svg')), await readFile(PICTURE));

  await pod.run('data', 'set', 'notes/bare', 'title=Only a title');
  await tab.click(/^Only a title/);
  await tab.root.getByRole('heading', { name: 'Only a title' }).waitFor();
  await tab.click('Edit');
  await tab.fill({ Text: 'See [[Seeds]]' });
  await tab.click('Done');
  const history = await tab.openDialog('History');
  assert.equal(await history.root.locator('ins').textContent(), 'See [[Seeds]]');
  await history.click('Close');
  await tab.click('Seeds');
  await tab.seesImage(tab.root.locator('article img'));

  // A picture that could not be read appears later, although no document changes.
  await tab.page.route('**/file.save', (route) => route.abort(), { times: 2 });
  await tab.page.reload();
  await tab.seesImage(tab.root.locator('article img'));
}

async function apps(tab) {
  await tab.go('Apps');
  const form = await tab.openDialog('Connect an app');
  await form.click('With a token');
  await form.fill({ 'App name': 'org.example.todo', Collections: 'todos' });
  await form.audit('connect-app');
  await form.click('Create token');
  const headers = {
    authorization: `Bearer ${await form.root.locator('output').textContent()}`,
    'content-type': 'application/json',
  };
  const address = await form.root.getByRole('definition').textContent();
  const may = async (method) =>
    (await fetch(new URL(`/v1/${method}`, address), { method: 'POST', headers, body: '{"path":"todos/1"}' }))
      .ok;
  assert.deepEqual([await may('data.get'), await may('data.delete')], [true, false]);
  await form.click('Done');
  await tab.sees('reads todos');
  const schema = (app, name) => ({ app, revision: 1, collections: { [name]: { title: 'text' } } });
  const lens = { to: schema('org.example.kanban', 'cards'), ops: [{ rename: ['todos', 'cards'] }] };
  const body = JSON.stringify({ schema: schema('org.example.todo', 'todos'), lenses: [lens] });
  await fetch(new URL('/v1/schema.add', address), { method: 'POST', headers, body });
  await tab.sees('cards of org.example.kanban');
  await tab.sees('org.example.todo is set up to show title as todos');
  await tab.sees('org.example.todo can read it');
  await tab.audit('apps');
  await tab.confirm('Revoke org.example.todo', 'Revoke org.example.todo?', 'Revoke access');
  await tab.sees('No apps connected');
  assert.equal(await may('data.get'), false);

  await tab.click('Connect an app');
  await form.fill({ 'Code shown by the app': '123456' });
  await form.click('Continue');
  const app = new WebSocket(new URL('/v1/consent', address.replace('http', 'ws')));
  app.onopen = () => app.send(JSON.stringify({ app: 'org.example.diary', write: ['days'], code: '123456' }));
  const [consent] = await Promise.all([tab.page.context().waitForEvent('page'), form.click('Review request')]);
  await consent.getByRole('button', { name: /^Allow/ }).click();
  await tab.page.getByRole('main').getByText('org.example.diary', { exact: true }).waitFor();
  await consent.close();
  await form.click('Done');
  app.close();
}

async function identities(tab) {
  await tab.go('Settings');
  const form = await tab.openDialog(/^Start new/);
  await form.fill({ 'Identity name': 'Work' });
  await form.click('Create identity');
  await tab.go('Notes');
  await tab.sees('No notes yet');
  await tab.go('Settings');
  await tab.click('Switch to Ana');
  await tab.control('Switch to Work').waitFor();
  await tab.audit('settings');
  const health = await tab.openDialog('Run health check', 'Health check');
  await health.sees(/^OK$/);
  await health.audit('health');
  await health.click('Done');
  const repair = await tab.openDialog('Verify and repair');
  await repair.click('Start');
  await repair.sees('No damage found');
  await repair.click('Done');
}

async function folders(tab, pod) {
  await pod.run('folder', 'add', await folderWith('Letters', { 'to-ben.txt': 'Dear Ben' }));
  await pod.run('folder', 'wait');
  await tab.go('Status');
  await tab.sees('Synced folders');
  await tab.sees(/^Letters$/);
  await tab.sees(/^notes$/);
  assert.equal(await tab.root.getByText('org.rhizome.files').count(), 0);
}

async function backup(tab, pod, t) {
  await tab.go('Backup');
  await tab.audit('backup');
  const zip = await readFile(await tab.download('Download export'), 'latin1');
  assert.match(zip, /^PK.*documents\.jsonl/s);
  assert.match(zip, /Seeds\.md/);
  await tab.dialog('Download export').click('Done');
  const file = await tab.download('Download backup');
  await tab.dialog('Download backup').sees('Save your recovery kit too');
  await tab.dialog('Download backup').click('Done');
  const kit = await tab.openDialog('Show kit', 'Rhizome recovery kit');
  const words = (await readFile(await kit.download('Save as file'), 'utf8')).split('\n')[2];
  await until(
    'no temporary file is left',
    async () => (await readdir(join(pod.dir, 'run/console'))).length === 0,
  );

  const restored = await Pod.empty(t);
  await pod.stop();
  await tab.signIn(restored);
  const form = await tab.openDialog(/^Recover/);
  await form.click('From a backup');
  await form.fill({ 'Recovery words': words });
  await form.field('Backup file').setInputFiles(file);
  await form.click('Find my data');
  await form.root.getByRole('checkbox').check();
  await form.click('Recover', 'Done');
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

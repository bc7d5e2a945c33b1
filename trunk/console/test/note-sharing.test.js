// Ana shares notes with Ben and by link. The checks read her disk, his pod and a visitor's page.

import assert from 'node:assert/strict';
import { chmod, readFile, readdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, skip } from './browser.js';
import { skip as skipHttps, startHost } from './host.js';
import { closeEditor, editNote, editorText, picture, typeAtEnd } from './notes.js';
import { launchFor, newPhone } from './phone.js';
import { Pod, ROOT, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

const PHOTO = await readFile(join(ROOT, 'trunk/documents/location/fixtures/located.jpg'));
const PLAN = 'See [[Packing]] %%ask Ben%%\n\n![[hut.jpg]] ![[map.svg]] ![[pin.txt]]\n';
const FRONT_MATTER = '---\nbudget: SECRET\ntags: [SECRET]\n---\n';
const VAULT = {
  'Trip/Plan.md': FRONT_MATTER + PLAN,
  'Trip/Packing.md': 'Boots, as in [[Plan]]\n',
  'Soup.md': 'From the vault',
  'hut.jpg': PHOTO,
  'map.svg': picture('teal'),
  'pin.txt': 'SECRET',
  'later.svg': picture('plum'),
};
const ATTACHED = { 'ticket.svg': picture('navy'), 'booking.txt': 'Room 12' };

test('notes are shared as approved, and return whole', { skip: skip || skipHttps }, async (t) => {
  const vault = await folderWith('Vault', VAULT);
  await chmod(join(vault, 'pin.txt'), 0o600);
  const pods = [startHost(t, await folderWith('app')), Pod.withIdentity(t), Pod.withIdentity(t, 'Ben')];
  const [host, pod, ben] = await Promise.all(pods);
  await pod.addHost(host.invitation);
  await pod.ask('data.set', { path: 'notes/soup', fields: { title: 'Soup', body: 'From the console' } });
  await pod.run('folder', 'add', vault, '--notes');
  await pod.run('space', 'create', 'Family');
  await ben.joinSpace(pod, 'Family');
  await pod.run('folder', 'wait', 'Vault');
  const browser = await launchFor(t, host);
  const [ana, visitor] = [await Tab.open(browser, pod), await newPhone(t, browser, { 'pods.test': host.port })];
  const bensTab = await Tab.open(browser, ben);
  const read = (name) => readFile(join(vault, name), 'utf8').catch(() => undefined);
  const fileIs = (name, text) => until(`${name} is ${text}`, async () => (await read(name)) === text);
  const fileHas = (name, text) => until(`${name} has ${text}`, async () => (await read(name))?.includes(text));
  const steps = [
    ...[joinAndLeaveVault, keepImports, approve, stayLinked, followName, approveLater, linkFolder],
    ...[stopSharing, keepLink, leaveCommentsBehind, holdLaterComments, deleteBoth, removeMember],
  ];
  await runSteps(t, steps, { pod, ben, bensTab, ana, visitor, vault, read, fileIs, fileHas });
  assert.deepEqual([...ana.errors, ...bensTab.errors, ...visitor.errors], []);
});

const shared = async (ben) => (await ben.ask('data.query', { space: 'Family', collection: 'notes' })).documents;

const sharedNote = (ben, title) =>
  until(`Ben has ${title}`, async () => (await shared(ben)).find(({ fields }) => fields.title === title));

async function openNote(tab, title) {
  await tab.go('Notes');
  await tab.sees('No note open');
  await tab.click(title);
  await tab.control('History').waitFor();
}

async function shareForm(ana, title) {
  const form = await ana.openDialog('Share', `Share ${title}`);
  await form.field('Share with').selectOption('Family (Ben)');
  await form.sees('.md (');
  return form;
}

async function share(ana, form) {
  await form.click('Share');
  await ana.root.locator('.note').getByText('Shared · Family').waitFor();
}

async function createLink(dialog, title) {
  await dialog.click('Get a link');
  const form = dialog.dialog(`Link to ${title}`);
  await form.sees('.md (');
  await form.click('Create link');
  const url = await form.field('Link').inputValue();
  await form.click('Done');
  return url;
}

async function visit(visitor, url, text) {
  await visitor.page.goto('about:blank');
  await visitor.page.goto(url);
  await visitor.sees(text);
}

async function withdraw(ana, title) {
  const people = await ana.openDialog('Share', `Share ${title}`);
  await people.confirm('Stop sharing', `Stop sharing ${title}?`, 'Stop sharing');
  await ana.root.waitFor();
}

async function joinAndLeaveVault({ ana, vault, read, fileIs }) {
  await ana.go('Notes');
  const write = async (Title) => {
    await ana.click('New note');
    await ana.fill({ Title });
    await typeAtEnd(ana, Title);
    await closeEditor(ana);
  };
  await write('Diary');
  await ana.click('Folders', /^Vault/);
  await ana.root.getByRole('heading', { name: 'Vault' }).waitFor();
  await write('Memo');
  await fileIs('Memo.md', 'Memo');
  assert.deepEqual((await readdir(vault)).filter((name) => name.endsWith('.md')).sort(), ['Memo.md', 'Soup.md']);

  await openNote(ana, /^Soup From the console/);
  await ana.root.getByRole('article').getByText('From the console').waitFor();
  for (const [choice, text] of [['Vault', 'From the console'], ['None', undefined]]) {
    const form = await ana.openDialog('Move to folder', 'Move Soup');
    await form.field('Vault').selectOption(choice);
    if (!text) await form.sees('This removes 1 file');
    await form.audit('note-move');
    await form.click('Move');
    await fileIs('Soup (2).md', text);
  }
  await ana.root.getByRole('article').getByText('From the console').waitFor();
  assert.equal(await read('Soup.md'), VAULT['Soup.md']);
}

/** The fields are those that 0.2.0 wrote. */
async function keepImports({ ana, pod }) {
  const items = [{ text: 'Milk', checked: false }, { text: 'Eggs', checked: true }];
  await pod.ask('data.set', { path: 'notes/binned', fields: { title: 'Old groceries', body: '', trashed: true } });
  await pod.ask('data.set', { path: 'notes/list', fields: { title: 'Groceries', body: '', items } });
  await ana.go('Notes');
  await editNote(ana, /^Groceries/);
  assert.equal(await ana.control(/^Old groceries/).count(), 0);
  assert.ok(await ana.field('Eggs').isChecked());
  await ana.audit('note-checklist');
  await ana.click('Edit checklist');
  await ana.control('Edit checklist').waitFor({ state: 'detached' });
  assert.equal(await editorText(ana), '- [ ] Milk\n- [x] Eggs\n');
  await closeEditor(ana);
  assert.equal(await ana.field('Milk').count(), 1);
  await ana.fill({ 'Search notes': 'groceries' });
  await ana.sees(/^1 result$/);
  await ana.go('Trash');
  await ana.click('Restore Old groceries');
  await openNote(ana, /^Old groceries/);
}

async function approve({ ana, ben, bensTab, read }) {
  await openNote(ana, /^Plan/);
  const form = await shareForm(ana, 'Plan');
  for (const text of ['hut.jpg (', 'map.svg (', 'pin.txt (private)', 'is shared whole']) await form.sees(text);
  await form.audit('share-note');
  const comments = form.field('Include the hidden comments in notes');
  assert.ok(await comments.evaluate((box) => box.validity.valueMissing));
  await comments.check();
  await form.root.getByText('is shared whole').waitFor({ state: 'detached' });
  await share(ana, form);

  const { fields } = await sharedNote(ben, 'Plan');
  assert.equal(fields.body, PLAN);
  assert.doesNotMatch(JSON.stringify(fields), /SECRET/i);
  assert.deepEqual(fields.attachments.map(({ name }) => name).sort(), ['hut.jpg', 'map.svg']);
  await openNote(bensTab, /^Plan/);
  const saved = await readFile(await bensTab.download('Download hut.jpg'));
  assert.deepEqual([PHOTO, saved].map((it) => it.includes('Zermatt')), [true, false]);
  await bensTab.go('Home');
  assert.equal(await read('Trip/Plan.md'), VAULT['Trip/Plan.md']);
}

async function stayLinked({ ana, ben, fileIs, fileHas }) {
  await ana.field('Links to this note').getByText('Packing').waitFor();
  await ana.root.getByRole('article').locator('a:not(.missing)', { hasText: 'Packing' }).click();
  await ana.field('Links to this note').getByText('Shared · Family').waitFor();
  const retitle = async (Title) => {
    await ana.click('Edit');
    await ana.fill({ Title });
    await closeEditor(ana);
  };
  await retitle('Gear');
  await fileHas('Trip/Plan.md', 'See [[Gear]]');
  await ana.root.getByRole('article').getByRole('link', { name: 'Plan' }).click();
  await ana.root.getByRole('heading', { name: 'Plan', level: 2 }).waitFor();
  await retitle('Tour');
  await fileIs('Trip/Gear.md', 'Boots, as in [[Tour]]\n');
  await fileHas('Trip/Tour.md', FRONT_MATTER);
  await sharedNote(ben, 'Tour');
  await ana.fill({ 'Search notes': 'hut' });
  await ana.sees(/^1 result$/);
  await ana.fill({ 'Search notes': '' });
}

async function followName({ ben, vault }) {
  await rename(join(vault, 'Trip/Tour.md'), join(vault, 'Trip/Hike.md'));
  assert.equal((await sharedNote(ben, 'Hike')).fields.path, 'Trip/Hike.md');
}

async function approveLater({ ana, ben, vault, read }) {
  await writeFile(join(vault, 'Trip/Hike.md'), `${await read('Trip/Hike.md')}\n![[later.svg]]\n`);
  const names = async () => (await sharedNote(ben, 'Hike')).fields.attachments.map(({ name }) => name).sort();
  await ana.sees(/Only you have the current later.svg/);
  await until('Ben has the text', async () => (await sharedNote(ben, 'Hike')).fields.body.includes('later.svg'));
  assert.deepEqual(await names(), ['hut.jpg', 'map.svg']);
  const form = await ana.openDialog('Share attachments');
  await form.sees('pin.txt (private)');
  await form.audit('share-attachments');
  await form.click('Share');
  await until('Ben has the picture', async () => (await names()).join() === 'hut.jpg,later.svg,map.svg');
}

async function linkFolder(world) {
  const { ana, visitor } = world;
  await ana.click('Folders', /^Vault/, /^Trip/);
  await ana.control(/^Hike/).waitFor();
  world.folderLink = await createLink(await ana.openDialog('Share folder', 'Share Trip'), 'Trip');
  await visit(visitor, world.folderLink, 'Gear.md');
  await visitor.sees('Hike.md');
}

async function stopSharing({ ana, ben, visitor, folderLink, read, fileIs, fileHas }) {
  const files = await folderWith('attached', ATTACHED);
  await editNote(ana, /^Hike/);
  await ana.field('Text').press('Control+End');
  await ana.choose('Attach', Object.keys(ATTACHED).map((name) => join(files, name)));
  await ana.control('Download booking.txt').waitFor();
  await closeEditor(ana);
  const people = await ana.openDialog('Share', 'Share Hike');
  await people.confirm('Stop sharing', 'Stop sharing Hike?', 'Stop sharing');
  // The link would gain the two attachments.
  const question = ana.dialog('Update the link to Trip');
  await question.sees('booking.txt');
  await question.click('Update link');
  await ana.root.waitFor();
  await fileHas('Trip/Hike.md', FRONT_MATTER);
  const targets = [...(await read('Trip/Hike.md')).matchAll(/\[(.+?)\]\((attachments.+?)\)/g)];
  assert.deepEqual(targets.map(([, name]) => name), Object.keys(ATTACHED));
  for (const [, name, target] of targets) await fileIs(target, ATTACHED[name]);
  await until('Ben has no note', async () => (await shared(ben)).length === 0);
  await visit(visitor, folderLink, 'Hike.md');
}

async function keepLink({ ana, ben, pod, visitor }) {
  await openNote(ana, /^Diary/);
  const first = await createLink(await ana.openDialog('Share', 'Share Diary'), 'Diary');
  const form = await shareForm(ana, 'Diary');
  await form.sees('Your link keeps working');
  await share(ana, form);
  await sharedNote(ben, 'Diary');
  const second = await createLink(await ana.openDialog('Share', 'Share Diary'), 'Diary');
  await withdraw(ana, 'Diary');
  const sources = (await pod.ask('link.list')).links.filter(({ title }) => title === 'Diary');
  for (const { source, space } of sources) assert.ok(!space && (await pod.ask('data.get', { path: source.note })));
  for (const url of [first, second]) {
    await visit(visitor, url, 'Diary');
    await visitor.root.getByRole('article').getByText('Diary').waitFor();
  }
}

async function leaveCommentsBehind({ ana, ben, pod }) {
  const fields = { title: 'Gift', body: 'A book %%for SECRET #SECRET%%', tags: ['SECRET'] };
  await pod.ask('data.set', { path: 'notes/gift', fields });
  await openNote(ana, /^Gift/);
  const form = await shareForm(ana, 'Gift');
  await form.sees('stays in your private notes');
  await share(ana, form);
  assert.doesNotMatch(JSON.stringify(await sharedNote(ben, 'Gift')), /SECRET/);
  assert.equal((await pod.ask('data.get', { path: 'notes/gift' })).document.fields.body, fields.body);
}

async function holdLaterComments({ ana, ben, pod, vault }) {
  await openNote(ana, /^Memo/);
  await share(ana, await shareForm(ana, 'Memo'));
  await writeFile(join(vault, 'Memo.md'), 'Memo %%later%%');
  await until('the share stalls', async () => (await pod.ask('share.list')).shares.some((it) => /new comments/.test(it.problem)));
  assert.equal((await pod.ask('data.query', { space: 'Family', collection: 'notes' })).documents.some((it) => /later%%/.test(it.fields.body)), false);
  const people = await ana.openDialog('Share', 'Share Memo');
  await people.click('Share its comments, now and later');
  await people.sees('Changes follow');
  await people.click('Done');
  await until('Ben has the comment', async () => (await sharedNote(ben, 'Memo')).fields.body.includes('later'));
}

async function deleteBoth({ ana, ben, fileIs, fileHas }) {
  const { path } = await sharedNote(ben, 'Memo');
  const question = await ana.openDialog('Delete note', 'Delete Memo?');
  for (const text of ['deleted for you and Ben', 'also deletes your file Memo.md']) await question.sees(text);
  await question.audit('delete-shared-note');
  await question.click('Delete for everyone');
  await ana.control(/^Memo/).waitFor({ state: 'detached' });
  await ana.page.getByRole('button', { name: 'Undo' }).click();
  await ana.control(/^Memo.*Shared · Family/s).waitFor();
  await sharedNote(ben, 'Memo');
  await until('Ben edits it', () => ben.ask('data.update', { space: 'Family', path, fields: { body: 'Memo by Ben' } }));
  await fileHas('Memo.md', 'by Ben');

  await openNote(ana, /^Memo/);
  await ana.confirm('Delete note', 'Delete Memo?', 'Delete for everyone');
  await fileIs('Memo.md', undefined);
  await until('Ben has lost it', async () => (await shared(ben)).every((it) => it.path !== path));
  assert.equal(await ana.control(/^Memo/).count(), 0);
}

async function removeMember({ ana, ben, bensTab: tab, pod }) {
  await openNote(ana, /^Hike/);
  const form = await shareForm(ana, 'Hike');
  await form.field('Include the hidden comments in notes').check();
  await form.root.getByText('is shared whole').waitFor({ state: 'detached' });
  await share(ana, form);
  const { path } = await sharedNote(ben, 'Hike');
  await openNote(tab, /^Hike/);
  const question = await tab.openDialog('Delete note', 'Delete Hike?');
  await question.sees('keeps their private original');
  await question.click('Cancel');
  await tab.click('Edit');
  await tab.seesImage(tab.field('Text').locator('img[src]').first());
  await pod.run('space', 'remove', 'Family', 'Ben', '--yes');
  await until('Ben is removed', async () => (await ben.ask('space.list')).spaces[0].state !== 'active');
  await typeAtEnd(tab, ' Bye');
  await tab.sees('Your text is saved as a copy');
  await closeEditor(tab);
  const own = (await ben.ask('data.query', { collection: 'notes' })).documents;
  const left = (await ben.ask('data.get', { space: 'Family', path })).document;
  const names = ({ fields }) => fields.attachments.map(({ name }) => name);
  assert.deepEqual(own.map(names), [names(left)]);
  for (const title of [/^Hike \(my copy\)/, /^Hike.*Shared · Family/s]) {
    await openNote(tab, title);
    assert.equal(await readFile(await tab.download(/^Download .*booking.txt/), 'utf8'), ATTACHED['booking.txt']);
  }
}

// Shared spaces: one person uses the console, the other the command line.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { NativePod } from '../../../sdk/js/test/native.js';
import { Tab, launch, skip } from './browser.js';
import { Pod, folderWith, until } from './pod.js';
import { freePort } from './ports.js';
import { runSteps } from './steps.js';

const TRIP = ['--space', 'Trip'];
const NAME = '<b>Ben</b>';

const textOf = (pod, ...args) =>
  pod.run('data', 'get', ...args).then(({ document }) => document.fields.text, () => undefined);

const openTab = (tab, name) => tab.root.locator('.tabs').getByRole('button', { name }).click();

test('spaces: invites, shared data, proposals, members and the inbox', { skip }, async (t) => {
  const [ana, ben] = await Promise.all([Pod.withIdentity(t), Pod.withIdentity(t, NAME)]);
  const host = await Pod.configured(t, { browsers: `127.0.0.1:${await freePort()}` }, '--host');
  await ana.addHost((await host.run('admin', 'invite', 'create')).url);
  const tab = await Tab.open(await launch(t), ana);
  await runSteps(t, [invite, share, review, conflicts, unshare, manage, inbox, rejoin], tab, ana, ben, host);
});

async function invite(tab, _ana, ben) {
  await tab.go('Spaces');
  const form = await tab.openDialog('New space');
  await form.fill({ Name: 'Trip' });
  await form.click('Create');
  const offer = await tab.openDialog('Invite', 'Invite to Trip');
  await offer.click('Create invite');
  await ben.run('space', 'join', await offer.field('Invite link').inputValue());
  await offer.click('Done');
  await tab.sees(NAME);
}

async function share(tab, ana, ben) {
  await ana.run('data', 'set', 'plans/route', 'text=By plane to Rome');
  await openTab(tab, 'Data');
  const form = await tab.openDialog('Share', 'Share with Trip');
  await form.field('Collection').selectOption('Personal / plans');
  await form.field('What to share').selectOption('Everything: 1 item, and all that you add');
  await form.sees(`Visible to you and ${NAME}`);
  await form.audit('space-bind');
  await form.click('Share');
  await tab.click('Open plans');
  await until('the plan arrives', () => textOf(ben, 'plans/route', ...TRIP));
  await ben.run('data', 'set', 'plans/food', 'text=Pizza', ...TRIP);
  await tab.sees('Pizza');
  await tab.audit('space-data');
  const question = await tab.openDialog('Leave', 'Leave Trip?');
  await question.click('Leave space');
  await question.sees('You still share plans with this space');
  assert.equal(await question.root.getByText('Leave anyway').count(), 0);
  await question.click('Cancel');
  await tab.go('Data');
  await tab.click(/^plans\s*2$/);
  await tab.sees('Pizza');
  await openTrip(tab);
}

async function review(tab, ana, ben) {
  const set = (path, text) => ({ op: 'set', path, fields: { text } });
  const ops = [set('plans/route', 'By train to Rome'), set('plans/food', 'Chips')];
  const folder = await folderWith('proposal', { 'ops.json': JSON.stringify(ops) });
  await ben.run('proposal', 'create', join(folder, 'ops.json'), '--title', 'Cheaper', ...TRIP);
  await openTab(tab, 'Proposals');
  const proposal = await tab.openDialog('Review Cheaper', 'Cheaper');
  await proposal.root.locator('ins', { hasText: 'train' }).waitFor();
  await proposal.field('plans/food').uncheck();
  await proposal.audit('space-proposal');
  await proposal.click('Accept selected');
  await tab.sees('Accepted by Ana');
  await openTab(tab, 'Data');
  await tab.confirm('Stop sharing all plans', 'Stop sharing all plans?', 'Stop sharing');
  await tab.sees('Members can work on');
  assert.equal(await textOf(ana, 'plans/route'), 'By train to Rome');
  assert.equal(await textOf(ana, 'plans/food'), 'Pizza');
}

async function openTrip(tab) {
  await tab.go('Spaces');
  await tab.click(/^Trip/);
}

/** Ben types in three notes while Ana replaces two and deletes the third. */
async function conflicts(tab, ana, ben, host) {
  const [anas, bens] = [ana, ben].map(({ dir }) => {
    const api = Object.assign(new NativePod(), { folder: dir });
    return (method, id, rest) => api.ask(method, { space: 'Trip', path: `notes/${id}`, ...rest });
  });
  const ids = ['Both', 'Theirs', 'Gone'];
  for (const id of ids) await anas('data.set', id, { fields: { title: id, body: 'tea\n' } });
  await until('Ben has them', () => bens('data.get', 'Gone').catch(() => false));
  await ben.stop();
  await anas('data.update', 'Both', { fields: { body: 'tea\nrice\n', people: 2 } });
  await anas('data.update', 'Theirs', { fields: { body: 'coffee\n' } });
  // The order at the host decides which version is current.
  await anas('data.delete', 'Gone', { wait: 'committed' });
  await host.stop();
  await ben.start();
  await bens('data.update', 'Both', { fields: { people: 3 } });
  for (const text of ['tea\neg', 'tea\neggs\n'])
    for (const id of ids) await bens('text.edit', id, { field: 'body', text });
  await host.start();
  await tab.go('Conflicts');
  const card = (name) =>
    tab.root.locator('.card', { has: tab.page.getByRole('heading', { name, exact: true }) });
  for (const id of ids) await card(id).getByText('eggs').first().waitFor();
  await tab.audit('conflicts');
  const choose = async (id, button, text) => {
    const version = card(id).locator('.versions > div', { hasText: button });
    const chosen = version.filter({ hasText: text });
    const [preview] = await chosen.waitFor().then(() => chosen.locator('.diff').allTextContents());
    const before = JSON.stringify(await anas('conflict.list', id));
    await chosen.getByRole('button').click();
    await until('it is saved', async () => JSON.stringify(await anas('conflict.list', id)) !== before);
    await chosen.waitFor({ state: 'detached' });
    return [preview, (await anas('data.get', id)).document.fields.body];
  };
  const [both, theirs] = ['tea\nrice\neggs\n', 'tea\neggs\n'];
  assert.deepEqual(await choose('Both', 'Keep both', 'eggs'), [both, both]);
  assert.deepEqual(await choose('Theirs', 'Use this', 'eggs'), [theirs, theirs]);
  assert.deepEqual(await choose('Gone', 'Use this', 'eggs'), [`${theirs}\nTitle: Gone`, theirs]);
  await choose('Both', 'Keep both', 'becomes a copy');
  await tab.sees('No conflicts');
  const { documents } = await ana.run('data', 'ls', 'notes', ...TRIP);
  assert.deepEqual(documents.flatMap(({ fields }) => fields.people ?? []).sort(), [2, 3]);
}

async function unshare(tab, ana) {
  await ana.run('space', 'invite', 'Trip');
  await tab.go('Notes');
  await tab.click(/^Theirs/);
  const people = await tab.openDialog('Share', 'Share Theirs');
  const question = await people.openDialog('Stop sharing', 'Stop sharing Theirs?');
  await question.sees('Open invites to Trip stop working');
  await question.click('Stop sharing');
  await until('it is private', () => ana.run('data', 'get', 'notes/Theirs').catch(() => false));
  assert.deepEqual((await ana.run('space', 'show', 'Trip')).invites, []);
}

async function manage(tab, _ana, ben) {
  await openTrip(tab);
  const form = await tab.openDialog(`Permission of ${NAME}`, NAME);
  await form.field('Permission').selectOption('owner');
  await form.click('Save');
  await until('he is an owner', async () => (await ben.run('space', 'show', 'Trip')).role === 'owner');
  await tab.confirm(`Remove ${NAME}`, `Remove ${NAME}?`, 'Remove');
  await until('he is removed', async () => (await ben.run('space', 'show', 'Trip')).state === 'removed');
}

async function inbox(tab, ana, ben) {
  const form = await tab.openDialog('Join a space');
  await form.fill({ 'Invite link': 'rhizome-space:#cut' });
  await form.click('Join');
  await form.sees('incomplete or malformed');
  await form.click('Cancel');
  await tab.click('Inbox');
  const handle = await tab.openDialog('Choose a handle');
  await handle.fill({ Name: 'ana' });
  await handle.click('Save');
  await tab.sees('No invites');
  await ben.run('space', 'create', 'Band');
  await ben.run('space', 'invite', 'Band', '--to', (await ana.run('space', 'handle')).handle);
  await tab.click('Refresh');
  await tab.sees('an anonymous sender');
  await tab.audit('space-inbox');
  await tab.click('Accept');
  await tab.confirm('Leave', 'Leave Band?', 'Leave space');
  await tab.sees('Share with other people');
  assert.deepEqual((await ana.run('space', 'list')).spaces.map(({ name }) => name), ['Trip']);
}

async function rejoin(tab, ana, ben) {
  const link = async (role) => (await ben.run('space', 'invite', 'Band', '--role', role)).link;
  await ana.run('space', 'join', await link('reader'));
  const form = await tab.openDialog('Join a space');
  await form.fill({ 'Invite link': await link('writer') });
  await form.click('Join');
  await (await tab.dialog('Already a member')).sees('writer role was not applied');
}

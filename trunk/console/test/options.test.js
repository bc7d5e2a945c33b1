// Import options, storage by kind, scheduled backups and removing a cloud peer.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { Pod, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

test('import options, storage, scheduled backups and peer removal', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  const tab = await Tab.open(await launch(t), pod);
  await runSteps(t, [importOptions, storage, datedBackups, schedule, removePeer], tab, pod, t);
});

async function importOptions(tab, pod) {
  const folder = await folderWith('tables', { 'sales.csv': 'day;zip\n01/02/2024;10115\n03/04/2024;20095\n' });
  await tab.go('Import');
  await tab.choose('Choose files', join(folder, 'sales.csv'));
  const preview = tab.dialog('Import sales.csv');
  await preview.root.getByText('Options').click();
  const enter = async (label, value) => {
    await preview.field(label).fill(value);
    await preview.field(label).blur();
  };
  await enter('Header line', '0');
  await preview.sees('Import 3 documents');
  await enter('Header line', '');
  await enter('Text encoding', 'no such encoding');
  await preview.seesError();
  await enter('Text encoding', '');
  await enter('Collection', 'orders');
  await preview.field('Date order').selectOption('Day first');
  await preview.field('Type of “zip”').selectOption('Text');
  await preview.sees(/day: \w{3} \d+, 2024.* · zip: 10115/);
  await preview.audit('import-options');
  await preview.click('Import 2 documents', 'Done');
  const stored = await pod.output(['data', 'query', 'orders']);
  assert.match(stored, /2024-02-01/);
  assert.match(stored, /"zip":"10115"/);
}

async function storage(tab, pod) {
  const files = { 'note.md': '![](noise.png)', 'noise.png': randomBytes(1_000_000) };
  await pod.run('import', 'markdown', await folderWith('vault', files));
  await tab.go('Status');
  await tab.sees(/^Attached files\s*1(\.1)? MB$/);
  await tab.audit('status');
}

async function datedBackups(tab, pod) {
  const folder = join(pod.home, 'backups');
  await tab.go('Backup');
  const form = await tab.openDialog('Set up backups', 'Automatic backups');
  await form.fill({ Folder: 'relative', 'Backups to keep': '2' });
  await form.field('How often').selectOption('Every hour');
  await form.click('Save and back up');
  await form.seesError();
  await form.audit('schedule-form');
  await form.fill({ Folder: '~/backups' });
  await form.click('Save and back up');
  await tab.sees(folder);
  await tab.sees('Every hour, keeping 2 backups');
  await pod.run('data', 'set', 'plans/late', 'text=written later');
  await tab.click('Back up now: disk');
  await tab.sees(/^2 backups since/);
  await tab.click('Change: disk');
  await form.fill({ 'Backups to keep': '5' });
  await form.click('Save and back up');
  await tab.sees('Every hour, keeping 5 backups');
  await tab.audit('dated-backups');
  assert.equal((await pod.run('pin', 'history', 'disk')).backups.length, 2);
  await tab.click('Turn off: disk');
  await tab.sees('No automatic backups');
  assert.deepEqual(await readdir(folder), ['rhizome-pins']);
}

async function schedule(tab, pod) {
  const folder = await folderWith('backups');
  await tab.go('Home');
  await pod.run('backup', 'schedule', folder);
  await tab.go('Backup');
  await tab.sees('Use less space for backups');
  const form = await tab.openDialog('Change', 'Automatic backups');
  await form.fill({ 'Backups to keep': '2' });
  await form.click('Save and back up');
  await tab.sees('Every day, keeping 2 backups');

  await rename(folder, `${folder}-unplugged`);
  await tab.confirm('Back up now', 'That did not work', 'Done');
  await tab.go('Home');
  await tab.click('Review backups');
  await tab.sees(/^Failed$/);
  await tab.audit('schedule');
  await rename(`${folder}-unplugged`, folder);
  await tab.click('Back up now');
  await tab.root.getByText(/^Failed$/).waitFor({ state: 'detached' });
  await tab.click('Turn off');
  await tab.sees('No automatic backups');
  const files = await readdir(folder);
  assert.equal(files.length, 2);
  assert.equal((await pod.run('backup', 'verify', join(folder, files[0]))).attachments, 1);
}

async function removePeer(tab, pod, t) {
  const host = await Pod.empty(t, '--host');
  const { peer } = await pod.addHost((await host.run('admin', 'invite', 'create')).url);
  const { name } = peer.device;
  await tab.go('Devices');
  const form = await tab.openDialog(`Remove ${name}`, `Remove ${name}?`);
  await form.fill({ [`Type “${name}” to confirm`]: name });
  await form.audit('peer-remove');
  await form.click('Remove cloud peer');
  await until('the peer is gone', async () => (await pod.run('peer', 'list')).peers.length === 0);
  await tab.sees('No cloud peer');
}

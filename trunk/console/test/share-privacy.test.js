// The Share dialogs name everyone who can read, and send only what the user sees.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { Pod, ROOT, until } from './pod.js';
import { calendar, card, davClient, findRecord, storeOutdated } from './records.js';

const SPACE = ['--space', 'Family'];
const INVITED = '1 person with an open invite';

const LOCATED = join(ROOT, 'trunk/documents/location/fixtures/located.jpg');

const closed = (tab) => tab.page.locator('dialog').first().waitFor({ state: 'detached' });

test('sharing reveals nothing unexpected', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  await pod.run('space', 'create', 'Family');
  await pod.run('space', 'invite', 'Family');
  const world = { pod, dav: await davClient(pod), tab: await Tab.open(await launch(t), pod) };
  await t.test('a cleared note is not shared', () => contacts(world));
  await t.test('an edited occurrence drops the text of its series', () => occurrence(world));
  await t.test('photos are shared without their locations, and withdrawn', () => photos(world));
});

async function chooseFamily(tab, title) {
  const dialog = await tab.openDialog('Share', `Share ${title}`);
  await dialog.field('Share with').selectOption({ label: `Family (${INVITED})` });
  await dialog.sees(`This goes to ${INVITED}`);
  return dialog;
}

async function chooseOccurrence(tab, title, verb) {
  const details = await tab.openDialog(new RegExp(title), title);
  await details.confirm(verb, `${verb} a repeating event`, 'Only this event');
}

async function contacts({ pod, dav, tab }) {
  await storeOutdated(pod, dav, 'Bo');
  await dav('contacts/default/a.vcf', card('Cy', 'NOTE:secret'));
  // These lines are too long for a field, and are stored as an attachment.
  await dav('contacts/default/b.vcf', card('Di', 'NOTE:secret', `X-LONG:${'a'.repeat(100_000)}`));
  const { path } = await findRecord(pod, 'contacts', 'Di');
  await pod.run('data', 'set', path, '{"note": {"$delete": true}}', '--merge');
  await tab.go('Contacts');
  await tab.click(/Cy/);
  const editor = await tab.openDialog('Edit', 'Edit contact');
  await editor.fill({ Note: '' });
  await editor.click('Save');
  await closed(tab);
  assert.doesNotMatch(JSON.stringify(await findRecord(pod, 'contacts', 'Cy')), /secret/);
  for (const name of ['Bo', 'Di']) {
    await tab.click(new RegExp(`${name}$`));
    await tab.page.getByRole('heading', { name, exact: true }).waitFor();
    await (await chooseFamily(tab, name)).click('Share');
    await closed(tab);
    const { fields } = await findRecord(pod, 'contacts', name, ...SPACE);
    assert.match(fields.vcard, /X-KEPT/);
    assert.doesNotMatch(JSON.stringify(fields), /secret|__blob__/);
  }
  await tab.page.reload();
  const deletion = await tab.openDialog('Delete', 'Delete Di?');
  await deletion.sees(`it is deleted for you and ${INVITED}`);
  await deletion.audit('delete-invited');
  await deletion.click('Cancel');
  const people = await tab.openDialog('Share', 'Share Di');
  const stop = await people.openDialog('Stop sharing', 'Stop sharing Di?');
  await stop.sees(`deleted for ${INVITED}`);
  await stop.audit('stop-invited');
  await stop.click('Cancel');
  await people.click('Done');
  await tab.go('Spaces');
  await tab.sees('1 member, 1 invited');
  await tab.click(/^Family/);
  await tab.page.locator('.tabs').getByRole('button', { name: 'Data' }).click();
  const bind = await tab.openDialog('Share', 'Share with Family');
  await bind.sees(`Visible to you and ${INVITED}`);
  await bind.audit('bind-invited');
  await bind.click('Cancel');
}

async function occurrence({ pod, dav, tab }) {
  const lines = ['SUMMARY:Choir', 'DTSTART:20200106T120000Z', 'RRULE:FREQ=WEEKLY'];
  await dav('calendars/default/a.ics', calendar('VEVENT', 'a', [...lines, 'DESCRIPTION:secret']));
  await tab.go('Calendar');
  await chooseOccurrence(tab, 'Choir', 'Edit');
  const editor = tab.dialog('Edit event');
  await editor.fill({ Title: 'Concert', Description: '' });
  await editor.click('Save');
  await closed(tab);
  const [series, concert] = await Promise.all(['Choir', 'Concert'].map((it) => findRecord(pod, 'events', it)));
  assert.doesNotMatch(JSON.stringify(concert), /secret/);
  // Every device derives this id, so that concurrent edits meet in one document.
  const name = `${series.path.slice('events/'.length)}@${Date.parse(concert.fields.recurrenceId.$timestamp)}`;
  assert.equal(concert.path, `events/${createHash('sha256').update(name).digest('hex').slice(0, 32)}`);
  assert.equal(concert.fields.href, undefined);
  await chooseOccurrence(tab, 'Concert', 'Delete');
  await until('it is deleted', async () => !(await findRecord(pod, 'events', 'Concert')));
  assert.match(await dav('calendars/default/a.ics'), /\r\nEXDATE:\d{8}T120000Z\r\n/);
}

async function photos({ pod, tab }) {
  await tab.go('Files');
  await tab.choose('Upload', LOCATED);
  const upload = tab.dialog('Upload 1 file');
  await upload.fill({ Name: 'Holiday' });
  await upload.click('Upload');
  await tab.sees('1 item');
  await pod.ask('files.put', { folder: 'Holiday', path: 'Locked/passport.txt', data: btoa('secret') });
  const share = await chooseFamily(tab, 'Holiday');
  await share.sees('Locked/passport.txt (locked)');
  assert.equal(await share.field('Keep the locations in photos, videos and other files').isChecked(), false);
  await pod.ask('files.put', { folder: 'Holiday', path: 'unseen.txt', data: btoa('later') });
  await share.click('Share');
  await share.sees('have changed since they were listed');
  await share.sees('unseen.txt');
  await share.audit('share-invited');
  await share.click('Share');
  await tab.sees('Changes follow');
  const shared = { space: 'Family', folder: (await pod.ask('share.list')).shares[0].source.target };
  const { entries } = await pod.ask('files.list', { ...shared, recursive: true });
  assert.deepEqual(entries.map(({ path }) => path), ['located.jpg', 'unseen.txt']);
  const { data } = await pod.ask('files.read', { ...shared, version: entries[0].version });
  assert.deepEqual([readFileSync(LOCATED), Buffer.from(data, 'base64')].map((it) => it.includes('Zermatt')), [true, false]);
  const own = await tab.openDialog('Stop sharing', 'Stop sharing Holiday?');
  await own.sees(`This deletes 2 files for ${INVITED} and anyone who joins Family later`);
  await own.field('Also delete the shared copies').uncheck();
  await own.sees('can still see 2 files');
  await own.audit('stop-share');
  await own.click('Cancel');
  await pod.ask('files.put', { ...shared, path: 'added.txt', data: btoa('by a member') });
  await tab.click('All folders', /Shared · Family/);
  const people = await tab.openDialog('Share', 'Share folder');
  await people.sees('Invite for 1 person');
  await people.audit('folder-people');
  const stop = await people.openDialog('Stop sharing', 'Stop sharing Holiday?');
  await stop.sees(`deleted for you and ${INVITED}`);
  await stop.audit('withdraw-folder');
  await stop.click('Stop sharing');
  await closed(tab);
  assert.deepEqual((await pod.run('space', 'show', 'Family')).invites, []);
  assert.deepEqual((await pod.run('space', 'shares')).shares, []);
  assert.deepEqual((await pod.ask('files.trash', shared)).entries, []);
  await tab.click(/Shared · Family/);
  await tab.sees('No files here');
  await tab.click('All folders', /^No longer shared/);
  await tab.sees('1 item');
  await tab.click(/^Holiday/);
  for (const name of [/located\.jpg/, /added\.txt/]) await tab.control(name).waitFor();
  const again = await tab.openDialog('Share', 'Share Holiday');
  await again.field('Share with').selectOption({ label: 'Family (only you so far)' });
}

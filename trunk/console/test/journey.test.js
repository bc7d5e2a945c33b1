// One user's path from the first run to recovery, through the console alone.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, skip } from './browser.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { editNote, editorText } from './notes.js';
import { approve, launchFor, newPhone, restart } from './phone.js';
import { Pod, ROOT, until } from './pod.js';

test(
  'start, import, add a host, link a phone, edit offline, resolve, remove the phone, recover',
  { skip: skip || skipHttps },
  async (t) => {
    const [host, pod] = await Promise.all([startHost(t, await buildApp()), Pod.empty(t)]);
    const browser = await launchFor(t, host);
    const laptop = await Tab.open(browser, pod);
    await startNew(laptop);
    await importVault(laptop);
    await addHost(laptop, host.invitation);
    const kit = await saveKit(laptop);
    await until(
      'the command line agrees that the data is safe',
      async () => JSON.parse(await pod.output(['status'])).warnings.length === 0,
    );
    await laptop.go('Home');
    await until('the console shows the verdict of the API', async () => {
      const { level, sentence } = (await pod.run('status')).safety;
      const lines = await laptop.page.locator('.safety.good').allTextContents();
      return level === 'safe' && lines.some((line) => line.endsWith(sentence));
    });
    const phone = await newPhone(t, browser, { 'pods.test': host.port });
    await linkPhone(laptop, phone);

    // The host is the only connection between the two.
    await host.stop();
    await editPlan(laptop, 'Garden plan for spring', (text) => `${text}\nOrder compost.\n`);
    await laptop.go('Home');
    await laptop.sees('Waiting to sync');
    await laptop.audit('home-offline');
    await editOffline(phone);
    await host.start();
    await laptop.click('Resolve');
    await laptop.sees('Use this version');
    await laptop.audit('conflict');
    const title = await resolveConflict(phone);
    await laptop.sees('No conflicts');
    for (const tab of [phone, laptop]) await seesMergedPlan(tab, title);

    await removePhone(laptop);
    await phone.go('Home');
    await phone.sees('This device was removed');
    await phone.audit('phone-removed');
    await pod.stop();
    await laptop.sees('Disconnected');
    await laptop.audit('disconnected');
    await laptop.signIn(await Pod.empty(t));
    await recover(laptop, kit);
    await seesMergedPlan(laptop, title);
    await laptop.go('Home');
    await laptop.sees('Your data is safe');
    await laptop.sees('Set up automatic backups');
    await laptop.audit('home-recovered');
  },
);

async function startNew(tab) {
  await tab.audit('welcome');
  const form = await tab.openDialog(/^Start new/);
  await form.fill({ 'Identity name': 'Ana', 'Device name': 'laptop' });
  await tab.page.keyboard.press('Enter');
  await tab.sees('Saved on this device only');
  await tab.audit('home-empty');
}

async function importVault(tab) {
  await tab.go('Import');
  await tab.drop(join(ROOT, 'examples/notes-sample'));
  const preview = tab.dialog('Import notes-sample');
  await preview.sees('Import 12 documents');
  await preview.audit('import-preview');
  await preview.click('Import 12 documents', 'notes');
  await tab.click(/^Welcome/, 'Garden plan');
  await seesPicture(tab);
  await tab.audit('note');
}

function seesPicture(tab, alt = 'The four beds') {
  return tab.seesImage(tab.root.getByAltText(alt));
}

async function addHost(tab, invitation) {
  await tab.go('Devices');
  const form = await tab.openDialog('Add a cloud peer');
  await form.fill({ Invitation: invitation });
  await form.click('Add peer');
  await form.sees('It cannot see');
  await form.audit('peer-added');
  await form.click('Done');
  await tab.sees('Online, direct');
  await tab.sees('Kit not checked');
}

async function saveKit(tab) {
  await tab.go('Home');
  const kit = await tab.openDialog('Show kit', 'Rhizome recovery kit');
  const code = await kit.scanQrCode();
  await kit.sees(code);
  await kit.audit('kit');
  const words = await kit.root.getByRole('listitem').allTextContents();
  const peer = await kit.root.locator('dt:text-is("Cloud peer") + dd').textContent();
  assert.equal(words.length, 24);
  await kit.click('I have saved it');
  const labels = await kit.root.getByText(/^Word \d+$/).allTextContents();
  await kit.fill(Object.fromEntries(labels.map((label) => [label, 'incorrect'])));
  await kit.click('Check words');
  await kit.seesError();
  await kit.audit('kit-check');
  await kit.fill(Object.fromEntries(labels.map((label) => [label, words[label.slice(5) - 1]])));
  await kit.click('Check words', 'Done');
  await tab.sees('Your data is safe');
  await tab.go('Backup');
  const trial = await tab.openDialog('Test recovery');
  await trial.fill({ 'Recovery words': code });
  await trial.click('Start test');
  await trial.sees('Recovery works');
  await trial.click('Done');
  return { words: words.join(' '), peer };
}

async function linkPhone(laptop, phone) {
  await laptop.go('Devices');
  const offer = await laptop.openDialog('Link a device');
  const abandoned = await offer.scanQrCode();
  await offer.sees('The phone app comes from pods.test');
  await offer.audit('link-code');
  await offer.click('Close');
  await phone.page.goto(abandoned);
  await phone.sees('The phone app comes from pods.test');
  await phone.audit('phone-welcome-link');
  const form = await phone.openDialog('Link this device');
  await form.click('Link');
  await form.sees('The linking code is not active');
  await form.audit('phone-link-failed');
  await laptop.click('Link a device');
  await phone.page.goto(await offer.scanQrCode());
  await phone.click('Link this device');
  await form.fill({ 'Device name': 'phone' });
  await form.click('Link');
  await form.sees('Type these digits');
  await form.audit('phone-digits');
  await approve(laptop, phone);
  await laptop.audit('devices');
  await laptop.go('Home');
  await laptop.audit('home');
  await phone.audit('phone-home');
  await phone.go('Settings');
  await phone.sees('Ready for offline use');
  await phone.audit('phone-settings');
}

async function editOffline(phone) {
  await restart(phone);
  await editPlan(phone, 'Garden plan with herbs', (text) => text.replace('radish', 'parsley'));
  await phone.sees('no connected device has it');
  await phone.audit('phone-note-offline');
  await phone.click('Edit');
  await phone.field('Text').press('Control+End');
  await phone.choose('Attach', join(ROOT, 'trunk/console/phone/icon.png'));
  await phone.control('Download icon.png').waitFor();
  await restart(phone);
  await phone.sees('Working offline');
  await phone.sees('and 1 file saved only here');
  await phone.audit('phone-home-offline');
}

async function editPlan(tab, title, change) {
  await tab.go('Notes');
  await editNote(tab, /^Garden plan/);
  await tab.fill({ Title: title, Text: change(await editorText(tab)) });
  await tab.click('Done');
  await tab.root.getByRole('heading', { name: title, level: 2 }).waitFor();
}

/** Picks the title that lost, and returns it. */
async function resolveConflict(tab) {
  await tab.click('Resolve');
  await tab.sees('All changes confirmed');
  await tab.sees('Use this version');
  await tab.audit('phone-conflict');
  await tab.root.locator('.diff').nth(1).waitFor();
  const titles = await tab.root.locator('.diff').allTextContents();
  assert.deepEqual(titles.toSorted(), ['Garden plan for spring', 'Garden plan with herbs']);
  await tab.click('Use this version');
  await tab.sees('No conflicts');
  return titles[1];
}

async function seesMergedPlan(tab, title) {
  await tab.go('Notes');
  await tab.click(new RegExp(`^${title}`));
  await tab.root
    .getByRole('article')
    .filter({ hasText: /parsley.*Order compost/s })
    .waitFor();
  await seesPicture(tab);
  await seesPicture(tab, 'icon.png');
}

async function removePhone(tab) {
  await tab.go('Devices');
  const form = await tab.openDialog('Remove phone', 'Remove phone?');
  await form.fill({ 'Type “phone” to confirm': 'phon' });
  await form.click('Remove device');
  await form.seesError();
  await form.audit('remove-device');
  await form.fill({ 'Type “phone” to confirm': 'phone' });
  await form.click('Remove device');
  await tab.go('Timeline');
  await tab.sees(/Garden plan/);
  await tab.audit('timeline');
  await tab.go('Home');
  await tab.sees('on 1 other device');
}

async function recover(tab, kit) {
  const form = await tab.openDialog(/^Recover/);
  await form.fill({ 'Recovery words': kit.words, 'Cloud peer address': kit.peer });
  await form.audit('recover');
  await form.click('Find my data');
  await form.field('laptop').check();
  assert.equal(await form.root.getByRole('checkbox').count(), 1, 'the phone was removed');
  await form.fill({ 'Device name': 'new laptop' });
  await form.audit('recover-found');
  await form.click('Recover');
  await form.sees('Restored 12 documents');
  await form.click('Done');
}

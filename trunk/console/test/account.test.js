// An account on phones alone: sign-up, words, a passkey, linking, removal, signing in, inviting by
// handle, the quota, an export and a change of server.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { skip } from './browser.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { approve, launchFor, newPhone } from './phone.js';
import { Pod, until } from './pod.js';
import { freePort } from './ports.js';
import { LONG, runSteps } from './steps.js';

const APP = 'https://pods.test/app/';

test('an account needs only a phone', { skip: skip || skipHttps }, async (t) => {
  const host = await startHost(t, await buildApp());
  const { url } = await host.run('admin', 'signup', 'create', '--count', '1', '--quota', '8MiB');
  const port = await freePort();
  const settings = { host: true, browsers: `127.0.0.1:${port}`, advertise: ['wss://static.test'] };
  const other = await Pod.configured(t, settings, '--tls-cert', host.cert, '--tls-key', host.key);
  const browser = await launchFor(t, host);
  const open = () => newPhone(t, browser, { 'pods.test': host.port, 'static.test': port });
  const steps = [signUp, saveWords, addPasskey, ...(LONG ? [linkAndRemove] : []), signInByPasskey];
  const more = [...(LONG ? [signInAgainByWords, manage] : []), createSpace, inviteByHandle, exportData, freeFiles, move];
  const world = { t, host, other, url, open, phone: await open(), tablet: LONG && (await open()) };
  await runSteps(t, [...steps, ...more], world);
});

async function signUp({ url, phone }) {
  await phone.page.goto(url);
  await phone.fill({ 'Your name': 'Ana' });
  if (LONG) await phone.audit('account-create');
  await phone.click('Create account');
  await phone.sees('Anyone with these words');
  await phone.audit('account-words');
  await phone.go('Bookmarks');
  const form = await phone.openDialog('New bookmark');
  await form.fill({ Address: 'https://soup.example/', Title: 'Lentil soup' });
  await form.click('Save');
}

async function saveWords(world) {
  const { phone } = world;
  await phone.go('Home');
  await phone.sees('Not recoverable yet');
  await phone.click('Continue');
  world.words = (await readFile(await phone.download('Save as file'), 'utf8')).split('\n')[2];
  await phone.click('I have saved them');
  await phone.sees('Type these words');
  const labels = await phone.root.locator('label').allInnerTexts();
  const answer = async (wordAt) => {
    for (const label of labels) await phone.fill({ [label]: wordAt(label.split(' ')[1] - 1) });
    await phone.click('Check words');
  };
  await answer(() => 'xyz');
  await phone.sees('does not match');
  await answer((at) => world.words.split(' ')[at]);
  await phone.sees('No passkey');
}

async function addPasskey({ phone }) {
  const session = await phone.page.context().newCDPSession(phone.page);
  const can = { hasResidentKey: true, hasUserVerification: true, isUserVerified: true, hasPrf: true };
  await session.send('WebAuthn.enable');
  await session.send('WebAuthn.addVirtualAuthenticator', {
    options: { protocol: 'ctap2', transport: 'internal', ...can },
  });
  await phone.confirm('Add a passkey', 'Add a passkey', 'Add');
  await phone.control('Remove Ana').waitFor();
  // The phone is erased later, so the host must have everything.
  await phone.sees('All changes confirmed');
}

async function linkAndRemove({ url, phone, tablet }) {
  await tablet.page.goto(url);
  await tablet.fill({ 'Your name': 'Ben' });
  await tablet.click('Create account');
  await tablet.sees('link is used up');
  const offer = await phone.openDialog('Link a device');
  await tablet.page.goto(await offer.scanQrCode());
  if (LONG) await offer.audit('account-link');
  const form = await tablet.openDialog('Link this device');
  await form.fill({ 'Device name': 'Tablet' });
  await form.click('Link');
  await approve(phone, tablet);
  await seesBookmark(tablet);
  await phone.audit('account');
  await phone.confirm('Remove Tablet', 'Remove Tablet?', 'Remove');
  await tablet.go('Account');
  await tablet.sees('This device is signed out');
}

async function signInByPasskey({ phone }) {
  await phone.go('Settings');
  const question = await phone.openDialog('Erase this device', 'Erase this device?');
  await question.sees('recovery words or a passkey');
  await question.click('Erase');
  await phone.sees('Welcome to Rhizome');
  if (LONG) await phone.audit('account-welcome');
  assert.equal(phone.page.url(), `${APP}#/`);
  await phone.click('Sign in');
  await phone.fill({ 'Your name': 'Ana', 'Recovery words': `${'abandon '.repeat(23)}art` });
  await phone.click('Sign in');
  await phone.sees('no account for these words');
  if (LONG) await phone.audit('account-sign-in');
  await phone.field('Confirm it is you with').selectOption('passkey');
  await phone.click('Sign in');
  await seesBookmark(phone);
  await phone.go('Account');
  await phone.sees(/kB of 8.4 MB used/);
  await phone.control('Remove First device').waitFor({ state: 'detached' });
}

async function signInAgainByWords({ tablet, words }) {
  await tablet.click('Sign in');
  await tablet.fill({ 'Recovery words': words });
  await tablet.click('Sign in');
  await tablet.sees('Your data is safe');
  await seesBookmark(tablet);
}

async function manage({ open, phone, words }) {
  // Removing one of three admins needs the words.
  const third = await open();
  await third.page.goto(APP);
  await third.click('Sign in');
  await third.fill({ 'Your name': 'Ana', 'Recovery words': words });
  await third.click('Sign in');
  await seesBookmark(third);
  await phone.go('Account');
  const buttons = phone.root.getByRole('button', { name: /^Remove (?!Ana)/ });
  await until('both other admins are listed', async () => (await buttons.count()) === 2);
  const name = await buttons.first().getAttribute('aria-label');
  const removal = await phone.openDialog(name, `${name}?`);
  await removal.click('Remove');
  await removal.fill({ 'Recovery words': words });
  await removal.audit('account-remove');
  await removal.click('Remove');
  await phone.confirm('Remove Ana', 'Remove Ana?', 'Remove');
  await phone.sees('No passkey');
}

async function createSpace({ host, phone }) {
  await phone.go('Spaces');
  const form = await phone.openDialog('New space');
  await form.fill({ Name: 'Trip' });
  await form.click('Create');
  const tenants = async () => (await host.run('admin', 'tenant', 'list')).tenants;
  await until('the space is hosted', async () => (await tenants()).length === 2);
}

/** The handle is on another origin than the app. */
async function inviteByHandle({ t, other, phone }) {
  const cleo = await Pod.withIdentity(t, 'Cleo');
  await cleo.run('peer', 'add', (await other.run('admin', 'invite', 'create')).url);
  const { handle } = await cleo.run('space', 'handle', 'cleo');
  const form = await phone.openDialog('Invite', 'Invite to Trip');
  await form.fill({ Handle: 'nobody@static.test' });
  await form.click('Create invite');
  await form.root.getByText(/^nobody@static.test does not exist/).waitFor();
  await form.fill({ Handle: handle });
  await form.click('Create invite');
  await form.sees('Sent to cleo@static.test');
  await form.click('Done');
  const { items } = await cleo.run('space', 'inbox');
  assert.equal((await cleo.run('space', 'accept', items[0].id)).members.length, 2);
}

async function exportData({ phone }) {
  await phone.go('Settings');
  let downloads = 0;
  phone.page.on('download', () => (downloads += 1));
  await submitAndCancel(await phone.openDialog('Export your data'));
  const archive = await (await phone.openDialog('Export your data')).download('Export');
  const script = "import sys, zipfile; z = zipfile.ZipFile(sys.argv[1]); print(z.namelist(), z.read('documents.jsonl'))";
  assert.match(execFileSync('python3', ['-c', script, archive], { encoding: 'utf8' }), /spaces\/Trip.*Lentil soup/);
  assert.equal(downloads, 1);
}

/** Cancels in the same task, before the operation can finish. */
async function submitAndCancel({ root }) {
  await root.evaluate((dialog) => {
    dialog.querySelector('form').requestSubmit();
    dialog.querySelector('form .actions .quiet').click();
  });
  await root.waitFor({ state: 'detached' });
}

async function freeFiles({ phone }) {
  await phone.go('Files');
  await phone.choose('Upload', [{ name: 'a.bin', mimeType: 'application/octet-stream', buffer: randomBytes(5e6) }]);
  const upload = phone.dialog('Upload 1 file');
  await upload.fill({ Name: 'Holiday' });
  await upload.click('Upload');
  await upload.root.waitFor({ state: 'hidden' });
  await phone.root.getByText('a.bin').first().click();
  await (await phone.dialog('a.bin').openDialog('Delete', 'Delete a.bin?')).click('Delete');
  await until('the server has the file', async () => {
    await phone.go('Home');
    await phone.go('Account');
    await phone.sees('MB used');
    return /5\.\d MB of/.test(await phone.root.innerText());
  });
  const question = await phone.openDialog('Delete history', 'Delete history?');
  await question.click('Delete history');
  await question.root.getByText(/and [45](\.\d)? MB freed/).waitFor();
  await question.click('Done');
}

async function move({ other, url, phone, words }) {
  const { url: link } = await other.run('admin', 'signup', 'create');
  const open = async (to) => {
    const form = await phone.openDialog('Change server', 'Change your server');
    await form.fill({ 'Sign-up link': to, 'Recovery words': words });
    return form;
  };
  const same = await open(url);
  await same.click('Move my account');
  await same.sees('Your account is already at pods.test');
  await same.click('Done');

  // If this move went on, it would open a dialog with its result.
  await submitAndCancel(await open(link));
  const form = await open(link);
  if (LONG) await form.audit('account-move');
  await form.click('Move my account');
  // The private items are copied again after the space has moved, when it is too late to cancel.
  await form.root.evaluate((dialog) => new Promise((resolve) => {
    let hasSpace = false;
    new MutationObserver(() => {
      hasSpace ||= dialog.textContent.includes('Copying space');
      if (hasSpace && dialog.textContent.includes('Copying your private')) resolve(dialog.close());
    }).observe(dialog, { subtree: true, childList: true, characterData: true });
  }));
  await form.sees('Your account is now at static.test');
  await form.click('Done');
  await phone.sees('An encrypted copy of your data is at static.test');
  assert.equal((await other.run('admin', 'tenant', 'list')).tenants.length, 3);
}

async function seesBookmark(tab) {
  await tab.go('Bookmarks');
  await tab.sees('Lentil soup');
}

// An account on phones alone: sign-up, words, a passkey, linking, removal and signing in.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { skip } from './browser.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { approve, launchFor, newPhone } from './phone.js';
import { until } from './pod.js';
import { LONG, runSteps } from './steps.js';

const APP = 'https://pods.test/app/';

test('an account needs only a phone', { skip: skip || skipHttps }, async (t) => {
  const host = await startHost(t, await buildApp());
  const { url } = await host.run('admin', 'signup', 'create', '--count', '1');
  const browser = await launchFor(t, host);
  const open = () => newPhone(t, browser, { 'pods.test': host.port });
  const steps = [signUp, saveWords, addPasskey, ...(LONG ? [linkAndRemove] : []), signInByPasskey];
  const more = LONG ? [signInAgainByWords, manage, createSpace] : [];
  await runSteps(t, [...steps, ...more], { host, url, phone: await open(), tablet: LONG && (await open()) });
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
}

async function signInAgainByWords({ tablet, words }) {
  await tablet.click('Sign in');
  await tablet.fill({ 'Recovery words': words });
  await tablet.click('Sign in');
  await tablet.sees('Your data is safe');
  await seesBookmark(tablet);
}

async function manage({ phone, words }) {
  await phone.go('Account');
  const removal = await phone.openDialog('Remove First device', 'Remove First device?');
  await removal.click('Remove');
  await removal.fill({ 'Recovery words': words });
  await removal.audit('account-remove');
  await removal.click('Remove');
  await phone.confirm('Remove Ana', 'Remove Ana?', 'Remove');
  await phone.sees('No passkey');
  await phone.confirm('Free up space', 'Delete history?', 'Delete history');
  await seesBookmark(phone);
}

async function createSpace({ host, phone }) {
  await phone.go('Spaces');
  const form = await phone.openDialog('New space');
  await form.fill({ Name: 'Trip' });
  await form.click('Create');
  const tenants = async () => (await host.run('admin', 'tenant', 'list')).tenants;
  await until('the space is hosted', async () => (await tenants()).length === 2);
}

async function seesBookmark(tab) {
  await tab.go('Bookmarks');
  await tab.sees('Lentil soup');
}

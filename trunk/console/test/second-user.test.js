// Two users take turns in the phone app, which is open in several tabs.

import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Tab, skip } from './browser.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { launchFor, newPhone } from './phone.js';

const APP = 'https://pods.test/app/';

/** Resolves with the recovery words. */
async function signUp(phone, url, name) {
  await phone.page.goto(url);
  await phone.fill({ 'Your name': name });
  await phone.click('Create account');
  await phone.sees('Anyone with these words');
  return (await readFile(await phone.download('Save as file'), 'utf8')).split('\n')[2];
}

async function anotherTab(phone) {
  const page = await phone.page.context().newPage();
  await page.goto(APP);
  return Object.assign(new Tab(), { page });
}

test('a second user signs in only after erasing', { skip: skip || skipHttps }, async (t) => {
  const host = await startHost(t, await buildApp());
  const { url } = await host.run('admin', 'signup', 'create', '--count', '2');
  const browser = await launchFor(t, host);
  const open = () => newPhone(t, browser, { 'pods.test': host.port });
  const [words, phone] = [await signUp(await open(), url, 'Ben'), await open()];

  // Only a tab from before Ana's sign-up still offers to sign in.
  const early = await anotherTab(phone);
  await early.click('Sign in');
  await early.fill({ 'Your name': 'Ben', 'Recovery words': words });
  await signUp(phone, url, 'Ana');
  await early.click('Sign in');
  await early.sees("holds another account's data");

  const other = await anotherTab(phone);
  await other.sees('Not recoverable yet');
  await phone.go('Settings');
  await phone.confirm('Erase this device', 'Erase this device?', 'Erase');
  for (const tab of [other, phone]) await tab.sees('Welcome to Rhizome');
  await early.click('Sign in');
  await early.sees('Your data is safe');
});

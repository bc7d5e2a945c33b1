// Ana's phone: the app that her provider serves from the package, in Chromium.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { editorText, typeAtEnd } from '../../../console/test/notes.js';
import { launchFor, newPhone, restart } from '../../../console/test/phone.js';
import { FOLDER } from '../../../fediverse/social/test/support/namespace.js';
import { eventually, link } from './commands.js';
import { assertSameFiles } from './folders.js';

const open = (phone, name) => phone.root.getByRole('main').getByRole('link', { name }).first().click();

export async function startPhone(story) {
  const browser = await launchFor(story.t, { cert: join(FOLDER, 'cert.pem') });
  const ports = { 'pods.test': 443, 'new.test': 443, 'other.test': 443 };
  story.phone = await newPhone(story.t, browser, ports);
}

export async function linkPhone({ phone }, pod) {
  await link(pod, async (code) => {
    await phone.page.goto(code.phone.url);
    return showDigits(await phone.openDialog('Link this device'));
  });
  await phone.go('Settings');
  await phone.sees('Ready for offline use');
}

/** Connects the installed app, whose server is gone, to another provider. */
export async function relinkPhone({ phone, laptop, host }) {
  await restart(phone);
  await phone.go('Settings');
  const scanner = await phone.openDialog('Link again', 'Scan the code');
  const form = await scanner.openDialog('Type the code instead', 'Link this device');
  await link(laptop, async ({ words }) => {
    await form.fill({ 'Linking code': words, 'Cloud peer': host.domain });
    return showDigits(form);
  });
}

async function showDigits(form) {
  await form.click('Link');
  await form.sees('Type these digits');
  return form.root.locator('output').textContent();
}

async function openDiary(phone) {
  await phone.go('Notes');
  await phone.click(/^Diary/, 'Edit');
}

/** Adds a line to a note of the vault, and uploads a private and a shared file. */
export async function workOnPhone({ phone, folders }, label) {
  await openDiary(phone);
  await typeAtEnd(phone, `${label} on the phone\n`);
  await phone.click('Done');
  await phone.root.getByRole('article').waitFor();
  folders.Vault['Diary.md'] += `${label} on the phone\n`;
  for (const folder of ['Photos', 'Shared']) {
    const [name, buffer] = [`${label}-phone.raw`, randomBytes(30_000)];
    await phone.go('Files');
    await open(phone, folder);
    await phone.sees('first-laptop.raw');
    await phone.choose('Upload', { name, buffer, mimeType: 'application/octet-stream' });
    await phone.root.getByRole('link', { name }).waitFor();
    folders[folder][name] = buffer;
  }
}

/** Reads the note, and downloads the newest file that a computer added to each folder. */
export async function checkPhone({ phone, folders }) {
  await openDiary(phone);
  await eventually('the diary on the phone', async () =>
    assert.equal(await editorText(phone), folders.Vault['Diary.md']));
  await phone.click('Done');
  for (const folder of ['Photos', 'Shared']) {
    const name = Object.keys(folders[folder]).findLast((path) => /(top|ben)\.raw$/.test(path));
    await phone.go('Files');
    await open(phone, folder);
    await open(phone, name);
    const bytes = await readFile(await phone.dialog(name).download('Download'));
    assertSameFiles({ [name]: bytes }, { [name]: folders[folder][name] });
    await phone.dialog(name).click('Close');
  }
  await phone.go('Home');
  await phone.sees('Your data is safe');
  assert.deepEqual(phone.errors, []);
}

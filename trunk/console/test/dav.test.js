// Creating and revoking a DAV account, and turning on phone access.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { Pod, folderWith } from './pod.js';

test('the displayed settings work until the account is revoked', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  await pod.run('space', 'create', 'Family', '--local');
  const folder = await folderWith('Recipes', { 'soup.txt': 'Leek' });
  await pod.run('folder', 'add', folder, '--name', 'Recipes', '--space', 'Family');
  await pod.run('folder', 'wait');
  // The console reuses this address, so the test stays on loopback.
  await pod.run('dav', 'listen', '127.0.0.1:0');
  await pod.run('dav', 'listen', '--off');

  const tab = await Tab.open(await launch(t), pod);
  await tab.go('Apps');
  const form = await tab.openDialog('Add an account');
  const shown = (label) => form.field(label).textContent();
  await form.fill({ Name: 'tablet' });
  await form.field('Data').selectOption('Shared · Family');
  await form.field('Folder Recipes').check();
  await form.field('Allow changes').uncheck();
  await form.audit('dav-account');
  await form.click('Create account');
  await form.sees('Add CardDAV Address Book');
  const authorization = `Basic ${btoa(`${await shown('User name')}:${await shown('Password')}`)}`;

  await form.click('iOS', 'Turn on phone access');
  await form.sees('Add CalDAV Account');
  const certificate = new X509Certificate(await readFile(join(pod.dir, 'dav-tls.pem')));
  assert.equal(await shown('Certificate fingerprint'), certificate.fingerprint256);
  await form.audit('dav-steps');
  await form.click('DAVx5');
  await form.sees('Login with URL');
  await form.click('Files');
  await form.sees('Add a WebDAV server');
  const url = `${await shown('Address')}Recipes/soup.txt`;
  const send = (method) => fetch(url, { method, headers: { authorization } });
  assert.equal(await (await send('GET')).text(), 'Leek');
  assert.equal((await send('DELETE')).status, 403);

  await form.click('Done');
  await tab.go('Apps');
  await tab.sees('reads contacts, events, calendars, a synced folder');
  await tab.confirm('Revoke tablet', /^Revoke .*tablet/, 'Revoke access');
  await tab.sees('No apps connected');
  assert.equal((await send('GET')).status, 401);
});

// Deleted documents: paging through them, and saving a form whose document is gone.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { Pod, folderWith } from './pod.js';

test('deleted documents come back from a later page, and from an open form', { skip }, async (t) => {
  const pod = await Pod.withIdentity(t);
  await pod.run('data', 'set', 'notes/old', 'title=Oldest', 'body=a\r\nb');
  await pod.run('data', 'delete', 'notes/old');
  const files = Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`${at}.md`, `Note ${at}`]));
  await pod.run('import', 'markdown', await folderWith('vault', files), '--yes');
  const tab = await Tab.open(await launch(t), pod);
  await tab.go('Import');
  await tab.click(/^Undo/, 'Undo import');
  await tab.go('Trash');
  await tab.click('Show more');
  await tab.sees('Oldest');
  await tab.click('Restore Oldest');
  await tab.control('Restore Oldest').waitFor({ state: 'detached' });
  assert.equal(await tab.top.getByRole('button', { name: /^Restore/ }).count(), 50);

  await tab.go('Data');
  await tab.click(/^notes/, 'old');
  await tab.fill({ body: 'a\nb\nc' });
  await pod.run('data', 'delete', 'notes/old');
  await tab.click('Save changes');
  await tab.sees('was deleted since you opened it');
  await tab.field('Bring it back').check();
  await tab.click('Save changes');
  await tab.go('Home');
  assert.deepEqual((await pod.run('data', 'get', 'notes/old')).document.fields, { title: 'Oldest', body: 'a\r\nb\r\nc' });
});

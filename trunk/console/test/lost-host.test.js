// An owner continues a space whose cloud peer is gone, without a terminal.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tab, launch, skip } from './browser.js';
import { Pod, until } from './pod.js';

test('Home continues a space without its lost host', { skip }, async (t) => {
  const [pod, host, browser] = await Promise.all([
    Pod.withIdentity(t),
    Pod.empty(t, '--host'),
    launch(t),
  ]);
  await pod.addHost((await host.run('admin', 'invite', 'create')).url);
  await pod.run('space', 'create', 'Family');
  const tab = await Tab.open(browser, pod);
  await host.stop();
  await pod.run('data', 'set', 'notes/milk', 'title=Milk', '--space', 'Family');
  const form = await tab.openDialog('Continue from here', 'Continue Family from this computer?');
  await form.audit('reform-space');
  await form.click('Continue');
  await form.sees('Family continues from this computer’s copy');
  await form.sees('send the members a new invite');
  await form.click('Done');
  await until('the note is confirmed', async () => {
    const { holdings } = await pod.ask('status');
    return holdings.find(({ kind }) => kind === 'space').unconfirmed === 0;
  });
  assert.deepEqual(tab.errors, []);
});

// The history setting, and the question to the owner of an identity of an earlier release.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Recording } from '../../cli/test/compat/recording.js';
import { Tab, launch, skip } from './browser.js';

test('an owner is asked once, and can change the retention of a space', { skip }, async (t) => {
  const pod = await (await Recording.open(t, '250cd8e3', 'files')).start('home');
  const tab = await Tab.open(await launch(t), pod);
  const days = async (space) => (await pod.ask('snapshot.retention', { space })).days;
  await tab.sees('How long should history be kept?');
  await tab.click('Choose');
  const dialog = tab.dialog('Keep history');
  await dialog.audit('retention');
  await dialog.click('Save');
  await tab.root.getByRole('heading', { name: 'Home' }).waitFor();
  await tab.root.getByText('How long should history be kept?').waitFor({ state: 'detached' });
  assert.deepEqual([await days(), await days('Family')], [365, 365]);

  await tab.go('Settings');
  await tab.click('Change history of Space Family');
  await dialog.field('Keep earlier versions').selectOption('Forever');
  await dialog.click('Save');
  await tab.sees(/are kept forever/);
  await tab.audit('settings-retention');
  assert.deepEqual([await days(), await days('Family')], [365, null]);
  assert.deepEqual(tab.errors, []);
});

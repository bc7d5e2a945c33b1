// Linking two computers, and linking again after a removal.

import { test } from 'node:test';
import { PHONE, Tab, launch, skip } from './browser.js';
import { Pod } from './pod.js';

test('a removed device links again, and its offline change is reviewed', { skip }, async (t) => {
  const browser = await launch(t);
  const [first, second] = await Promise.all([Pod.withIdentity(t), Pod.empty(t)]);
  const [laptop, tablet] = [await Tab.open(browser, first), await Tab.open(browser, second, PHONE)];
  await linkByWords(laptop, tablet);
  const check = await laptop.openDialog('Test tablet', 'Connection to tablet');
  await check.root.locator('.notice.good').first().waitFor();
  await check.click('Done');
  const form = await laptop.openDialog('Rename tablet', 'Rename device');
  await form.fill({ 'Device name': 'old tablet' });
  await form.click('Rename');
  await tablet.sees('old tablet');
  await first.stop();
  await second.run('data', 'set', 'notes/late', 'body=written offline');
  await second.stop();
  await first.start();
  await first.run('device', 'lost', 'old tablet', '--confirm', 'old tablet');
  await second.start();
  await Promise.all([laptop.follow(first), tablet.follow(second)]);
  await tablet.sees('Needs attention');
  await tablet.audit('home-removed');
  await linkByWords(laptop, tablet);
  await laptop.go('Conflicts');
  const review = await laptop.openDialog('Review', /^Changes from/);
  await review.sees('written offline');
  await review.audit('quarantine');
  await review.click('Accept changes', 'Done');
  await laptop.go('Notes');
  await laptop.sees('written offline');
});

async function linkByWords(laptop, tablet) {
  await laptop.go('Devices');
  const offer = await laptop.openDialog('Link a device');
  const form = await tablet.openDialog(/^Link (again|to my other device)/, 'Link to my other device');
  await form.fill({
    'Linking code': await offer.root.locator('output').textContent(),
    Address: await offer.root.getByRole('definition').first().textContent(),
    'Device name': 'tablet',
  });
  await form.audit('join');
  await form.click('Link');
  await offer.fill({
    'Six digits shown on the new device': await form.root.locator('output').textContent(),
  });
  await offer.audit('link-approve');
  await offer.click('Approve', 'Done');
  await form.click('Done');
}

// Linking two computers, and linking again after a removal.

import { test } from 'node:test';
import { PHONE, Tab, launch, skip } from './browser.js';
import { Pod } from './pod.js';

test('a removed device links again, and its offline change is reviewed', { skip }, async (t) => {
  const browser = await launch(t);
  const [first, second] = await Promise.all([Pod.withIdentity(t), Pod.empty(t)]);
  const [laptop, tablet] = [await Tab.open(browser, first), await Tab.open(browser, second, PHONE)];
  await linkByWords(laptop, tablet);
  await laptop.click('Test tablet');
  await laptop.top.locator('.notice.good').first().waitFor();
  await laptop.click('Done', 'Rename tablet');
  await laptop.fill({ 'Device name': 'old tablet' });
  await laptop.click('Rename');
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
  await laptop.click('Review');
  await laptop.sees('written offline');
  await laptop.audit('quarantine');
  await laptop.click('Accept changes', 'Done');
  await laptop.go('Notes');
  await laptop.sees('written offline');
});

async function linkByWords(laptop, tablet) {
  await laptop.go('Devices');
  await laptop.click('Link a device');
  await tablet.click(/^Link (again|to my other device)/);
  await tablet.fill({
    'Linking code': await laptop.top.locator('output').textContent(),
    Address: await laptop.top.getByRole('definition').first().textContent(),
    'Device name': 'tablet',
  });
  await tablet.audit('join');
  await tablet.click('Link');
  await laptop.fill({
    'Six digits shown on the new device': await tablet.top.locator('output').textContent(),
  });
  await laptop.audit('link-approve');
  await laptop.click('Approve', 'Done');
  await tablet.click('Done');
}

// Linking two computers, linking again after a removal, and replacing a device or a cloud peer.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';
import { PHONE, Tab, launch, skip } from './browser.js';
import { PROGRAM, Pod, until } from './pod.js';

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

test('a copied folder gets its own key, and a new device replaces an old one', { skip }, async (t) => {
  const browser = await launch(t);
  const [first, second, third] = await Promise.all([Pod.withIdentity(t), Pod.empty(t), Pod.empty(t)]);
  const laptop = await Tab.open(browser, first);
  await linkByWords(laptop, await Tab.open(browser, second, PHONE));
  await second.stop();
  await linkByWords(laptop, await Tab.open(browser, third, PHONE), { finish: 'Replace' });
  const consent = laptop.dialog('Replace tablet?');
  await consent.sees('Changes and files that it has not sent');
  await consent.audit('replace-device');
  await consent.click('Replace');
  await consent.sees('Replaced tablet.');
  await consent.click('Done');
  assert.equal((await first.ask('device.list')).devices.length, 2);
  await laptop.audit('devices-replaced');

  await third.stop();
  const copy = await Pod.empty(t);
  await copy.stop();
  cpSync(third.dir, copy.dir, { recursive: true, filter: (path) => basename(path) !== 'run' });
  await copy.start();
  const other = await Tab.open(browser, copy, PHONE);
  await other.sees('Is this a new computer?');
  await other.audit('home-copied');
  await linkByWords(laptop, other, { start: 'Yes, link it', name: 'copy' });
  assert.equal((await copy.ask('device.list')).devices.length, 3);
});

test('a lost cloud peer is replaced, and a device without an admin is promoted', { skip }, async (t) => {
  const browser = await launch(t);
  const [pod, lost, host] = await Promise.all([Pod.withIdentity(t), Pod.empty(t, '--host'), Pod.empty(t, '--host')]);
  const invitation = async (from) => (await from.run('admin', 'invite', 'create')).url;
  await pod.addHost(await invitation(lost));
  await lost.stop();
  const laptop = await Tab.open(browser, pod);
  await laptop.go('Devices');
  const consent = await laptop.openDialog('Replace cloud', 'Replace cloud?');
  await consent.fill({ Invitation: await invitation(host) });
  await consent.audit('replace-peer');
  await consent.click('Replace');
  await consent.sees('Replaced cloud.');
  const { peers } = await pod.ask('peer.list');
  await consent.sees(`Write the new address on your recovery kit: ${peers[0].addresses[0]}`);
  await consent.click('Done');
  await pod.run('data', 'set', 'notes/after', 'n=1', '--wait', 'confirmed');

  const [second, third] = await Promise.all([Pod.empty(t), Pod.empty(t)]);
  await linkByWords(laptop, await Tab.open(browser, second), { name: 'second' });
  const last = await Tab.open(browser, third);
  await linkByWords(laptop, last, { name: 'third' });
  const { words } = await pod.run('recovery', 'kit');
  await Promise.all([pod, second, host, third].map((it) => it.stop()));
  third.command = ['env', 'RHIZOME_TIMING=absent_admin_ms=1', PROGRAM];
  await third.start();
  await last.follow(third);
  await last.sees('No admin device has been seen');
  await last.audit('home-no-admin');
  const form = await last.openDialog('Make this an admin', 'Make this device an admin');
  await form.fill({ 'Recovery words': words });
  await form.click('Make admin');
  await until('the warning ends', async () => !(await third.ask('status')).warnings?.some(({ what }) => what === 'admin'));
});

test('a running cloud peer is replaced', { skip }, async (t) => {
  const [pod, old, host] = await Promise.all([Pod.withIdentity(t), Pod.empty(t, '--host'), Pod.empty(t, '--host')]);
  const invitation = async (from) => (await from.run('admin', 'invite', 'create')).url;
  await pod.addHost(await invitation(old));
  const laptop = await Tab.open(await launch(t), pod);
  await laptop.go('Devices');
  const form = await laptop.openDialog('Replace cloud', 'Replace cloud?');
  await form.fill({ Invitation: await invitation(host) });
  await form.audit('move-peer');
  await form.click('Replace');
  await form.sees('Write the new address on your recovery kit');
  await old.stop();
  await pod.run('data', 'set', 'notes/after', 'n=1', '--wait', 'confirmed');
  assert.deepEqual((await pod.ask('peer.list')).peers.map(({ device }) => device.name), ['cloud-2']);
});

async function linkByWords(laptop, tablet, options = {}) {
  const { start = /^Link (again|to my other device)/, name = 'tablet', finish = 'Done' } = options;
  await laptop.go('Devices');
  const offer = await laptop.openDialog('Link a device');
  const form = await tablet.openDialog(start, 'Link to my other device');
  await form.fill({
    'Linking code': await offer.root.locator('output').textContent(),
    Address: await offer.root.getByRole('definition').first().textContent(),
    'Device name': name,
  });
  await form.audit('join');
  await form.click('Link');
  await offer.fill({
    'Six digits shown on the new device': await form.root.locator('output').textContent(),
  });
  await offer.audit('link-approve');
  await offer.click('Approve', finish);
  await form.click('Done');
}

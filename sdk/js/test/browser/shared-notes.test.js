// The notes example, shared between two visitors who have only a browser and a link.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NativePod, skip as noPod } from '../native.js';
import { nightly } from '../support/long.js';
import { builtExample } from './build.js';
import { Browser, program } from './chromium.js';

const skip = program ? noPod : 'Chromium is not installed';

test('two visitors join by link, write one note and see each other', { skip: nightly || skip }, async (t) => {
  const [owner, host] = await Promise.all([NativePod.start(t), NativePod.host(t)]);
  await owner.addHost(host);
  await owner.ask('space.create', { name: 'Trip' });
  const { context, site } = await Browser.start(t, builtExample('notes'));
  // Each origin has its own storage, and so its own identity.
  const visit = async (name, hostname) => {
    const url = Object.assign(new URL(site.origin), { hostname });
    const { link } = await owner.ask('space.invite', { space: 'Trip', base_url: url.href });
    const page = await context.newPage();
    page.on('pageerror', (error) => console.error(`in the page: ${error.stack}`));
    page.once('dialog', (dialog) => dialog.accept(name));
    await page.goto(link);
    await page.waitForSelector('body:not([inert]) select');
    assert.equal(new URL(page.url()).hash, '');
    return page;
  };
  const [ben, cy] = [await visit('Ben', 'localhost'), await visit('Cy', '127.0.0.1')];
  const shows = (page, text) => page.waitForFunction((it) => document.querySelector('textarea').value === it, text);

  await ben.click('#new');
  await ben.locator('textarea:enabled').pressSequentially('Tent');
  await shows(cy, 'Tent');
  await cy.press('textarea', 'End');
  await cy.keyboard.type(', map');
  await shows(ben, 'Tent, map');
  await ben.waitForSelector('#carets span[data-name=Cy]');
  assert.equal(await ben.locator('#carets span').count(), 1);
  await cy.reload();
  await shows(cy, 'Tent, map');
});

// A second tab that writes and closes while a replica is being erased.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NativePod, skip as noPod } from '../native.js';
import { eventually } from '../spaces-support.js';
import { Browser, program } from './chromium.js';

const skip = (!program && 'Chromium is not installed') || noPod;

/** `erase` calls `endAllIfIdle` between its checks and the deletion. Each `open` counts as a tab. */
async function joinAndWriteAtClose(options) {
  const { sdk: { Rhizome }, showDigits } = globalThis;
  const rhizome = await Rhizome.join('test', { ...options, showDigits });
  const [other, tabs] = [await Rhizome.open('test'), rhizome._tabs];
  tabs.endAllIfIdle = async (token) => {
    delete tabs.endAllIfIdle;
    for (const handle of [rhizome, other]) await handle._setOnline(false);
    await other.connect('org.example.test').doc('notes/late').set({ n: 1 });
    await other.close();
    return tabs.endAllIfIdle(token);
  };
  globalThis.rhizome = rhizome;
}

if (process.env.RHIZOME_LONG) {
  test('erasing keeps a write that another tab made after the checks', { skip }, async (t) => {
    const [pod, browser] = await Promise.all([NativePod.start(t), Browser.start(t)]);
    const page = await browser.tab();
    await pod.link(async ({ showDigits, ...options }) => {
      await page.exposeFunction('showDigits', showDigits);
      await page.evaluate(joinAndWriteAtClose, options);
    });
    const erase = () => page.evaluate('rhizome.erase().catch(({ message }) => message)');
    await eventually(erase, 'erase(): this device has unsynced changes');
    await page.evaluate('open()');
    assert.equal(await page.evaluate(`db.collection('notes').count()`), 1);
    await eventually(erase, undefined);
    assert.deepEqual(await page.evaluate('indexedDB.databases()'), []);
  });
}

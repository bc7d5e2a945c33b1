// The chat example, for people who have only browsers.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../../src/index.js';
import { NativePod, skip as noPod } from '../native.js';
import { eventually } from '../spaces-support.js';
import { TIMEOUT_MS } from '../support/wait.js';
import { packedPackage, project, vite } from './build.js';
import { enter, invite, send, showsPhoto } from './chat-page.js';
import { Browser, program } from './chromium.js';

const skip = program ? noPod : 'Chromium is not installed';

const APP = 'firestore/chat/(default)';
const PHOTO_SIDE = 1_024;

const shows = (page, texts) => eventually(() => page.locator('article').allTextContents(), texts);

test('two browsers share a 3 MB photo, which only its author can delete', { skip }, async (t) => {
  const [built, host] = await Promise.all([vite(project(t, 'chat')), NativePod.host(t)]);
  cpSync(packedPackage(), join(built, 'sdk'), { recursive: true });
  const { connection, site } = await Browser.start(t, built);
  const profile = async () => {
    const page = await connection.newPage({ viewport: { width: 420, height: 640 } });
    page.setDefaultTimeout(TIMEOUT_MS);
    return page;
  };
  const { url } = await host.ask('admin.signup.create', {});
  const ana = await enter(await profile(), site.origin, 'Ana', url);
  const ben = await enter(await profile(), await invite(ana), 'Ben');
  await send(ben, 'Garden', PHOTO_SIDE);
  await showsPhoto(ana, PHOTO_SIDE);
  const screenshots = process.env.RHIZOME_SCREENSHOTS;
  if (screenshots) await ana.screenshot({ path: join(screenshots, 'chat-owner.png') });

  const owner = await ana.evaluateHandle(async () => {
    const { spaces } = await (await import('/sdk/src/index.js')).Rhizome.open('rhizome-data');
    return spaces.open((await spaces.list())[0].id);
  });
  const stored = [[APP, 'messages'], ['firebase-storage/chat', 'buckets/default/files']];
  const deleteFirst = async (space, [app, collection]) => {
    const [first] = await space.connect(app).collection(collection).get();
    return first?.ref.delete().catch(({ code }) => code) ?? 'empty';
  };
  const deleteAsOwner = () => Promise.all(stored.map((one) => owner.evaluate(deleteFirst, one)));
  assert.deepEqual(await deleteAsOwner(), ['permission-denied', 'permission-denied']);

  await forge(t, owner);
  await shows(ana, ['BenGarden', 'EveHonest']);
  await shows(ben, ['BenGardenDelete', 'EveHonest']);
  await ben.click('article button');
  for (const page of [ana, ben]) await shows(page, ['EveHonest']);
  await eventually(deleteAsOwner, ['permission-denied', 'empty']);
  for (const page of [ana, ben]) assert.equal(await page.textContent('#status'), '');
});

/**
 * A third member signs forbidden writes, followed by an honest one. Her replica was offline when
 * the rules were set, so it skips the local check as a modified client would.
 */
async function forge(t, owner) {
  const rules = await owner.evaluate((space, app) => space.rules(app), APP);
  const setRules = (to) => owner.evaluate((space, all) => space.setRules(...all), [APP, to]);
  await setRules({});
  const eve = await Rhizome.open();
  t.after(() => eve.close());
  const room = await eve.spaces.join(await owner.evaluate((space) => space.invite()));
  const messages = room.connect(APP).collection('messages');
  await eventually(async () => [(await room.status()).current, await messages.count()], [true, 1]);
  await eve._setOnline(false);
  await setRules(rules);

  const [{ ref, data: { uid } }] = await messages.get();
  await messages.add({ uid, name: 'Ben', text: 'Forged', at: new Date() });
  await ref.update({ text: 'Changed' });
  await ref.delete();
  await messages.add({ uid: room.member, name: 'Eve', text: 'Honest', at: new Date() });
  await eve._setOnline(true);
  await eventually(async () => (await room.status()).settled, true);
  const texts = (await messages.orderBy('at').get()).map(({ data }) => data.text);
  assert.deepEqual(texts, ['Garden', 'Honest']);
}

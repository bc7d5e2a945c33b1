// Spaces in Chromium, with a pod and Node as the other members.

/* global db, rhizome, space */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../../src/index.js';
import { skip as noPod } from '../native.js';
import { APP, PLAN, dataOf, eventually, hostedTrip } from '../spaces-support.js';
import { emptyFolder, esbuild, install } from './build.js';
import { Browser, program } from './chromium.js';

const skip = noPod || (program ? false : 'no Chromium');

/** A tab that joins with the link, as a page does on every load. */
async function visit(browser, link) {
  const page = await browser.tab();
  await page.evaluate(async ([link, app]) => {
    await open();
    globalThis.space = await rhizome.spaces.join(link, { memberName: 'Cleo' });
    globalThis.db = space.connect(app);
  }, [link, APP]);
  return page;
}

const inPage = (page) => page.evaluate(async () => (await db.doc('notes/plan').get()).data);

test('a pod, Node and Chromium converge on one text, and the pod and Chromium are never online together', { skip }, async (t) => {
  const [{ ana, host, id, invite, onPod }, browser, folder] = [await hostedTrip(t), await Browser.start(t), emptyFolder(t)];
  const editOnPod = async (at, insert) => {
    const { version } = await ana.ask('text.read', { ...PLAN, field: 'body' });
    await ana.ask('text.edit', { ...PLAN, field: 'body', version, changes: [{ at, delete: 0, insert }] });
  };
  const settlePod = () => eventually(async () => (await ana.ask('data.get', { ...PLAN, level: 'committed' })).document.fields.body.includes('May'), true);
  const link = await invite({ uses: 2 });
  await ana.stop();

  let ben = await Rhizome.open(folder);
  t.after(() => ben.close());
  const bens = (await ben.spaces.join(link, { memberName: 'Ben' })).connect(APP);
  await (await visit(browser, link)).close();

  // Each edits without a connection, and is closed before the edit is sent.
  await host.stop();
  let page = await visit(browser, link);
  await page.evaluate(async () => (await db.doc('notes/plan').text('body')).splice(0, 0, 'To '));
  await page.close();
  await (await bens.doc(PLAN.path).text('body')).splice(3, 1, 'a');
  await ben.close();
  await ana.run();
  await editOnPod(4, ' in May');
  await ana.stop();

  await host.run();
  ben = await Rhizome.open(folder);
  await ana.run();
  await settlePod();
  await ana.stop();
  const expected = { body: 'To Roma in May' };
  page = await visit(browser, link);
  await eventually(() => inPage(page), expected);
  await eventually(async () => dataOf((await ben.spaces.open(id)).connect(APP)), expected);
  await page.close();
  await ana.run();
  await eventually(onPod, expected);

  await t.test('a second tab takes over, and erasing the pod erases its spaces', async () => {
    const [first, second] = [await visit(browser, link), await visit(browser, link)];
    await second.evaluate(() => {
      globalThis.seen = {};
      db.doc('notes/tabs').watch((doc) => (globalThis.seen.doc = doc?.data));
      db.presence('tabs').watch((peers) => (globalThis.seen.peers = peers.map(({ value }) => value)));
      return db.doc('notes/tabs').set({ n: 1 });
    });
    await first.close();
    await eventually(() => onPod({ path: 'notes/tabs' }), { n: 1 });
    await ana.ask('data.set', { ...PLAN, path: 'notes/tabs', fields: { n: 2 } });
    await ana.ask('presence.set', { ...PLAN, path: 'tabs', value: 7 });
    await eventually(() => second.evaluate('seen'), { doc: { n: 2 }, peers: [7] });
    await ana.ask('space.role', { space: id, member: 'Cleo', role: 'reader' });
    await ana.ask('data.set', { ...PLAN, path: 'notes/tabs', fields: { n: 3 } });
    await eventually(() => second.evaluate('seen.doc'), { n: 3 });
    const remaining = await second.evaluate(async () => {
      await rhizome.close();
      await (await import('/src/platform/browser.js')).erase('test');
      return indexedDB.databases();
    });
    assert.deepEqual(remaining, []);
  });
});

test('a browser renames a space that is named like a handle, and leaves without losing data', { skip }, async (t) => {
  const [{ ana, host, id }, browser] = [await hostedTrip(t), await Browser.start(t)];
  await ana.ask('space.rename', { space: id, name: 'ben@example.org' });
  const invite = async () => (await ana.ask('space.invite', { space: id })).link;
  let page = await visit(browser, await invite());
  assert.equal(await page.evaluate(async () => (await space.info()).name), 'ben_example.org');

  const bytes = 4e6;
  await page.evaluate(async (bytes) => {
    const file = await space.uploadAttachment(new Uint32Array(bytes / 4).map((_, at) => at));
    await db.doc('notes/plan').update({ file });
    await space.leave();
  }, bytes);
  await page.close();
  page = await visit(browser, await invite());
  const download = async () => (await space.downloadAttachment((await db.doc('notes/plan').get()).data.file)).size;
  assert.equal(await page.evaluate(download), bytes);

  const members = async () => (await ana.ask('space.show', { space: id })).members;
  const { member } = await page.evaluate(() => space.info());
  await eventually(async () => (await members()).some((one) => one.id === member), true);
  await host.stop();
  await page.evaluate(async () => db.doc('notes/late').set({ file: await space.uploadAttachment(new Blob(['map'])) }));
  await page.close();
  await host.run();
  await ana.ask('space.remove', { space: id, member });
  page = await browser.tab();
  await page.evaluate(async (id) => {
    await open();
    globalThis.space = await rhizome.spaces.open(id);
  }, id);
  await eventually(() => page.evaluate(async () => (await space.info()).state), 'removed');
  await assert.rejects(page.evaluate(() => space.leave()), /has 1 change and 1 attachment that the space has not received/);
  assert.deepEqual(await page.evaluate(() => space.leave({ force: true }).then(() => rhizome.spaces.list())), []);
});

const HOOKS = {
  'index.html': '<!doctype html><main></main><script type="module" src="/main.js"></script>',
  'style.css': '',
  'main.js': `import { createElement } from 'react';
    import { createRoot } from 'react-dom/client';
    import { usePresence, useSpaces } from '@rhizome/sdk/react';
    import { testCluster } from '@rhizome/sdk/test';
    const { a, b, pods, spaces } = await testCluster({ people: 2 });
    function Watcher() {
      const { peers } = usePresence(a.presence('notes/plan'), 0);
      return [useSpaces(pods[0]).spaces[0]?.name, ...peers.map(({ name, value }) => name + value.caret)].join();
    }
    const Caret = ({ caret }) => void usePresence(b.presence('notes/plan'), { caret });
    const root = createRoot(document.querySelector('main'));
    globalThis.space = spaces[0];
    globalThis.show = (caret) => root.render([createElement(Watcher, { key: 0 }), caret && createElement(Caret, { key: 1, caret })]);
    show(1);`,
};

test('hooks follow spaces and presence', { skip: !program && 'no Chromium' }, async (t) => {
  const folder = emptyFolder(t);
  install(folder);
  for (const [name, text] of Object.entries(HOOKS)) writeFileSync(join(folder, name), text);
  const browser = await Browser.start(t, await esbuild(folder));
  const page = await browser.context.newPage();
  await page.goto(browser.site.origin);
  for (const [action, shown] of [['0', 'Test,b1'], ['show(2)', 'Test,b2'], ['show()', 'Test'], ['space.rename("Trip")', 'Trip']]) {
    await page.evaluate(action);
    await eventually(() => page.textContent('main'), shown);
  }
});

test('a space method responds only once its write is stored', { skip }, async (t) => {
  const [{ invite }, browser] = [await hostedTrip(t), await Browser.start(t)];
  const page = await visit(browser, await invite({}));
  const outcome = await page.evaluate(async () => {
    const begin = IDBDatabase.prototype.transaction;
    // A failure that arrives in a later task, as a full disk's does.
    IDBDatabase.prototype.transaction = function (...how) {
      const transaction = begin.apply(this, how);
      if (how[1] === 'readwrite') transaction.commit = () => transaction.abort();
      return transaction;
    };
    const renamed = await space.rename('Lost').then(() => 'stored', () => 'refused');
    IDBDatabase.prototype.transaction = begin;
    return [renamed, (await rhizome.spaces.list()).map(({ name }) => name).includes('Lost')];
  });
  assert.deepEqual(outcome, ['refused', false]);
});

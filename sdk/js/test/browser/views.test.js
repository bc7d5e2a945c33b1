// Lenses and reducers in Chromium, with a pod and Node as the other devices.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../../src/index.js';
import { NativePod, skip as noPod, until } from '../native.js';
import { TODO, TOTAL, cli, file } from '../views-support.js';
import { emptyFolder, install, packedPackage, vite } from './build.js';
import { Browser, program, site } from './chromium.js';

const skip = noPod || (program ? false : 'no Chromium');

/** Links the pod `name` of a page's site, and leaves it open as `globalThis.rhizome`. */
function link(pod, page, name) {
  return pod.link(async ({ showDigits, ...options }) => {
    await page.exposeFunction('showDigits', showDigits);
    await page.evaluate(async ([name, options]) => {
      const { Rhizome } = await import('/src/index.js');
      globalThis.rhizome = await Rhizome.join(name, { ...options, showDigits: globalThis.showDigits });
    }, [name, options]);
  });
}

test('todo and kanban edit the same items offline, and neither loses its fields', { skip }, async (t) => {
  const [pod, folder] = [await NativePod.start(t), emptyFolder(t)];
  const filter = (path) => !path.includes('node_modules');
  for (const name of ['todo', 'kanban']) cpSync(file(`examples/${name}`), join(folder, name), { recursive: true, filter });
  install(join(folder, 'kanban/web'));
  const built = await vite(join(folder, 'kanban/web'));
  cpSync(packedPackage(), built, { recursive: true });
  // Two origins are two devices.
  const [browser, second] = [await Browser.start(t, built), await site(built)];
  t.after(second.close);
  const [todo, kanban] = [await browser.context.newPage(), await browser.context.newPage()];
  for (const [page, { origin }, path] of [[todo, browser.site, '/todo.html'], [kanban, second, '/']]) {
    page.on('pageerror', (error) => console.error(error));
    await page.goto(`${origin}/README.md`);
    await link(pod, page, 'todo');
    await page.goto(origin + path);
  }
  const add = async (page, text) => {
    await page.locator('form:not([inert]) input').fill(text);
    await page.getByRole('button', { name: 'Add' }).click();
    await page.getByText(text).waitFor();
  };
  const inColumn = (name, title) => kanban.getByRole('region', { name }).getByText(title).waitFor();
  const stored = async () => (await pod.ask('data.query', { app: TODO.app, collection: 'todos', order: [{ field: 'at' }] })).documents;
  await add(todo, 'Milk');
  await inColumn('To do', 'Milk');
  const [{ fields: { at } }] = await stored();

  await pod.stop();
  await todo.getByRole('checkbox').click();
  await add(todo, 'Tea');
  await kanban.getByLabel('Start Milk').click();
  await inColumn('Doing', 'Milk');
  kanban.once('dialog', (dialog) => dialog.accept('Oat milk'));
  await kanban.getByLabel('Rename Milk').click();
  await add(kanban, 'Bread');
  await inColumn('Doing', 'Oat milk');
  await pod.run();

  await inColumn('Done', 'Oat milk');
  await inColumn('To do', 'Tea');
  await todo.getByText('Bread').waitFor();
  assert.deepEqual(await todo.locator('label').allTextContents(), ['Oat milk', 'Tea', 'Bread']);
  const [{ fields, conflicts }] = await stored();
  assert.deepEqual([fields, conflicts], [{ text: 'Oat milk', done: true, at, started: true }, 0]);
  if (process.env.SCREENSHOTS) await kanban.screenshot({ path: join(process.env.SCREENSHOTS, 'kanban.png') });
});

test('one module gives one state hash in the pod, Node and Chromium, also from a checkpoint', { skip }, async (t) => {
  const [pod, app] = [await NativePod.start(t), 'org.example.trip'];
  const { cid: wasm } = cli(pod, 'reducer', 'add', TOTAL, '--from', `${app}/costs`).data;
  const node = await pod.link((options) => Rhizome.join(undefined, options));
  t.after(() => node.close());
  const costs = node.connect(app).stream('costs');
  // Whether a refund is accepted depends on the order. The last keys sort differently in UTF-8 and UTF-16.
  for (const key of ['', '', '\uff5e', '😀']) {
    await costs.emit('paid', { cents: 300 }, { key });
    await pod.ask('stream.emit', { app, stream: 'costs', key, type: 'refunded', data: { cents: 200 } });
  }
  await until('all events are committed', async () => (await node.status()).settled);
  const inPod = () => cli(pod, 'reducer', 'verify', 'total').data;
  const before = inPod();
  await pod.ask('snapshot.create', {});
  await until('history is pruned', async () => !(await pod.ask('snapshot.prune', { forget: true })).needed);
  assert.deepEqual(inPod(), before);

  const page = await (await Browser.start(t)).tab();
  await link(pod, page, 'home');
  const history = await page.evaluate(async ([app, wasm]) => {
    const db = globalThis.rhizome.connect(app);
    globalThis.total = globalThis.rhizome.reduce({ wasm, from: [db.stream('costs')] });
    return (await db.collection('rhizome.events/costs/items').get())[0].ref.history();
  }, [app, wasm]);
  assert.deepEqual(history, [], 'the browser started from the checkpoint');
  const inNode = node.reduce({ wasm, from: [costs] });
  t.after(() => inNode.close());
  const all = async () => [inPod(), await inNode.verify(), await page.evaluate(() => globalThis.total.verify())];
  assert.deepEqual(await all(), Array(3).fill({ ok: true, hash: before.hash }));
  assert.equal((await inNode.get()).states.size, 3);

  assert.equal(await page.evaluate(() => globalThis.total.compact()), 8);
  assert.deepEqual(await all(), Array(3).fill(before));
});

// From an empty folder to an app on two devices, as the guide says it: `npm create`, then `npm run dev`,
// which serves the app to devices of one person and cuts their network.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { appendFileSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { nightly } from '../support/long.js';
import { emptyFolder, install, project } from './build.js';
import { enter, invite, send, showsPhoto } from './chat-page.js';
import { Browser, program } from './chromium.js';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

/** What `npm run dev` and `rhizome dev` run. */
const VITE = here('../../node_modules/vite/bin/vite.js');
const START = here('../../src/dev/start.js');
const CREATE = here('../../../create/main.js');
const GUIDE = here('../../../../docs/guide/begin.md');

/** A terminal's colours and cleared screens. */
const CONTROLS = /\x1b\[[\d;]*\w/g;

/** `npm create @rhizome@latest todo`, with this repository's packages; what it says goes to `said`. */
function create(t, said, ...options) {
  const cwd = emptyFolder(t);
  const made = execFileSync(process.execPath, [CREATE, 'todo', ...options], { cwd, encoding: 'utf8' });
  said.push(`$ npm create @rhizome@latest todo\n${made}`);
  const folder = join(cwd, 'todo');
  install(folder);
  // From a clone npm links the package, which then lies outside of what vite serves by itself.
  const sdk = join(folder, 'node_modules/@rhizome/sdk');
  rmSync(sdk, { recursive: true });
  symlinkSync(here('../..'), sdk, 'dir');
  symlinkSync(here('../../node_modules/vite'), join(folder, 'node_modules/vite'), 'dir');
  return folder;
}

/** Serves an app to its devices; resolves with the addresses that are printed. */
function serve(t, folder, transcript, command = [VITE, '--port', '0']) {
  const server = spawn(process.execPath, command, { cwd: folder });
  t.after(() => server.kill());
  server.stderr.on('data', (data) => process.stderr.write(data));
  return new Promise((resolve, reject) => {
    let said = '';
    server.stdout.on('data', (data) => {
      said += `${data}`.replace(CONTROLS, '');
      if (!/devices:.*\n/.test(said)) return;
      transcript.push(`$ cd todo && npm install && npm run dev\n${said}`);
      resolve(Object.fromEntries(Array.from(said.matchAll(/(\w+): +(http\S+)\n/g), ([, name, url]) => [name, url])));
    });
    server.on('exit', () => reject(new Error(`the dev server ended: ${said}`)));
  });
}

/** The guide shows what was printed, but for what differs each time; `UPDATE_EXPECT=1` writes it. */
function compare(transcript) {
  const printed = transcript
    .join('\n')
    .trim()
    .replace(/\n{3,}/g, '\n\n')
    .replace(/VITE v\S+ +ready in \d+ ms/, 'VITE v8  ready in 900 ms')
    .replace(/:\d+\//g, ':5173/');
  const guide = readFileSync(GUIDE, 'utf8');
  const shown = guide.replace(/```text\n\$ npm create.*?```/s, () => `\`\`\`text\n${printed}\n\`\`\``);
  if (process.env.UPDATE_EXPECT) writeFileSync(GUIDE, shown);
  else assert.equal(guide, shown);
}

/** The page of tools shows what lost and what happened, and takes it back: the laptop had not ticked the milk in the end. */
async function undo(laptop, phone, tools) {
  const tick = 'li:has-text("milk") input';
  const milk = tools.locator('#documents tr:has-text("milk")').first();
  await milk.locator('td:nth-child(3):has-text("1 conflict")').waitFor();
  await milk.locator('button').first().click();
  await tools.waitForSelector('li:has-text("conflicting value from laptop")');
  if (process.env.SCREENSHOTS) {
    await tools.setViewportSize({ width: 900, height: 800 });
    await tools.screenshot({ path: join(process.env.SCREENSHOTS, 'devices.png'), fullPage: true });
  }
  await tools.click('text=use this value');
  for (const page of [laptop, phone]) await page.waitForSelector(`${tick}:not(:checked)`);
  await tools.click('li:has-text("phone, update done: true") >> text=restore this version');
  for (const page of [laptop, phone]) await page.waitForSelector(`${tick}:checked`);
}

const texts = (page) => page.locator('li label').allTextContents();

const skip = program ? false : 'no Chromium';

async function add(page, text) {
  // Until the app has loaded, nobody listens to its form.
  await page.waitForLoadState();
  await page.fill('input[name=text]', text);
  await page.press('input[name=text]', 'Enter');
  await page.waitForSelector(`li:has-text("${text}")`);
}

test('from an empty folder to two devices, which merge after a cut', { skip }, async (t) => {
  const transcript = [];
  const folder = create(t, transcript);
  const at = await serve(t, folder, transcript);
  compare(transcript);
  const { context } = await Browser.start(t, folder);
  const [laptop, phone, tools] = [await context.newPage(), await context.newPage(), await context.newPage()];
  for (const [page, url] of [[laptop, at.laptop], [phone, at.phone], [tools, at.devices]]) await page.goto(url);

  await add(laptop, 'milk');
  await phone.waitForSelector('li:has-text("milk")');

  // A device is open as long as one of its tabs is.
  const second = await context.newPage();
  await second.goto(at.laptop);
  await second.waitForSelector('li:has-text("milk")');
  await second.close();
  await tools.uncheck('[aria-label="phone online"]');
  assert.ok(await tools.evaluate(async () => (await (await fetch('devices')).json())[0].hasPage));
  await laptop.check('li:has-text("milk") input');
  await laptop.uncheck('li:has-text("milk") input');
  await phone.check('li:has-text("milk") input');
  await add(laptop, 'bread');
  await add(phone, 'tea');
  await tools.waitForSelector('tr:has-text("phone"):has-text("unconfirmed writes")');
  assert.deepEqual([await texts(laptop), await texts(phone)], [['milk', 'bread'], ['milk', 'tea']]);
  await tools.waitForSelector('#documents tr:has-text("bread") .differs:has-text("missing")');
  await tools.check('[aria-label="phone online"]');
  await laptop.waitForSelector('li:has-text("tea")');
  await phone.waitForSelector('li:has-text("bread")');
  assert.deepEqual(await texts(laptop), await texts(phone));
  await tools.waitForSelector('tr:has-text("phone"):has-text("in sync")');
  await undo(laptop, phone, tools);

  // What is edited is there at once, with the documents as they were; so after the server starts anew.
  writeFileSync(join(folder, 'index.html'), readFileSync(join(folder, 'index.html'), 'utf8').replace('<h1>Todo', '<h1>To do'));
  await phone.waitForSelector('h1:has-text("To do")');
  await phone.waitForSelector('li:has-text("bread")');
  await phone.evaluate(() => (globalThis.isOld = true));
  appendFileSync(join(folder, 'vite.config.js'), '// changed\n');
  await phone.waitForFunction(() => !globalThis.isOld);
  await phone.waitForSelector('li:has-text("bread")');
  await add(phone, 'salt');
  await laptop.waitForSelector('li:has-text("salt")');

  tools.once('dialog', (question) => question.dismiss());
  await tools.click('#anew');
  assert.ok((await texts(laptop)).includes('salt'));
  tools.once('dialog', (question) => question.accept());
  await tools.click('#anew');
  await laptop.waitForSelector('li', { state: 'detached' });
  await phone.waitForSelector('li', { state: 'detached' });
  await add(phone, 'new');
  await laptop.waitForSelector('li:has-text("new")');
});

test('two people on two devices type in one text, also over a late line and without one', { skip: nightly || skip }, async (t) => {
  const folder = project(t, 'notes');
  symlinkSync(here('../../node_modules/vite'), join(folder, 'node_modules/vite'), 'dir');
  const at = await serve(t, folder, []);
  const { context } = await Browser.start(t, folder);
  const [ana, ben, tools] = [await context.newPage(), await context.newPage(), await context.newPage()];
  for (const [page, url, name] of [[ana, at.laptop, 'Ana'], [ben, at.phone, 'Ben']]) {
    await page.goto(url);
    await page.waitForSelector('body:not([inert])');
    await page.fill('#name', name);
  }
  await tools.goto(at.devices);
  const shows = (page, text) => page.waitForFunction((all) => document.querySelector('textarea').value === all, text);
  const types = async (page, place, text) => {
    await page.focus('textarea:enabled');
    await page.locator('textarea').evaluate((field, to) => field.setSelectionRange(to, to), place);
    await page.keyboard.type(text);
  };
  const switched = (what, act) => Promise.all([tools.waitForResponse((answer) => answer.request().postData()?.includes(what)), act()]);
  await ana.click('#new');
  await types(ana, 0, 'milk');
  await shows(ben, 'milk');

  await switched('isOpen', () => tools.uncheck('[aria-label="phone online"]'));
  await types(ana, 4, ' and bread');
  await types(ben, 0, 'oat ');
  await shows(ben, 'oat milk');
  await tools.check('[aria-label="phone online"]');
  for (const [page, other] of [[ana, 'Ben'], [ben, 'Ana']]) {
    await shows(page, 'oat milk and bread');
    await page.waitForSelector(`#carets span[data-name=${other}]`);
  }

  await switched('latency', () => tools.selectOption('[aria-label="phone latency"]', '1000'));
  const begunMs = performance.now();
  await types(ana, 0, '!');
  await shows(ben, '!oat milk and bread');
  assert.ok(performance.now() - begunMs > 900, 'it came earlier than the line allows');
});

test("from an empty folder to two people who share through the dev server's cloud peer", { skip }, async (t) => {
  const folder = create(t, [], '--template', 'chat');
  const at = await serve(t, folder, []);
  const { context } = await Browser.start(t, folder);
  const ana = await enter(await context.newPage(), at.laptop, 'Ana');
  // An owner who follows her own link stays the owner.
  const tab = await enter(await context.newPage(), await invite(ana), 'Ana');
  const ben = await enter(tab, at.friend, 'Ben', await invite(tab));
  await send(ana, 'Garden', 256);
  await showsPhoto(ben, 256);
  assert.equal(await ben.locator('article.own').count(), 0);
  await send(ben, 'Lovely');
  await ana.waitForSelector('article:has-text("Lovely")');
});

/** A switch stays as it was put, though an answer from before comes later. */
async function late(tools) {
  await tools.evaluate(() => {
    const { fetch } = globalThis;
    globalThis.fetch = async (path, ...more) => {
      const answer = await fetch(path, ...more);
      globalThis.isLate = path.endsWith('/devices');
      if (globalThis.isLate) await new Promise((resolve) => setTimeout(resolve, 1_000));
      return answer;
    };
  });
  await tools.waitForFunction(() => globalThis.isLate);
  await tools.uncheck('[aria-label="phone online"]');
  for (let looks = 0; looks < 12; looks += 1) {
    assert.equal(await tools.isChecked('[aria-label="phone online"]'), false);
    await tools.waitForTimeout(100);
  }
  await tools.check('[aria-label="phone online"]');
  await tools.reload();
}

/** The keyboard stays on a switch that it changed. */
async function byKeyboard(tools) {
  await tools.focus('[aria-label="phone online"]');
  for (const stands of ['out of sync', 'in sync']) {
    await tools.keyboard.press('Space');
    await tools.waitForSelector(`#devices tr:has-text("phone"):has-text("${stands}")`);
    assert.equal(await tools.evaluate(() => document.activeElement.ariaLabel), 'phone online');
  }
}

test('devices that are apart hear each other, and the tools tell who heard what', { skip: nightly || skip }, async (t) => {
  const folder = create(t, []);
  // Others may serve at vite's usual port.
  writeFileSync(join(folder, 'vite.config.js'), `import { rhizome } from '@rhizome/sdk/vite';
    export default { server: { port: 0 }, plugins: [rhizome()] };\n`);
  const at = await serve(t, folder, [], [START, '--devices', '3']);
  const { context } = await Browser.start(t, folder);
  const pages = [];
  for (const url of [at.laptop, at.phone, at.tablet, at.devices]) {
    pages.push(await context.newPage());
    await pages.at(-1).goto(url);
  }
  const [laptop, phone, tablet, tools] = pages;
  await add(laptop, 'milk');
  for (const page of [phone, tablet]) await page.waitForSelector('li:has-text("milk")');
  await late(tools);
  await byKeyboard(tools);

  for (const name of ['phone', 'tablet']) await tools.check(`[aria-label="${name} partitioned"]`);
  await add(phone, 'tea');
  await tablet.waitForSelector('li:has-text("tea")');
  const tea = tools.locator('#events tr:has-text("tea")');
  // Each device tells the tools by itself, some time after it shows a change.
  for (const column of [3, 4]) await tea.locator(`td:nth-child(${column}):text-is("not confirmed")`).waitFor();
  const [, ...stands] = await tea.locator('td').allTextContents();
  assert.deepEqual(stands, ['not received', 'not confirmed', 'not confirmed']);
  assert.deepEqual(await texts(laptop), ['milk']);

  // What the tablet writes first arrives last, and loses.
  await tablet.check('li:has-text("milk") input');
  await laptop.check('li:has-text("milk") input');
  await laptop.uncheck('li:has-text("milk") input');
  const last = tools.locator('#events tr:has-text("laptop, update"):has-text("done: false")');
  await last.locator('td:nth-child(2):text-is("confirmed")').waitFor();
  for (const name of ['phone', 'tablet']) await tools.uncheck(`[aria-label="${name} partitioned"]`);
  await laptop.waitForSelector('li:has-text("tea")');
  await tools.click('#documents tr:has-text("milk") button');
  const changes = tools.locator('#documents li:has(time)');
  await changes.filter({ hasText: 'arrived late, overridden' }).waitFor();
  const said = await changes.allTextContents();
  const order = said.map((text) => /(\w+), (?:set|update done: (?:true|false))/.exec(text)[0]);
  const [tick, untick] = ['update done: true', 'update done: false'];
  assert.deepEqual(order, [`laptop, ${untick}`, `laptop, ${tick}`, `tablet, ${tick}`, 'laptop, set']);

  // What a pod allowed is shown for as long as the page is open that was allowed it.
  await tools.waitForSelector('text=No app has requested');
  const granted = { read: ['friends'], write: ['todos'] };
  const tell = (granted) => globalThis[Symbol.for('@rhizome/sdk/dev')].granted('org.example.todo', granted);
  await phone.evaluate(tell, granted);
  await tools.waitForSelector('text=org.example.todo on phone: reads friends; writes todos');
  await phone.goto(at.Local);
  await tools.waitForSelector('text=No app has requested');
  await tools.waitForSelector('#devices tr:has-text("localhost"):has-text("in sync")');

  // The server that starts anew has its devices, too.
  await laptop.evaluate(() => (globalThis.isOld = true));
  appendFileSync(join(folder, 'vite.config.js'), '// changed\n');
  await laptop.waitForFunction(() => !globalThis.isOld);
  await add(laptop, 'salt');
  await tablet.waitForSelector('li:has-text("salt")');
});

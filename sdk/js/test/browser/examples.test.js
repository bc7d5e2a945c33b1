// The examples, with the package as npm packs it, as each bundler builds them, in a real browser.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { NativePod, skip as noPod, until } from '../native.js';
import { nightly } from '../support/long.js';
import { builtExample, emptyFolder, esbuild, packedPackage, project, vite, webpack } from './build.js';
import { Browser, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

/** A page of what was built. */
async function open(t, built) {
  const browser = await Browser.start(t, built);
  const page = await browser.context.newPage();
  page.on('pageerror', (error) => console.error(`in the page: ${error.stack}`));
  await page.goto(browser.site.origin);
  return page;
}

/** Keeps a picture of a page, if `SCREENSHOTS` names a folder. */
async function picture(page, name) {
  const folder = process.env.SCREENSHOTS;
  if (folder) await page.screenshot({ path: join(folder, `${name}.png`) });
}

/** What a person does with the list of things to do. */
async function todo(t, built) {
  const page = await open(t, built);
  for (const text of ['buy milk', 'call Ana', 'write to the editor']) {
    await page.fill('input[name=text]', text);
    await page.press('input[name=text]', 'Enter');
    await page.waitForSelector(`li:has-text("${text}")`);
  }
  const tick = await page.$('li input');
  await tick.click();
  // The click ticks it at once; its row is drawn anew when that is saved.
  await page.waitForFunction((old) => !old.isConnected, tick);
  await page.waitForSelector('li input:checked');
  await page.reload();
  await page.waitForSelector('li input:checked');
  assert.equal(await page.textContent('li label'), 'buy milk');
  await picture(page, 'todo');
}

/** What people do with the guestbook. */
async function guestbook(t, built) {
  const page = await open(t, built);
  for (const [name, text] of [['Ana', 'Hello!'], ['Ben', 'Good to be here.']]) {
    await page.fill('input[name=name]', name);
    await page.fill('input[name=text]', text);
    await page.press('input[name=text]', 'Enter');
    await page.waitForSelector(`li:has-text("${text}")`);
  }
  await page.waitForSelector('#count:has-text("2")');
  await page.reload();
  await page.waitForSelector('li');
  assert.match(await page.textContent('li'), /Ben: Good to be here/);
  await picture(page, 'guestbook');
}

for (const build of [esbuild, webpack, vite]) {
  test(`${build.name} builds an app`, { skip: (build !== vite && nightly) || skip }, async (t) => {
    await todo(t, await build(project(t, 'todo')));
  });
}

test('the replica is found from where older dev servers of vite move the package', { skip: nightly || skip }, async (t) => {
  const folder = project(t, 'todo');
  const { build } = await import('esbuild');
  const how = { bundle: true, format: 'esm', splitting: true, outdir: 'node_modules/.vite/deps', logLevel: 'error' };
  await build({ absWorkingDir: folder, entryPoints: ['main.js'], ...how });
  writeFileSync(join(folder, 'main.js'), "import './node_modules/.vite/deps/main.js';");
  await todo(t, folder);
});

const names = { 'firebase/app': '@rhizome/sdk/app', 'firebase/firestore': '@rhizome/sdk/firestore' };

/** The guide's table; vite's alias stands in the example's settings. */
const aliased = {
  esbuild: (folder) => esbuild(folder, names),
  webpack: (folder) => {
    return webpack(folder, Object.fromEntries(Object.entries(names).map(([from, to]) => [`${from}$`, to])));
  },
  vite,
};

for (const [bundler, build] of Object.entries(aliased)) {
  test(`an app for Firestore runs as it is, through an alias of ${bundler}`, { skip: (build !== vite && nightly) || skip }, async (t) => {
    await guestbook(t, await build(project(t, 'guestbook')));
  });
}

test('two people type in one text, and see each other', { skip }, async (t) => {
  const ana = await open(t, builtExample('notes'));
  await ana.waitForSelector('body:not([inert])');
  await ana.fill('#name', 'Ana');
  await ana.click('#new');
  await ana.locator('textarea:enabled').pressSequentially('Shopping\n\nmilk\n');
  const ben = await ana.context().newPage();
  await ben.goto(ana.url());
  await ben.waitForSelector('body:not([inert])');
  await ben.fill('#name', 'Ben');
  const field = ben.locator('textarea:enabled');
  await ben.waitForFunction(() => document.querySelector('textarea').value.endsWith('milk\n'));
  await field.evaluate((one) => one.setSelectionRange(0, 0));
  await Promise.all([
    field.pressSequentially('For Sunday: ', { delay: 5 }),
    ana.locator('textarea').pressSequentially('bread and butter', { delay: 5 }),
  ]);
  const whole = 'For Sunday: Shopping\n\nmilk\nbread and butter';
  for (const page of [ana, ben]) {
    await page.waitForFunction((text) => document.querySelector('textarea').value === text, whole);
  }
  await ana.waitForSelector('#carets span[data-name=Ben]');
  await picture(ana, 'notes');

  // In one word, too.
  await Promise.all([[field, 14], [ana.locator('textarea'), 19]].map(([one, place]) => {
    return one.evaluate((it, at) => it.setSelectionRange(at, at), place);
  }));
  const [more, later] = ['h'.repeat(20), 's'.repeat(20)];
  await Promise.all([ben.keyboard.type(more, { delay: 5 }), ana.keyboard.type(later, { delay: 5 })]);
  const both = whole.replace('Shopping', `Sh${more}opping`.replace('g', `${later}g`));
  for (const page of [ana, ben]) {
    await page.waitForFunction((text) => document.querySelector('textarea').value === text, both);
  }

  // Whoever leaves takes their caret along, also to come back.
  await ben.waitForSelector('#carets span[data-name=Ana]');
  // The reloaded page shows a new caret, so it gets another name.
  await ben.evaluate(() => (localStorage.name = 'Benjamin'));
  await ben.reload();
  await ben.waitForSelector('#carets span[data-name=Ana]');
  assert.equal(await ben.locator('#carets span').count(), 1);
  await ana.waitForSelector('#carets span[data-name=Ben]', { state: 'detached' });

  // A click outlasts what somebody else types meanwhile.
  await ben.click('#new');
  await ben.waitForFunction(() => document.querySelector('textarea').value === '');
  await ben.hover('li:has-text("For Sunday") button');
  await ben.mouse.down();
  await ana.keyboard.type('!');
  await ben.waitForSelector('li:has-text("!")');
  await ben.mouse.up();
  await ben.waitForFunction(() => document.querySelector('textarea').value.includes('!'));
});

/** The notes, in a site that may keep so many bytes. `room` says another number, or lifts the limit. */
async function cramped(t, bytes) {
  const { context, site: { origin } } = await Browser.withProfile(t, builtExample('notes'));
  const page = await context.newPage();
  const session = await context.newCDPSession(page);
  const room = (quotaSize) => session.send('Storage.overrideQuotaForOrigin', { origin, quotaSize });
  await room(bytes);
  await page.goto(origin);
  return { page, room };
}

test('notes that cannot be opened say why', { skip }, async (t) => {
  const { page } = await cramped(t, 1);
  await page.waitForSelector('body:not([inert]) [role=alert]:has-text("Your notes cannot be opened")');
  await picture(page, 'not-opened');
});

test('typing that is not saved is told, and not left without a question', { skip }, async (t) => {
  // Room for a pod without documents, of which Chromium counts 40 kB or more, but not for the text.
  const { page, room } = await cramped(t, 190_000);
  await page.waitForSelector('body:not([inert])');
  for (const notes of [1, 2]) {
    await page.click('#new');
    await page.waitForSelector(`li:nth-child(${notes})`);
    // A note is in the list a moment before it is opened.
    await page.waitForSelector('textarea:focus');
  }
  await page.keyboard.insertText(`Long\n${randomBytes(185_000).toString('base64')}`);
  await page.waitForSelector('[role=alert]:has-text("Not saved")');
  await picture(page, 'not-saved');
  const asked = page.waitForEvent('dialog').then((dialog) => dialog.dismiss());
  await Promise.all([asked, page.click('li:nth-child(2) button')]);
  assert.notEqual(await page.inputValue('textarea'), '');
  await room();
  await page.locator('textarea').press('!');
  await page.waitForSelector('[role=alert]:empty', { state: 'attached' });
});

test('notes are there still once the browser is linked', { skip: skip || noPod }, async (t) => {
  const pod = await NativePod.start(t);
  const page = await open(t, builtExample('notes'));
  await page.click('#new');
  await page.locator('textarea:enabled').pressSequentially('written before');
  await page.waitForSelector('li:has-text("written before")');
  await page.click('#link');
  const link = (typed) => pod.link(async ({ code, address, showDigits }) => {
    // A person's own pod listens where the app looks for it.
    await page.evaluate((there) => {
      globalThis.WebSocket = class extends WebSocket {
        constructor(url) {
          super(String(url).replace('ws://127.0.0.1:7717', there));
        }
      };
    }, address);
    await page.fill('[name=code]', code);
    await page.click('[name=link]');
    await page.waitForSelector('[role=status]:has-text("Type these digits in the terminal: ")');
    showDigits(/\d{6}/.exec(await page.textContent('[role=status]'))[0]);
    await page.waitForSelector('[name=link]:not([disabled])', { state: 'attached' });
  }, typed);
  // Who types other digits can try again.
  await link(() => '000000').catch(() => {});
  await page.waitForSelector('li:has-text("written before")');
  await link();
  await page.waitForSelector('#link', { state: 'hidden' });
  await page.waitForSelector('li:has-text("written before")');
  const asked = { app: 'org.example.notes', collection: 'notes' };
  await until('the pod has it', async () => (await pod.ask('data.query', asked)).documents.length === 1);
  await page.reload();
  await page.waitForSelector('li:has-text("written before")');
});

test('components of React follow the pod, in every tab', { skip }, async (t) => {
  const page = await open(t, await vite(project(t, 'shopping')));
  const add = async (name) => {
    await page.fill('input[name=name]', name);
    await page.press('input[name=name]', 'Enter');
    await page.waitForSelector(`li:has-text("${name}")`);
  };
  for (const name of ['apples', 'leeks', 'eggs']) await add(name);
  await page.waitForSelector('nav button:has-text("Market 3")');
  await page.click('li:has-text("eggs") button[title="One more"]');
  const other = await page.context().newPage();
  await other.goto(page.url());
  await other.waitForSelector('li:has-text("eggs") output:has-text("2")');
  await other.click('nav button:has-text("Bakery")');
  await other.waitForSelector('li', { state: 'detached' });
  // A box shows what the pod holds, so it is ticked a moment after the click.
  await page.click('li:has-text("leeks") input');
  await page.waitForSelector('li.bought:has-text("leeks") input:checked');
  await other.waitForSelector('nav button:has-text("Market 2")');
  const note = 'bring the bottles back';
  const shows = (one, text) => one.waitForFunction((all) => document.querySelector('textarea')?.value === all, text);
  await page.fill('textarea', note);
  await other.click('nav button:has-text("Market")');
  await shows(other, note);
  await page.click('h1');
  await picture(page, 'shopping');
  // Who is typing there goes on while somebody else writes.
  await other.focus('textarea');
  await other.keyboard.type(', and ');
  await page.focus('textarea');
  await page.press('textarea', 'ControlOrMeta+Home');
  await page.keyboard.type('Sunday: ');
  await other.keyboard.type('a bag');
  for (const one of [page, other]) await shows(one, `Sunday: ${note}, and a bag`);
  await page.reload();
  await shows(page, `Sunday: ${note}, and a bag`);
  assert.equal(await page.textContent('small'), 'saved');

  // Only what was not written is told, and until the next try.
  await page.evaluate(() => void Promise.reject(new Error('of somebody else')));
  await page.evaluate(() => new Promise((resolve) => setTimeout(resolve, 100)));
  assert.equal(await page.textContent('small'), 'saved');
  const session = await page.context().newCDPSession(page);
  await session.send('Storage.clearDataForOrigin', { origin: new URL(page.url()).origin, storageTypes: 'all' });
  // The hooks are told, and the list stays: it may be the last copy.
  await page.waitForSelector('[role=status]:has-text("this site\'s data was deleted")');
  assert.notEqual(await page.locator('li').count(), 0);
  await page.waitForSelector('small', { state: 'detached' });
  await page.fill('input[name=name]', 'pears');
  await page.press('input[name=name]', 'Enter');
  await page.waitForSelector('[role=alert]:has-text("Not saved: cannot use the pod: this site\'s data was deleted")');
  await page.click('nav button:has-text("Bakery")');
  await page.waitForSelector('[role=alert]', { state: 'detached' });
});

/** Installs the package under a name, as the guides say, and runs a program twice. */
function runTwice(t, name, script) {
  const cwd = emptyFolder(t);
  writeFileSync(join(cwd, 'package.json'), '{"type":"module"}');
  const quiet = ['--offline', '--no-audit', '--no-fund', '--silent'];
  execFileSync('npm', ['install', ...quiet, `${name}@${packedPackage()}`], { cwd });
  writeFileSync(join(cwd, 'run.js'), script);
  const run = () => execFileSync(process.execPath, ['run.js'], { cwd, encoding: 'utf8' });
  return [run(), run()];
}

test('plain Node runs an app', (t) => {
  const script = `import { Rhizome } from '@rhizome/sdk';
    const rhizome = await Rhizome.open('data');
    const runs = rhizome.connect('org.example.runs').collection('runs');
    await runs.add({});
    console.log(await runs.count());
    await rhizome.close();`;
  assert.deepEqual(runTwice(t, '@rhizome/sdk', script), ['1\n', '2\n']);
});

test('plain Node runs one for Firestore, with the package under its name', (t) => {
  const script = `import { initializeApp } from 'firebase/app';
    import { addDoc, collection, getDocs, getFirestore, terminate } from 'firebase/firestore';
    const db = getFirestore(initializeApp({ projectId: 'runs' }));
    await addDoc(collection(db, 'runs'), {});
    console.log((await getDocs(collection(db, 'runs'))).size);
    await terminate(db);`;
  assert.deepEqual(runTwice(t, 'firebase', script), ['1\n', '2\n']);
});

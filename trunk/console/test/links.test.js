// Ana shares by link from the console. People without an account open it while her laptop is off.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { lines } from '../../../sdk/js/test/support/api.js';
import { readDirectory } from '../../cli/test/household/areas.js';
import { pdf } from '../../cli/test/media.js';
import { Tab, skip } from './browser.js';
import { skip as skipHttps, startHost } from './host.js';
import { launchFor, newPhone } from './phone.js';
import { Pod, ROOT, folderWith, until } from './pod.js';
import { runSteps } from './steps.js';

const ATTACK = 'document.title=`ran`';
const NAME = `<img src=x onerror=${ATTACK}>.txt`;
const located = (name) => readFileSync(join(ROOT, 'trunk/documents/location/fixtures', name));
const TRIP = {
  [NAME]: 'A hostile name',
  'page.html': `<script>${ATTACK}</script>`,
  'map.svg': `<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9" onload="${ATTACK}"><circle r="9"/></svg>`,
  'Plan.md': `## Ferry\n\n![[map.svg]] <img src=x onerror=${ATTACK}> [Click](javascript:${ATTACK}) ![](https://static.test/a.png)`,
  'Scans/ticket.pdf': pdf('Seat 12'),
  'Scans/scan.bin': randomBytes(1_100_000),
};
const HIDDEN = {
  'Notes/Budget.md': '---\npin: 4711\n---\nTrain\n\n%%secret ![[passport.txt]]%%\n\n![[receipt.txt]]',
  'Notes/A/First.md': '![[list.txt]]',
  'Notes/A/list.txt': 'apples',
  'Notes/B/Second.md': '![[list.txt]]',
  'Notes/B/list.txt': 'bread',
  'Papers/passport.txt': 'secret',
  'Papers/receipt.txt': 'paid',
  'Papers/scan.txt': 'lease',
};
const PHOTOS = { 'a.jpg': located('located.jpg'), 'b.png': located('located.png'), 'c.webp': located('located.webp') };

const within = (directory, files) => Object.entries(files).map(([path, bytes]) => [`${directory}/${path}`, bytes]);
const open = (tab, name) => tab.root.getByRole('main').getByRole('link', { name }).first().click();

test('links open without an account', { skip: skip || skipHttps }, async (t) => {
  const vault = await folderWith('Vault', { ...Object.fromEntries([...within('Trip', TRIP), ...within('Photos', PHOTOS)]), ...HIDDEN });
  const [host, pod] = await Promise.all([startHost(t, await folderWith('app')), Pod.withIdentity(t)]);
  await pod.addHost(host.invitation);
  await pod.run('folder', 'add', vault, '--notes');
  await pod.run('folder', 'wait', 'Vault');
  const browser = await launchFor(t, host);
  const visitors = await Promise.all([1, 2, 3].map(() => newPhone(t, browser, { 'pods.test': host.port })));
  const steps = [share, threeOpenIt, nothingRuns, isSandboxed, password, album, revoke, hiddenText, update, severalNotes, question];
  await runSteps(t, steps, { browser, pod, vault, visitors });
  assert.deepEqual(visitors.flatMap(({ errors }) => errors), []);
});

async function createLink(ana, item, title, password = '') {
  await (await ana.openDialog(item, `Share ${title}`)).click('Get a link');
  const form = ana.dialog(`Link to ${title}`);
  await form.sees('Anyone with the link can see');
  await form.fill({ Password: password });
  await form.audit('link-form');
  await form.click('Create link');
  const url = await form.field('Link').inputValue();
  await form.click('Done');
  return url;
}

async function downloadAll(visitor) {
  const [archive, to] = [await visitor.download('Download all'), await folderWith('unpacked')];
  execFileSync('python3', ['-m', 'zipfile', '-e', archive, to]);
  return readDirectory(to);
}

async function share(world) {
  const { browser, pod, vault } = world;
  const ana = await Tab.open(browser, pod);
  await ana.go('Files');
  await open(ana, /^Vault/);
  await open(ana, /^Trip/);
  await ana.sees('page.html');
  const trip = await createLink(ana, 'Share', 'Trip');
  await ana.go('Notes');
  await ana.click(/^Plan/);
  const note = await createLink(ana, 'Share', 'Plan', 'open sesame');
  assert.equal(readFileSync(join(vault, 'Trip/Plan.md'), 'utf8'), TRIP['Plan.md']);

  const { id: folder } = (await pod.ask('files.folders')).folders[0];
  const query = ['data', 'query', `folders/${folder}/versions`, '--app', 'org.rhizome.files'];
  const versions = (await pod.run(...query)).documents.map(({ fields }) => fields);
  const members = versions.filter(({ path }) => /^Photos\/[ab]/.test(path));
  const photos = Object.fromEntries(members.map(({ file, path, sha256 }) => [file, { path, sha256 }]));
  await pod.ask('data.set', { path: 'photo-albums/a', fields: { v: 1, folder, title: NAME, photos } });
  for (const { file } of members) {
    await pod.ask('data.set', { path: `photo-details/${file}`, fields: { v: 1, folder, caption: `<b>${NAME}` } });
  }
  const albumUrl = (await pod.run('link', 'create', '--album', NAME)).link.url;
  await ana.page.close();
  await pod.stop();
  Object.assign(world, { trip, note, albumUrl });
}

async function threeOpenIt({ visitors, trip }) {
  for (const visitor of visitors) {
    await visitor.page.goto(trip);
    await visitor.sees('6 files');
    assert.deepEqual(await downloadAll(visitor), new Map(Object.entries(TRIP).map(([path, it]) => [path, Buffer.from(it)])));
  }
  await visitors[0].audit('link-folder');
}

async function nothingRuns({ visitors: [ben] }) {
  await ben.click(NAME);
  await ben.sees('A hostile name');
  await ben.click('Back', 'page.html');
  await ben.sees(TRIP['page.html']);
  await ben.click('Back', 'map.svg');
  await ben.seesImage(ben.root.locator('.preview img[src^="data:"]'));
  await ben.click('Back', 'Plan.md');
  await ben.sees('<img src=x');
  await ben.seesImage(ben.root.locator('article img[src]'));
  const targets = await ben.root.locator('a, img').evaluateAll((all) => all.map((it) => it.href ?? it.src.slice(0, 5)));
  assert.deepEqual([targets, await ben.page.title()], [['data:', 'https://static.test/a.png'], 'Shared with you']);
  await ben.click('Back', 'Scans', 'scan.bin');
  assert.deepEqual(readFileSync(await ben.download('Download')), TRIP['Scans/scan.bin']);
  await ben.click('Next');
  await ben.sees('Seat 12');
  await ben.audit('link-pdf');
}

async function isSandboxed({ visitors: [ben] }) {
  const refusals = await ben.page.evaluate(() => {
    const uses = [
      () => globalThis.localStorage,
      () => indexedDB.open('rhizome'),
      () => navigator.storage.getDirectory(),
      () => navigator.serviceWorker,
      () => globalThis.caches,
      () => document.cookie,
    ];
    return Promise.all(uses.map((use) => Promise.resolve().then(use).then(() => 'allowed', ({ name }) => name)));
  });
  assert.deepEqual(refusals, Array(6).fill('SecurityError'));
}

async function password({ visitors: [ben], note }) {
  await ben.page.goto(note);
  await ben.fill({ Password: 'open says me' });
  await ben.click('Open');
  await ben.sees('The password is wrong');
  assert.doesNotMatch(await ben.root.innerText(), /Plan/);
  await ben.fill({ Password: 'open sesame' });
  await ben.click('Open');
  await ben.sees('Ferry');
  await ben.seesImage(ben.root.locator('article img[src]'));
  await ben.audit('link-note');
}

async function album({ visitors: [ben], albumUrl }) {
  await ben.page.goto(albumUrl);
  await ben.sees(NAME);
  await ben.sees('2 files');
  for (const at of [0, 1]) await ben.seesImage(ben.root.locator('.tiles img').nth(at));
  await ben.audit('link-album');
  await ben.click('a.jpg');
  await ben.sees(`<b>${NAME}`);
  await ben.seesImage(ben.root.locator('.preview img'));
  await ben.audit('link-photo');
  assert.ok(!readFileSync(await ben.download('Download')).includes('Zermatt'));
  const title = ben.root.getByRole('heading', { level: 1 });
  const isFirst = await ben.control('Previous').isDisabled();
  await ben.root.locator('.preview img').evaluate((target, by) => {
    for (const [type, clientX] of [['touchstart', 200], ['touchend', 200 + by]]) {
      const touches = [new globalThis.Touch({ identifier: 0, target, clientX })];
      target.dispatchEvent(new globalThis.TouchEvent(type, { touches, changedTouches: touches, bubbles: true }));
    }
  }, isFirst ? -100 : 100);
  await title.getByText('b.png').waitFor();
}

async function revoke(world) {
  const { browser, pod, visitors: [, cleo, dan] } = world;
  await pod.start();
  const ana = (world.ana = await Tab.open(browser, pod));
  await ana.go('Links');
  await ana.sees('with a password');
  await ana.audit('links');
  await ana.confirm('Revoke the link to Trip', 'Revoke the link to Trip?', 'Revoke');
  await ana.root.waitFor();
  await ana.control('Revoke the link to Trip').waitFor({ state: 'detached' });
  await cleo.click('Download all');
  await cleo.sees('no longer shared');
  await dan.page.reload();
  await dan.sees('no longer shared');
}

async function hiddenText({ ana, visitors: [ben] }) {
  await ana.go('Notes');
  await ana.click(/^Budget/);
  await (await ana.openDialog('Share', 'Share Budget')).click('Get a link');
  const form = ana.dialog('Link to Budget');
  await form.sees('receipt.txt (4 B), from Papers/receipt.txt');
  await form.sees('passport.txt (embedded only in hidden text)');
  assert.equal(await form.field('Follow later edits').isChecked(), false);
  await form.click('Create link');
  await ben.page.goto(await form.field('Link').inputValue());
  await form.click('Done');
  await ben.sees('Train');
  const files = await downloadAll(ben);
  assert.deepEqual([...files.keys()].sort(), ['Budget.md', 'receipt.txt']);
  assert.doesNotMatch(`${files.get('Budget.md')} ${await ben.root.innerText()}`, /secret|4711/);
}

async function update({ ana, vault, visitors: [ben] }) {
  const edit = (text) => writeFileSync(join(vault, 'Notes/Budget.md'), HIDDEN['Notes/Budget.md'].replace('Train', text));
  edit('Plane');
  await ana.go('Links');
  const form = await ana.openDialog('Update link: Budget', 'Update the link to Budget');
  await form.sees('Changed:');
  await ben.page.reload();
  await ben.sees('Train');
  await form.field('Include the hidden comments in notes').check();
  await form.field('Include the properties of notes, such as tags').check();
  await form.sees('passport.txt (6 B), from Papers/passport.txt');
  await form.audit('link-update');
  await form.click('Update link');
  await ana.sees('with comments and properties');
  await ben.page.reload();
  for (const text of ['Plane', 'pin: 4711', '%%secret']) await ben.sees(text);
  assert.match(String((await downloadAll(ben)).get('Budget.md')), /4711[^]*Plane[^]*secret/);
}

/** Both notes have an attachment of one name. */
async function severalNotes({ pod, visitors: [ben] }) {
  const { documents } = await pod.ask('data.query', { collection: 'notes' });
  const notes = documents.filter(({ fields }) => /^Notes\/[AB]\//.test(fields.path)).map(({ path }) => ({ note: path }));
  const response = await Array.fromAsync(lines(pod.dir, 'link.create', { source: { kind: 'notes', notes, title: 'Lists' } }));
  await ben.page.goto(response.at(-1).data.link.url);
  await ben.sees('4 files');
  for (const [note, text] of [['First.md', 'apples'], ['Second.md', 'bread']]) {
    await ben.click(note, 'list.txt');
    await ben.sees(text);
    await ben.click('Back', 'Back');
  }
}

async function question({ ana, pod, vault, visitors: [ben] }) {
  const { link } = await pod.run('link', 'create', 'Vault/Papers/scan.txt', '--follow');
  await pod.stop();
  renameSync(join(vault, 'Papers/scan.txt'), join(vault, 'Papers/lease.txt'));
  writeFileSync(join(vault, 'Papers/scan.txt'), 'diagnosis');
  await pod.start();
  await until('the link asks', async () => (await pod.ask('link.list')).links.find(({ id }) => id === link.id).question);
  await ana.signIn(pod);
  await ana.go('Links');
  await ana.sees('Nothing new is published');
  await ana.audit('links-question');
  await ana.confirm('Update link: scan.txt', 'Update the link to scan.txt', 'Update link');
  await ana.control('Update link: scan.txt').waitFor({ state: 'detached' });
  await ben.page.goto(link.url);
  await ben.sees('diagnosis');
}

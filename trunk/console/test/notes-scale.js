// Measures how Notes scales, and the phone app's memory. Linux only; see docs/benchmarks.md.
// Usage: node trunk/console/test/notes-scale.js [LARGE [SMALL [RUNS [FILES [UPLOADS]]]]]
// With 0 runs, it measures only memory. The phone then also lists FILES, and uploads 3 MB UPLOADS times.

import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Tab } from './browser.js';
import { buildApp, startHost } from './host.js';
import { indexFileBytes, newRenderer, printMemory, recordFrames, timeLoad } from './measure.js';
import { launchFor, linkByQrCode, newPhone } from './phone.js';
import { Pod, folderWith, until } from './pod.js';

const [LARGE = 20_000, SMALL = 200, RUNS = 7, FILES = 0, UPLOADS = 0] = process.argv.slice(2).map(Number);

const SCREENS = {
  'List, first rows': ['#/notes', '.notes .list a.item'],
  'Note, text': ['#/notes?id=0', 'article p'],
  'List, all notes read': ['#/notes', '.notes .list:not(:has([aria-busy])) a.item'],
};

const cleanups = [];
const scope = { after: (cleanup) => cleanups.push(cleanup) };

/** About 1 kB of text from a vocabulary of 5,000 words. */
let seed = 1;
const word = () => (((seed = (seed * 48_271) % 0x7fffffff) % 5000) * 7919).toString(36);
const body = () => Array.from({ length: 170 }, word).join(' ');

const host = await startHost(scope, await buildApp());
const browser = await launchFor(scope, host);
try {
  const large = await podWith(LARGE);
  if (RUNS > 0) {
    const small = await podWith(SMALL);
    await compareScreens([small, large]);
    await small.stop();
  }
  await measurePhone(large);
} finally {
  await Promise.all(cleanups.map((cleanup) => cleanup()));
}

async function podWith(length) {
  const pod = await Pod.withIdentity(scope);
  const lines = Array.from({ length }, (_, n) =>
    JSON.stringify({ path: `notes/${n}`, fields: { title: `Note ${n}`, body: body() } }),
  );
  const data = await folderWith('data', { 'notes.jsonl': lines.join('\n') });
  await pod.run('data', 'import', join(data, 'notes.jsonl'));
  return pod;
}

async function compareScreens(pods) {
  const tabs = [];
  for (const pod of pods) {
    const { page } = await Tab.open(browser, pod);
    tabs.push({ page, origin: new URL(page.url()).origin });
    await page.goto('about:blank');
    await page.addInitScript(recordFrames, Object.values(SCREENS));
    // The first visit builds the pod's indexes.
    await timeLoad(tabs.at(-1), SCREENS['List, all notes read']);
  }
  for (const [name, screen] of Object.entries(SCREENS)) {
    const times = tabs.map(() => []);
    // The sizes alternate, so that other load on the machine affects both alike.
    for (let run = 0; run < RUNS; run += 1) {
      for (const [at, tab] of tabs.entries()) times[at].push(await timeLoad(tab, screen));
    }
    const [small, large] = times.map((all) => Math.round(all.sort((a, b) => a - b)[RUNS >> 1]));
    const ratio = (large / small).toFixed(2);
    console.log(`${name}: ${small} ms at ${SMALL} notes, ${large} ms at ${LARGE}, ratio ${ratio}`);
  }
  for (const { page } of tabs) await page.context().close();
}

async function measurePhone(pod) {
  if (FILES + UPLOADS > 0) await addFiles(pod);
  await pod.run('peer', 'add', host.invitation);
  await pod.run('snapshot', 'create');
  const laptop = await Tab.open(browser, pod);
  const phone = await newPhone(scope, browser, { 'pods.test': host.port });
  await linkByQrCode(laptop, phone);
  await laptop.page.close();
  await until('the index is saved', async () => (await phone.page.evaluate(indexFileBytes)) > LARGE * 500);
  const renderer = await reportMemory(phone, 'first sync');

  await newRenderer(phone, renderer);
  await phone.page.goto('https://pods.test/app/#/notes');
  await phone.sees(/^Note \d/);
  await phone.root.getByText('Reading your notes').waitFor({ state: 'detached' });
  await phone.fill({ 'Search notes': `Note ${LARGE - 1}` });
  await phone.click(new RegExp(`^Note ${LARGE - 1}`));
  await phone.root.getByRole('article').waitFor();
  await reportMemory(phone, 'restart, list, search and read');
  if (UPLOADS > 0) await upload(phone, pod);
}

/** A synced folder with 500 small files in each directory. */
async function addFiles(pod) {
  const folder = await folderWith('Photos');
  for (let n = 0; n < FILES; n += 1) {
    mkdirSync(join(folder, `${Math.floor(n / 500)}`), { recursive: true });
    writeFileSync(join(folder, `${Math.floor(n / 500)}`, `${n}.txt`), `file ${n}`);
  }
  await pod.run('folder', 'add', folder, '--name', 'Photos');
  await pod.run('folder', 'wait');
}

async function upload(phone, pod) {
  // The pod would download every file.
  await pod.stop();
  await phone.page.goto('https://pods.test/app/#/files');
  await phone.root.getByRole('main').getByRole('link', { name: 'Photos' }).click();
  const source = await folderWith('uploads');
  for (let from = 0; from < UPLOADS; from += 50) {
    const names = Array.from({ length: Math.min(50, UPLOADS - from) }, (_, n) => `upload-${from + n}.bin`);
    for (const name of names) writeFileSync(join(source, name), randomBytes(3e6));
    await phone.choose('Upload', names.map((name) => join(source, name)));
    const toast = phone.page.getByText(`Uploaded ${names.length} files`);
    for (const state of ['visible', 'detached']) await toast.waitFor({ state });
    for (const name of names) rmSync(join(source, name));
    if ((from + 50) % 250 === 0 || from + 50 >= UPLOADS) await reportMemory(phone, `${from + names.length} uploads`);
  }
}

function reportMemory(phone, step) {
  return printMemory(browser, phone, `${step}, ${LARGE} notes`);
}

// Search inside files from the command line, an assistant, the console and the phone, and the PDF reader.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { settled } from '../../../sdk/js/test/support/barrier.js';
import { passes } from '../../../sdk/js/test/support/wait.js';
import { Assistant } from './assistant.js';
import { Tab, skip as skipBrowser } from './browser.js';
import { officeFile, pdfOf } from './documents.js';
import { buildApp, skip as skipHttps, startHost } from './host.js';
import { launchFor, linkByQrCode, newPhone, restart } from './phone.js';
import { PROGRAM, Pod, TIMEOUT_MS, folderWith } from './pod.js';
import { runSteps } from './steps.js';

const skip = skipBrowser || skipHttps || (spawnSync('pdftotext', ['-v']).error && 'pdftotext is not installed');

const PAPERS = {
  'flat/lease.pdf': pdfOf('Cover', 'The deposit is due', 'The Walrus café keeps the deposit', 'End'),
  ...Object.fromEntries(['docx', 'pptx', 'xlsx', 'odt', 'odp', 'ods'].map((it) => [`sample.${it}`, officeFile(it)])),
  'old.txt': Buffer.from('A crème brûlée <img src=x onerror=ran=1>', 'latin1'),
  'draft.md': 'first thoughts',
  '.hidden/secret.txt': 'walrus',
  'scan.pdf': pdfOf(''),
  'broken.pdf': '%PDF-1.4\nnothing more',
  'letter.doc': 'walrus',
};

/** A query, and each of its results as `path page`. */
const CASES = [
  ['walrus', 'flat/lease.pdf 3'],
  ['deposit', 'flat/lease.pdf 2'],
  ['deposit CAFE wal', 'flat/lease.pdf 3'],
  ['"keeps the deposit"', 'flat/lease.pdf 3'],
  ['"deposit keeps"'],
  ['deposit -walrus'],
  ['aardvark', 'sample.docx'],
  ['badger', 'sample.pptx 2'],
  ['cheetah', 'sample.xlsx 2'],
  ['dolphin', 'sample.odt'],
  ['elephant', 'sample.odp 2'],
  ['flamingo', 'sample.ods 2'],
  ['brulee', 'old.txt'],
  ['ocelot', 'plan.pdf 1'],
];

const UNSEARCHED = ['damaged', 'no-text', 'unsupported'].map((reason) => ({ reason, files: 1 }));

const places = (hits) => hits.map(({ path, page }) => [path, page].join(' ').trim());
const inside = (pod, words) => pod.ask('files.search', { words });

test('the text of files is found everywhere, within grants', { skip }, async (t) => {
  const [host, pod] = [await startHost(t, await buildApp()), await Pod.withIdentity(t)];
  await pod.addHost(host.invitation);
  const dir = await folderWith('Papers', PAPERS);
  const { folder } = await pod.run('folder', 'add', dir);
  await pod.run('space', 'create', 'Trip');
  await pod.run('folder', 'add', await folderWith('Maps', { 'plan.pdf': pdfOf('An ocelot') }), '--space', 'Trip');
  await passes('the text is extracted', async () => {
    assert.equal((await inside(pod, 'ocelot')).found, 1);
    assert.equal((await inside(pod, 'flamingo')).found, 1);
    await pod.run('folder', 'wait');
    assert.deepEqual((await inside(pod, 'x')).unsearched, UNSEARCHED);
  });
  const browser = await launchFor(t, host);
  const laptop = await Tab.open(browser, pod);
  const steps = [useCommand, followChanges, useAssistants, useConsole, usePhone];
  await runSteps(t, steps, { t, host, pod, dir, folder, browser, laptop });
});

async function useCommand({ pod }) {
  for (const [words, ...expected] of CASES) {
    assert.deepEqual(places((await pod.run('search', words)).contents.hits), expected, words);
  }
  const printed = (...args) => execFileSync(PROGRAM, ['search', ...args, '--dir', pod.dir], { stdio: 'pipe' }).toString();
  assert.equal(printed('walrus'), 'flat/lease.pdf, page 3  in folder Papers\n  The Walrus café keeps the deposit\n');
  assert.equal(printed('walrus', '--in', 'notes') + printed('walrus', '--space', 'Trip'), '');
  const { documents, found, contents } = await pod.run('search', 'lease');
  assert.deepEqual([documents[0].file.path, found, contents.found], ['flat/lease.pdf', 1, 0]);
}

async function followChanges({ pod, dir }) {
  const finds = async (words, ...expected) => {
    await pod.run('folder', 'wait');
    await passes(`the results for ${words}`, async () => assert.deepEqual(places((await inside(pod, words)).hits), expected));
  };
  await writeFile(join(dir, 'draft.md'), 'second opinions');
  await writeFile(join(dir, 'bill.pdf'), pdfOf('narwhal'));
  await finds('narwhal', 'bill.pdf 1');
  await finds('opinions', 'draft.md');
  assert.equal((await inside(pod, 'thoughts')).found, 0);
  await rename(join(dir, 'bill.pdf'), join(dir, 'paid.pdf'));
  await finds('narwhal', 'paid.pdf 1');
  await rm(join(dir, 'paid.pdf'));
  await finds('narwhal');
}

async function useAssistants({ t, pod, folder }) {
  const grant = (name, id, ...more) =>
    Assistant.granted(t, pod, name, '--read', `/org.rhizome.files/folders/${id}/versions`, ...more);
  const reader = await grant('reader', folder.id);
  for (const [query, ...expected] of CASES) {
    const { results, files_not_searched: left } = await reader.call('search', { query });
    assert.deepEqual([places(results), left.length], [query === 'ocelot' ? [] : expected, 3], query);
  }
  const pages = await reader.pages('search', { query: 'common', limit: 4 });
  assert.equal(new Set(pages.flatMap(({ results }) => places(results))).size, 6);
  assert.match(JSON.stringify(await pod.run('app', 'audit', 'reader')), /sample\.odt/);

  const [maps] = (await pod.ask('files.folders', { space: 'Trip' })).folders;
  const [outsider, member] = [await grant('outsider', maps.id), await grant('member', maps.id, '--spaces', 'Trip')];
  for (const [assistant, query, total] of [[outsider, 'walrus', 0], [outsider, 'ocelot', 0], [member, 'walrus', 0], [member, 'ocelot', 1]]) {
    const answer = await assistant.call('search', { query });
    assert.deepEqual([answer.total, answer.results.length, answer.files_not_searched], [total, total, []], query);
  }
}

/** Types each query, and compares the results that the screen shows. */
async function seesCases(tab) {
  for (const [words, ...expected] of CASES) {
    await tab.fill({ 'Search everything': '' });
    await tab.fill({ 'Search everything': words });
    await tab.sees(expected.length ? /1 result inside files/ : '0 results');
    const rows = await tab.root.getByRole('region', { name: 'Inside files' }).getByRole('link').allInnerTexts();
    const shown = rows.map((row) => [row.split('\n')[0], /(?:Page|Slide|Sheet) (\d)/.exec(row)?.[1]].join(' ').trim());
    assert.deepEqual(shown, expected.map((it) => it.replace('flat/', '')), words);
  }
}

async function readsPdf(tab, name) {
  await tab.fill({ 'Search everything': 'walrus' });
  await tab.root.locator('.results:not([aria-busy]) mark', { hasText: 'Walrus' }).waitFor();
  await tab.sees('Not searched inside: 3 files');
  await tab.audit(`${name}-search-inside`);
  await tab.click(/^lease\.pdf/);
  const preview = tab.dialog('lease.pdf');
  const page = preview.root.getByRole('group', { name: 'Page 3' });
  await page.getByText('The Walrus café keeps the deposit').waitFor();
  assert.equal(await preview.field('Page number').inputValue(), '3');
  const corner = (canvas) => [...canvas.getContext('2d').getImageData(5, canvas.height - 5, 1, 1).data];
  assert.deepEqual(await page.locator('canvas').evaluate(corner), [255, 0, 0, 255]);
  assert.equal(await tab.page.evaluate(() => globalThis.ran), undefined);
  await preview.click('Zoom in');
  await preview.audit(`${name}-pdf`);
  assert.equal(await preview.field('Page number').inputValue(), '3');
  await preview.click('Close');
}

async function useConsole({ browser, pod, laptop }) {
  const scripts = [];
  laptop.page.on('request', (request) => scripts.push(request.url()));
  await seesCases(laptop);
  assert.ok(!scripts.some((url) => url.includes('pdf.js')), 'the reader is loaded only when needed');
  await readsPdf(laptop, 'desktop');
  await laptop.page.goto(laptop.page.url().replace(/path=flat/, 'file=broken.pdf'));
  await laptop.dialog('broken.pdf').sees('This PDF is damaged');
  await laptop.dialog('broken.pdf').click('Close');

  // Another program could hold the port by the time that the reader is needed.
  const tab = await Tab.open(browser, pod);
  await tab.page.route('**/pdf.js', (route) => route.fulfill({ contentType: 'text/javascript', body: 'globalThis.ran = 1' }));
  await tab.fill({ 'Search everything': 'walrus' });
  await tab.click(/^lease\.pdf/);
  await tab.dialog('lease.pdf').sees('The PDF reader could not be loaded');
  assert.equal(await tab.page.evaluate(() => globalThis.ran), undefined);
  await tab.page.close();
}

async function usePhone({ t, host, pod, browser, laptop }) {
  await pod.ask('data.settle', { level: 'copied', timeout_ms: TIMEOUT_MS });
  const phone = await newPhone(t, browser, { 'pods.test': host.port });
  await linkByQrCode(laptop, phone);
  await settled(pod);
  // A search would fetch the texts, so the list of folders shows that the space has arrived.
  await phone.go('Files');
  await phone.sees('Maps');
  await phone.go('Search');
  await pod.stop();
  await seesCases(phone);
  await phone.fill({ 'Search everything': 'narwhal' });
  await phone.sees('Nothing found');
  await readsPdf(phone, 'phone');

  await phone.page.evaluate(() => navigator.serviceWorker.ready);
  await host.stop();
  await restart(phone);
  await readsPdf(phone, 'offline');
}

test('a missing pdftotext is named, and the index survives a restart', async (t) => {
  const pod = await Pod.configured(t, { command: ['env', 'PATH=/nonexistent', PROGRAM] });
  await pod.run('init', '--name', 'Ana');
  await pod.run('folder', 'add', await folderWith('Papers', { 'a.pdf': pdfOf('walrus'), 'b.txt': 'walrus' }));
  const check = async () => {
    const { hits, unsearched } = await inside(pod, 'walrus');
    assert.deepEqual([places(hits), unsearched], [['b.txt'], [{ reason: 'missing-pdftotext', files: 1 }]]);
  };
  await passes('the PDF is examined', check);
  await pod.stop();
  await pod.start();
  await passes('the folder is searched again', check);
  const { stderr } = spawnSync(PROGRAM, ['search', 'walrus', '--dir', pod.dir]);
  assert.match(String(stderr), /Not searched inside: 1 file \(pdftotext is missing; install poppler-utils\)/);
});

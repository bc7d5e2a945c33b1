// Measures page loads and the phone's memory, for the benchmarks. Linux only.

import { existsSync, readFileSync } from 'node:fs';
import { until } from './pod.js';

/** Runs in the page from its start, so that the driver's latency is not measured. */
export function recordFrames(screens) {
  const shownMs = (globalThis.shownMs = {});
  requestAnimationFrame(function check() {
    for (const [, selector] of screens) {
      if (document.querySelector(selector)) shownMs[selector] ??= performance.now();
    }
    requestAnimationFrame(check);
  });
}

/** Milliseconds from the start of a page load to the first frame with `selector`. */
export async function timeLoad({ page, origin }, [route, selector]) {
  await page.goto(`${origin}/${route}`, { waitUntil: 'commit' });
  const shown = (wanted) => globalThis.shownMs?.[wanted];
  const ms = await (await page.waitForFunction(shown, selector)).jsonValue();
  await page.goto('about:blank');
  return ms;
}

/** Runs in the page. The size of the index file, once an index is saved. */
export async function indexFileBytes() {
  const done = (request) =>
    new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  const database = await done(indexedDB.open('rhizome/console'));
  const head = await done(database.transaction('identity').objectStore('identity').get('index'));
  database.close();
  const folder = await (
    await navigator.storage.getDirectory()
  ).getDirectoryHandle('rhizome-index', { create: true });
  return head
    ? (await (await folder.getFileHandle('rhizome%2Fconsole', { create: true })).getFile()).size
    : 0;
}

/** Prints the largest renderer's memory without Chromium's shared files, and returns its id. */
export async function printMemory(browser, phone, step) {
  await phone.page.requestGC();
  const { processInfo } = await (
    await browser.newBrowserCDPSession()
  ).send('SystemInfo.getProcessInfo');
  const renderers = processInfo
    .filter(({ type }) => type === 'renderer')
    .map(({ id }) => {
      const status = readFileSync(`/proc/${id}/status`, 'utf8');
      const mb = (field) =>
        Math.round((new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1] ?? 0) * 1.024e-3);
      return [mb('VmRSS') - mb('RssFile'), mb('VmHWM') - mb('RssFile'), id];
    });
  const [now, peak, id] = renderers.sort((a, b) => b[1] - a[1])[0];
  console.log(`Phone memory, ${step}: ${now} MB, peak ${peak} MB`);
  return id;
}

/** Collects garbage in workers too, which `requestGC` does not. It also resets the peak. */
export async function collectAllGarbage(browser) {
  const session = await browser.newBrowserCDPSession();
  const traceConfig = {
    includedCategories: ['disabled-by-default-memory-infra'],
    memoryDumpConfig: { triggers: [] },
  };
  await session.send('Tracing.start', { traceConfig });
  await session.send('Tracing.requestMemoryDump', { deterministic: true });
  const ended = new Promise((resolve) => session.once('Tracing.tracingComplete', resolve));
  await session.send('Tracing.end');
  await ended;
}

/** As on a phone, the app restarts in a new process. Its service worker would keep the old one. */
export async function newRenderer(phone, renderer) {
  const previous = phone.page;
  phone.page = await previous.context().newPage();
  await previous.close();
  const session = await phone.page.context().newCDPSession(phone.page);
  await session.send('ServiceWorker.enable');
  await session.send('ServiceWorker.stopAllWorkers');
  await until('the renderer has ended', () => !existsSync(`/proc/${renderer}`));
}

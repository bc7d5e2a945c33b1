// Measures the phone app's memory on Linux: node trunk/console/test/phone-memory.js [NOTES]

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Tab } from './browser.js';
import { buildApp, startHost } from './host.js';
import { approve, launchFor, newPhone } from './phone.js';
import { Pod, folderWith } from './pod.js';

const length = Number(process.argv[2] ?? 20_000);
const cleanups = [];
const scope = { after: (cleanup) => cleanups.push(cleanup) };

/** About 1 kB of text from a vocabulary of 5,000 words. */
let seed = 1;
const word = () => (((seed = (seed * 48_271) % 0x7fffffff) % 5000) * 7919).toString(36);
const body = () => Array.from({ length: 170 }, word).join(' ');

const [host, pod] = [await startHost(scope, await buildApp()), await Pod.withIdentity(scope)];
const note = (_, n) => JSON.stringify({ path: `notes/${n}`, fields: { title: `Note ${n}`, body: body() } });
const data = await folderWith('data', { 'notes.jsonl': Array.from({ length }, note).join('\n') });
await pod.run('data', 'import', join(data, 'notes.jsonl'));
await pod.run('peer', 'add', host.invitation);
await pod.run('snapshot', 'create');

const browser = await launchFor(scope, host);
const laptop = await Tab.open(browser, pod);
const phone = await newPhone(scope, browser, { 'pods.test': host.port });
await laptop.go('Devices');
await laptop.click('Link a device');
await phone.page.goto(await laptop.scanQrCode());
await phone.click('Link this device', 'Link');
await approve(laptop, phone);
await laptop.page.close();
await report('First sync');

const previous = phone.page;
phone.page = await previous.context().newPage();
await previous.close();
await phone.page.goto('https://pods.test/app/#/notes');
await phone.sees(/^Note \d/);
await phone.top.getByText('Reading your notes').waitFor({ state: 'detached' });
await phone.fill({ 'Search notes': `Note ${length - 1}` });
await phone.click(new RegExp(`^Note ${length - 1}`));
await phone.top.getByRole('article').waitFor();
await report('Restart, list, search and read');
await Promise.all(cleanups.map((cleanup) => cleanup()));

/** Prints the largest renderer's resident memory, without Chromium's shared program files. */
async function report(step) {
  await phone.page.requestGC();
  const { processInfo } = await (await browser.newBrowserCDPSession()).send('SystemInfo.getProcessInfo');
  const renderers = processInfo.filter(({ type }) => type === 'renderer').map(({ id }) => {
    const status = readFileSync(`/proc/${id}/status`, 'utf8');
    const mb = (field) => Math.round((new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1] ?? 0) * 1.024e-3);
    return [mb('VmRSS') - mb('RssFile'), mb('VmHWM') - mb('RssFile')];
  });
  const [now, peak] = renderers.sort((a, b) => b[1] - a[1])[0];
  console.log(`${step}, ${length} notes: ${now} MB, peak ${peak} MB`);
}

// Measures how the photo timeline scales, and the phone app's memory. Linux only; see docs/benchmarks.md.
// Usage: node trunk/console/test/photos-scale.js BINARY [LARGE [SMALL [RUNS [UPLOADS]]]]
// With 0 for LARGE, it measures only SMALL, and then uploads 2 MB UPLOADS times.

import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

const [BINARY, ...sizes] = process.argv.slice(2);
if (!BINARY) throw new Error('pass the path of the rhizome binary');
const [LARGE = 100_000, SMALL = 10_000, RUNS = 5, UPLOADS = 1000] = sizes.map(Number);

// The helpers read these when they are imported. Deriving 100,000 photos is one wait.
process.env.RHIZOME_PROGRAM = resolve(BINARY);
process.env.RHIZOME_TEST_TIMEOUT_MS ??= String(4 * 3_600_000);
const { Tab } = await import('./browser.js');
const { buildApp, startHost } = await import('./host.js');
const { collectAllGarbage, indexFileBytes, newRenderer, printMemory, recordFrames, timeLoad } =
  await import('./measure.js');
const { ffmpeg, setDates } = await import('./media.js');
const { launchFor, linkByQrCode, newPhone } = await import('./phone.js');
const { Pod, folderWith, until } = await import('./pod.js');

/** A grid in which every tile has its picture. */
const FULL_GRID =
  '.photo-grid:has(img):not(:has(.photo-cell[aria-busy], .photo-marks:first-child))';
const SCREEN = ['#/photos', FULL_GRID];

const APP = 'https://pods.test/app';
const [FIRST_MS, LAST_MS] = [Date.UTC(2016, 0), Date.UTC(2026, 0)];
const TEMPLATE_DATE = '2001:02:03 04:05:06';
const UPLOADS_PER_BATCH = 250;

const cleanups = [];
const scope = { after: (cleanup) => cleanups.push(cleanup) };
const seconds = (startMs) => `${((performance.now() - startMs) / 1000).toFixed(1)} s`;

const template = await smallPicture();
const app = await buildApp();
try {
  const times = [];
  for (const length of [SMALL, LARGE].filter(Boolean)) {
    times.push(await measure(length, length === SMALL ? UPLOADS : 0));
    await cleanUp();
  }
  for (const name of times.length === 2 ? Object.keys(times[0]) : []) {
    const [small, large] = times.map((it) => Math.round(it[name]));
    console.log(
      `${name}: ${small} ms at ${SMALL} photos, ${large} ms at ${LARGE}, ratio ${(large / small).toFixed(2)}`,
    );
  }
} finally {
  await cleanUp();
}

function cleanUp() {
  return Promise.all(cleanups.splice(0).map((cleanup) => cleanup()));
}

/** About 10 kB, and so is its thumbnail. */
async function smallPicture() {
  const dir = await folderWith('template');
  await ffmpeg(dir, '-f lavfi -i testsrc2=size=320x320 -frames:v 1 -q:v 6', 'a.jpg');
  await setDates(dir, { 'a.jpg': TEMPLATE_DATE });
  return readFileSync(join(dir, 'a.jpg'));
}

/** Decoders ignore what follows a picture's end. */
function pictureAt(ms, padding = 0) {
  const bytes = Buffer.concat([template, randomBytes(padding)]);
  const date = new Date(ms).toISOString().slice(0, 19).replace('T', ' ').replaceAll('-', ':');
  bytes.write(date, bytes.indexOf(TEMPLATE_DATE), 'latin1');
  return bytes;
}

/** A pod whose photos are spread evenly over ten years, all with their thumbnails. */
async function podWith(length, host) {
  const [pod, dir] = [await Pod.withIdentity(scope), await folderWith('Photos')];
  for (let n = 0; n < length; n += 1) {
    mkdirSync(join(dir, `${Math.floor(n / 500)}`), { recursive: true });
    const ms = FIRST_MS + ((LAST_MS - FIRST_MS) * n) / length;
    writeFileSync(join(dir, `${Math.floor(n / 500)}`, `IMG_${n}.jpg`), pictureAt(ms));
  }
  await pod.addHost(host.invitation);
  const startMs = performance.now();
  await pod.run('folder', 'add', dir);
  const [{ id }] = (await pod.ask('files.folders')).folders;
  await until('every photo is derived', async () => {
    const request = {
      app: 'org.rhizome.files',
      collection: `folders/${id}/packs`,
      numbers: [{ sum: 'count' }],
    };
    await new Promise((done) => setTimeout(done, 2000));
    return (await pod.ask('data.aggregate', request)).values[0] >= length;
  });
  await pod.ask('data.settle', { level: 'copied', timeout_ms: 3_600_000 });
  await pod.run('snapshot', 'create');
  console.log(`${length} photos: synced and derived in ${seconds(startMs)}`);
  return pod;
}

/** The first load, and the median of the later ones. */
async function timeLoads(name, page, origin) {
  await page.goto('about:blank');
  await page.addInitScript(recordFrames, [SCREEN]);
  const times = [];
  for (let run = 0; run <= RUNS; run += 1) times.push(await timeLoad({ page, origin }, SCREEN));
  console.log(`${name}: ${times.map(Math.round).join(', ')} ms`);
  return {
    [`${name}, first visit`]: times.shift(),
    [name]: times.sort((a, b) => a - b)[RUNS >> 1],
  };
}

async function measure(length, uploads) {
  const host = await startHost(scope, app);
  host.invitation = (await host.run('admin', 'invite', 'create', '--quota', '20GiB')).url;
  const [browser, pod] = [await launchFor(scope, host), await podWith(length, host)];
  const laptop = await Tab.open(browser, pod);
  const desktop = await timeLoads('Console', laptop.page, new URL(laptop.page.url()).origin);
  await laptop.signIn(pod);
  const phone = await newPhone(scope, browser, { 'pods.test': host.port });
  await linkByQrCode(laptop, phone);
  await laptop.page.close();
  await pod.stop();
  // A small replica saves no index.
  if (length >= 5000)
    await until(
      'the index is saved',
      async () => (await phone.page.evaluate(indexFileBytes)) > length * 200,
    );
  const report = (step) => printMemory(browser, phone, `${step}, ${length} photos`);
  await newRenderer(phone, await report('first sync'));
  for (const visit of ['first visit', 'later visit']) {
    await browse(phone, visit);
    await newRenderer(phone, await report(`${visit} with 20 months and 10 photos`));
  }
  const onPhone = await timeLoads('Phone', phone.page, APP);
  delete onPhone['Phone, first visit'];
  if (uploads > 0) await upload({ browser, phone }, uploads, report);
  return { ...desktop, ...onPhone };
}

async function browse(phone, visit) {
  const startMs = performance.now();
  await phone.page.goto(`${APP}/#/photos`);
  await phone.page.locator(FULL_GRID).waitFor();
  const shown = seconds(startMs);
  await phone.page.locator('.photo-gallery[data-complete]').waitFor();
  console.log(
    `Phone, ${visit}: grid after ${shown}, all versions checked after ${seconds(startMs)}`,
  );
  for (let index = 5; index <= 100; index += 5) {
    const month = await phone
      .field('Go to month')
      .locator('option')
      .nth(index)
      .getAttribute('value');
    await phone.field('Go to month').selectOption(month);
    await phone.page.locator(FULL_GRID).locator(`a[href*="month=${month}"]`).first().waitFor();
  }
  await phone.page.locator(FULL_GRID).locator('a').first().click();
  for (let step = 0; step < 10; step += 1) {
    const name = await phone.page.locator('.photo-stage img:not([aria-busy])').getAttribute('alt');
    await phone.dialog(name).click('Next photo');
    await phone.page.getByAltText(name, { exact: true }).waitFor({ state: 'detached' });
  }
}

async function upload({ browser, phone }, uploads, report) {
  await phone.page.goto(`${APP}/#/photos`);
  await phone.page.locator('.photo-gallery[data-complete]').waitFor();
  await report('before uploads');
  const source = await folderWith('uploads');
  const perBatch = Math.min(UPLOADS_PER_BATCH, Math.ceil(uploads / 4));
  for (let from = 0; from < uploads; from += perBatch) {
    const paths = Array.from({ length: Math.min(perBatch, uploads - from) }, (_, n) =>
      join(source, `up-${from + n}.jpg`),
    );
    for (const [n, path] of paths.entries())
      writeFileSync(path, pictureAt(LAST_MS + (from + n) * 1000, 2e6 + from + n));
    await phone.choose('Upload', paths);
    const toast = phone.page.getByText(`Uploaded ${paths.length.toLocaleString('en')} file`);
    for (const state of ['visible', 'detached']) await toast.waitFor({ state });
    for (const path of paths) rmSync(path);
    await report(`${from + paths.length} uploads`);
    await collectAllGarbage(browser);
    await report('the same without garbage');
  }
}

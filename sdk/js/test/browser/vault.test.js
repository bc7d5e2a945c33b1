// A vault on disk and a browser replica edit the same notes while they are apart.

import assert from 'node:assert/strict';
import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NativePod, skip as noPod, until } from '../native.js';
import { Browser, program } from './chromium.js';

const skip = noPod || (program ? false : 'no Chromium');
const FRONT_MATTER = '\uFEFF---\r\ntags:  [shop]\r\n---\r\n';

/** Links a browser, whose page gets `note(path)`: the document of a file, and its body. */
async function linkedBrowser(t, pod) {
  const browser = await Browser.withProfile(t);
  const page = await browser.tab();
  await pod.link(async ({ showDigits, ...options }) => {
    await page.exposeFunction('showDigits', showDigits);
    await page.evaluate(async (given) => {
      const rhizome = await globalThis.sdk.Rhizome.join('home', { ...given, showDigits: globalThis.showDigits });
      const notes = rhizome.connect('org.rhizome.pod').collection('notes');
      globalThis.note = async (path) => {
        const found = (await notes.get()).find(({ data }) => data.path === path);
        return found && { ref: notes.doc(found.id), body: found.data.body };
      };
    }, { ...options, as: 'Chrome' });
  });
  return { browser, page };
}

test('a note edited on disk and, offline, in a browser has both edits in both places', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const dir = await mkdtemp(join(tmpdir(), 'rhizome-vault-'));
  t.after(() => rm(dir, { recursive: true, force: true }));
  await writeFile(join(dir, 'list.md'), `${FRONT_MATTER}milk\neggs`);
  await writeFile(join(dir, 'plan.md'), 'Rome');
  await pod.ask('folder.add', { dir, name: 'vault', notes: true });
  const { browser, page } = await linkedBrowser(t, pod);
  const inBrowser = (path) => page.evaluate(async (at) => (await globalThis.note(at))?.body, path);
  const onDisk = (path) => readFile(join(dir, path), 'utf8').catch(() => undefined);
  const inPod = async () => (await pod.ask('data.query', { collection: 'notes' })).documents.map(({ fields }) => fields.body);
  await until('the browser has the notes', async () => (await inBrowser('list.md')) && inBrowser('plan.md'));

  await pod.stop();
  await page.evaluate(async () => {
    await (await (await globalThis.note('list.md')).ref.text('body')).splice(0, 0, 'oat ');
    await (await (await globalThis.note('plan.md')).ref.text('body')).splice(4, 0, ', Pisa');
  });
  await browser.asleep(async () => {
    await pod.run();
    await writeFile(join(dir, 'list.md'), `${FRONT_MATTER}milk\neggs, tea`);
    await rm(join(dir, 'plan.md'));
    await until('the pod has saved only its own changes', async () => (await inPod()).join('|') === 'milk\neggs, tea');
  });

  for (const [path, start, body] of [['list.md', FRONT_MATTER, 'oat milk\neggs, tea'], ['plan.md', '', 'Rome, Pisa']]) {
    await until(`${path} has every edit on disk`, async () => (await onDisk(path)) === start + body);
    await until(`${path} has every edit in the browser`, async () => (await inBrowser(path)) === body);
  }
  assert.deepEqual((await readdir(dir)).sort(), ['.rhizome', 'list.md', 'plan.md']);
});

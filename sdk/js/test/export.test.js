// `account.export`, read back with Python's `zipfile` and imported into a real pod.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { closing, newAccount, signupHost, uploaded } from './account-support.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, program, skip } from './native.js';
import { APP } from './spaces-support.js';

/** Extracts an archive, which checks each file's CRC, and returns its directory. */
async function extracted(t, stream) {
  const folder = emptyFolder(t);
  await writeFile(join(folder, 'export.zip'), stream);
  execFileSync('python3', ['-m', 'zipfile', '-e', join(folder, 'export.zip'), join(folder, 'export')]);
  return join(folder, 'export');
}

const lines = (...path) => readFileSync(join(...path), 'utf8').split('\n').filter(Boolean).map((line) => JSON.parse(line));

test('a new device exports documents, attachments, folders and spaces, and a pod imports them', { skip }, async (t) => {
  const { url: link } = await (await signupHost(t)).newLink();
  const [ana, ben] = [await newAccount(t, link), await newAccount(t, link)];
  const [db, scan, photo] = [ana.pod.connect(APP), randomBytes(25e5), randomBytes(1e4)];
  const batch = db.batch();
  for (let n = 0; n < 300; n += 1) batch.set(db.doc(`notes/${n}/replies/first`), { n });
  await batch.commit();
  await ana.pod.ask('data.set', `{"app":"other.app","path":"sums/one","fields":{"double":1.0,"large":9007199254740993}}`);
  const files = [await ana.pod.uploadAttachment(scan, { name: '../scan.pdf' }), await ana.pod.uploadAttachment(photo, { name: '../Scan.pdf' })];
  await db.doc('papers/tax').set({ nested: { files } });
  await db.doc('papers/gone').set({});
  await db.doc('papers/gone').delete();
  await ana.pod.files.create('Documents');
  await ana.pod.files.upload('Documents', 'letters/2026/bank.txt', new Blob(['Dear bank']));
  const band = await ben.pod.spaces.create('../Band');
  await band.connect(APP).doc('photos/gig').set({ file: await band.uploadAttachment(photo, { name: 'gig.jpg' }) });
  const joined = await ana.pod.spaces.join(await band.invite());
  await db.doc('lists/songs').set({ first: 'old' });
  await joined.bind(APP, 'lists/songs');
  await db.doc('lists/songs').set({ first: 'new' });
  await Promise.all([ana.pod, band, joined].map(uploaded));
  await Promise.all([ana.pod.close(), ben.pod.close()]);

  const root = await extracted(t, await (await ana.signIn('new')).account.export());
  assert.deepEqual(readdirSync(root).sort(), ['README.md', 'attachments.jsonl', 'documents.jsonl', 'files', 'folders', 'spaces']);
  const documents = lines(root, 'documents.jsonl');
  assert.equal(documents.length, 303);
  assert.deepEqual(documents.find(({ path }) => path === 'lists/songs').fields, { first: 'new' });
  assert.match(readFileSync(join(root, 'documents.jsonl'), 'utf8'), /"double":1.0,"large":9007199254740993/);
  assert.deepEqual(lines(root, 'attachments.jsonl').map(({ file }) => readFileSync(join(root, file))), [scan, photo]);
  const hex = (bytes) => createHash('sha256').update(bytes).digest('hex');
  assert.deepEqual(lines(root, 'attachments.jsonl').map(({ sha256 }) => sha256), [scan, photo].map(hex));
  assert.equal(new Set(readdirSync(join(root, 'files')).map((name) => name.toLowerCase())).size, 2);
  assert.equal(readFileSync(join(root, 'folders/Documents/letters/2026/bank.txt'), 'utf8'), 'Dear bank');
  assert.deepEqual(readFileSync(join(root, 'spaces/_.._Band/files/gig.jpg')), photo);
  assert.deepEqual(lines(root, 'spaces/_.._Band/documents.jsonl').map(({ path }) => path), ['lists/songs', 'photos/gig']);

  const [native, again] = [await NativePod.start(t), join(emptyFolder(t), 'again')];
  execFileSync(program, ['--dir', native.folder, 'data', 'import', join(root, 'documents.jsonl')], { stdio: 'pipe' });
  execFileSync(program, ['--dir', native.folder, 'export', again], { stdio: 'pipe' });
  const hashes = (folder) => lines(folder, 'attachments.jsonl').map(({ sha256 }) => sha256).sort();
  assert.deepEqual(hashes(again), hashes(root));
  assert.equal(lines(again, 'documents.jsonl').filter(({ app }) => [APP, 'other.app'].includes(app)).length, 303);
});

test('an export that would lack something fails, unless the caller accepts that', { skip }, async (t) => {
  const { host, newLink } = await signupHost(t);
  const { pod, signIn } = await newAccount(t, (await newLink()).url);
  await pod.connect(APP).doc('photos/a').set({ file: await pod.uploadAttachment(randomBytes(1e4)) });
  await uploaded(pod);
  const other = await signIn('other');
  const started = await other.account.export();
  await host.stop();
  await assert.rejects(new Response(started).blob(), { code: 'unavailable', message: /lacks an attachment of photos\/a/ });

  const missing = [];
  const [partial] = await Promise.all([
    other.account.export({ onMissing: (message) => missing.push(message) }),
    assert.rejects(other.account.export(), { code: 'unavailable', message: /lacks the latest private documents/ }),
  ]);
  const root = await extracted(t, partial);
  assert.equal(missing.length, 2);
  assert.equal(readFileSync(join(root, 'MISSING.txt'), 'utf8'), `${missing.join('\n')}\n`);
  assert.deepEqual(lines(root, 'documents.jsonl').map(({ path }) => path), ['photos/a']);
  assert.equal(existsSync(join(root, 'files')), false);
});

test('a pod without an account exports too', async (t) => {
  const pod = await closing(t, Rhizome.open());
  await pod.connect(APP).doc('notes/plan').set({ n: 1 });
  const root = await extracted(t, await pod.account.export());
  assert.deepEqual(lines(root, 'documents.jsonl'), [{ app: APP, fields: { n: 1 }, path: 'notes/plan' }]);
});

test('an export can be cancelled or aborted', async (t) => {
  const [pod, controller] = [await closing(t, Rhizome.open()), new AbortController()];
  const reader = (await pod.account.export()).getReader();
  await reader.read();
  await reader.cancel();
  const aborted = await pod.account.export({ signal: controller.signal });
  controller.abort();
  await assert.rejects(new Response(aborted).blob(), { name: 'AbortError' });
});

// Attachments in a JavaScript replica, alone and with a real pod.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { NativePod, skip, until } from './native.js';

const APP = 'org.example.files';
const CHUNK = 63 * 16 * 1024 - 64;

const content = (length) => createHash('shake128', { outputLength: length }).update(`${length}`).digest();
const sha256 = (bytes) => createHash('sha256').update(new Uint8Array(bytes)).digest('hex');
const hashOf = async (rhizome, file) => sha256(await (await rhizome.downloadAttachment(file)).arrayBuffer());

test('files at the chunk boundaries read back, and bad input is refused', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  const inputs = [...[0, 1, CHUNK, CHUNK + 1].map(content), Buffer.alloc(2 * CHUNK)];
  const files = await Promise.all(inputs.map((bytes) => rhizome.uploadAttachment(bytes)));
  assert.deepEqual(await Promise.all(files.map((file) => hashOf(rhizome, file))), inputs.map(sha256));
  assert.deepEqual(await rhizome.uploadAttachment(inputs[1]), files[1]);

  const invalid = { code: 'invalid-argument' };
  await assert.rejects(rhizome.uploadAttachment('a/path'), invalid);
  await assert.rejects(rhizome.uploadAttachment(inputs[1], { name: 'é'.repeat(128) }), invalid);
  await assert.rejects(rhizome.downloadAttachment({}), invalid);
  const altered = (change) => rhizome.downloadAttachment({ __blob__: { ...files[1].__blob__, ...change } });
  await assert.rejects(altered({ depth: 200 }), invalid);
  await assert.rejects(altered({ bytes: 2 }), { code: 'data-loss' });
  await assert.rejects(altered({ key: new Uint8Array(32) }), { code: 'data-loss' });

  const [stop, progress] = [new AbortController(), []];
  const onProgress = (...step) => progress.push(step) && stop.abort();
  await assert.rejects(rhizome.uploadAttachment(inputs[3], { signal: stop.signal, onProgress }), { name: 'AbortError' });
  assert.deepEqual(progress, [[CHUNK, CHUNK + 1]]);
});

test('a stream uploads like its bytes, and any range streams back', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  for (const bytes of [0, CHUNK, 2 * CHUNK + 5].map(content)) {
    const pieces = Array.from({ length: Math.ceil(bytes.length / 70_001) }, (_, n) => bytes.subarray(n * 70_001, (n + 1) * 70_001));
    assert.deepEqual(await rhizome.uploadAttachment(ReadableStream.from(pieces)), await rhizome.uploadAttachment(bytes));
  }
  const bytes = content(2 * CHUNK + 5);
  const file = await rhizome.uploadAttachment(bytes);
  const read = (options) => new Response(rhizome.streamAttachment(file, options)).arrayBuffer();
  for (const [start, end] of [[], [0, 0], [3, 3], [1, CHUNK], [CHUNK - 1, CHUNK + 1], [2 * CHUNK, 3 * CHUNK], [bytes.length]]) {
    assert.equal(sha256(await read({ start, end })), sha256(bytes.subarray(start, end)), `${start} to ${end}`);
  }
  for (const range of [{ start: -1 }, { start: 0.5 }, { start: 5, end: 4 }, { start: bytes.length + 1 }]) {
    await assert.rejects(rhizome.streamAttachment(file, range).getReader().read(), { code: 'invalid-argument' });
  }
  await assert.rejects(rhizome.uploadAttachment(ReadableStream.from(['text'])), { code: 'invalid-argument' });
});

test('an upload from before linking reaches the pod, and the pod’s file downloads on demand', { skip }, async (t) => {
  const [pod, folder] = [await NativePod.start(t), mkdtempSync(join(tmpdir(), 'rhizome-'))];
  const [store, ours, theirs] = [join(folder, 'replica'), content(CHUNK + 7), content(CHUNK + 9)];
  let rhizome = await Rhizome.open(store);
  t.after(() => rhizome.close().then(() => rmSync(folder, { recursive: true })));
  const fileOf = async (path) => (await rhizome.connect(APP).doc(path).get()).data.file;
  await rhizome.connect(APP).doc('files/ours').set({ file: await rhizome.uploadAttachment(new File([ours], 'ours.bin')) });
  assert.equal(await rhizome.pendingAttachments(), 1);
  await rhizome.forgetHistory();
  await rhizome.close();

  const from = join(folder, 'theirs.png');
  writeFileSync(from, theirs);
  const stored = await pod.ask('file.store', { from, bytes: theirs.length, sha256: sha256(theirs), media_type: 'image/png' });
  await pod.ask('data.set', { app: APP, path: 'files/theirs', fields: { file: stored.reference } });
  rhizome = await pod.link((options) => Rhizome.join(store, options));
  assert.equal(await hashOf(rhizome, await fileOf('files/theirs')), sha256(theirs));
  assert.equal((await rhizome.downloadAttachment(await fileOf('files/theirs'))).type, 'image/png');
  const [db, file] = [rhizome.connect(APP), await fileOf('files/theirs')];
  await db.doc('files/copy').set({ file });
  await db.batch().set(db.doc('files/moved'), { file }).delete(db.doc('files/copy')).commit();
  assert.equal(await hashOf(rhizome, await fileOf('files/moved')), sha256(theirs));
  const stranger = await Rhizome.open();
  await assert.rejects(db.doc('files/foreign').set({ file: await stranger.uploadAttachment(content(5)) }), /not stored here/);
  await stranger.close();
  await until('the pod has the upload', async () => (await rhizome.status()).settled && !(await rhizome.pendingAttachments()));
  await rhizome.close();
  for await (const { error } of pod.lines('file.save', { app: APP, path: 'files/ours', to: folder })) assert.ifError(error);
  assert.equal(sha256(readFileSync(join(folder, 'ours.bin'))), sha256(ours));

  await pod.stop();
  rhizome = await Rhizome.open(store);
  assert.equal(await rhizome.pendingAttachments(), 0);
  assert.equal(await hashOf(rhizome, await fileOf('files/ours')), sha256(ours));
  await assert.rejects(hashOf(rhizome, await fileOf('files/theirs')), { code: 'unavailable' }, 'downloads are not stored');
});

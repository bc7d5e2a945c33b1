// Files in synced folders, from a replica and from an app with a grant.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { CHUNK_BYTES } from '../src/attachments.js';
import { Rhizome, requestAccess } from '../src/index.js';
import { NativePod, skip, until } from './native.js';
import { hostedTrip } from './spaces-support.js';

const content = (length) => createHash('shake128', { outputLength: length }).update(`${length}`).digest();
const sha256 = (bytes) => createHash('sha256').update(new Uint8Array(bytes)).digest('hex');
const hashOf = async (files, file) => sha256(await (await files.download('docs', file)).arrayBuffer());
const paths = (entries) => entries.map((entry) => entry.path);

/** Calls every method, in a new folder `docs`. */
async function exercise(files) {
  await files.create('docs');
  assert.deepEqual((await files.folders()).map(({ name, keepDays }) => [name, keepDays]), [['docs', 30]]);
  for (const bytes of [0, CHUNK_BYTES, CHUNK_BYTES + 1].map(content)) {
    const progress = [];
    const entry = await files.upload('docs', `sizes/${bytes.length}`, bytes, { onProgress: (done) => progress.push(done) });
    assert.deepEqual([entry.sha256, await hashOf(files, entry), progress.at(-1)], [sha256(bytes), sha256(bytes), bytes.length]);
  }
  const first = await files.upload('docs', 'a.txt', new File(['one'], 'a.txt', { lastModified: 5 }));
  assert.equal(first.mtimeMs, 5);
  await assert.rejects(files.upload('docs', 'a.txt', new Blob(['two'])), { code: 'already-exists' });
  await assert.rejects(files.upload('docs', 'a.txt', new Blob(['two']), { bsae: first.version }), { code: 'invalid-argument' });
  await files.upload('docs', 'a.txt', new Blob(['two']), { base: first.version });
  await files.createDirectory('docs', 'empty');
  await files.move('docs', 'a.txt', 'b.txt');
  assert.deepEqual(paths(await files.history('docs', 'b.txt')), ['b.txt', 'a.txt', 'a.txt']);
  await files.delete('docs', 'b.txt');
  assert.deepEqual([paths(await files.list('docs')), paths(await files.trash('docs'))], [['empty', 'sizes'], ['b.txt']]);
  await files.restore('docs', 'b.txt', { version: first.version });
  assert.equal(await (await files.download('docs', 'b.txt')).text(), 'one');
}

test('a replica writes, moves and restores files by itself', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  await exercise(rhizome.files);
});

test('a member’s replica shares files through a space', { skip }, async (t) => {
  const [{ ana, id, invite }, ben] = [await hostedTrip(t), await Rhizome.open()];
  t.after(() => ben.close());
  const { files } = await ben.spaces.join(await invite(), { memberName: 'Ben' });
  await files.create('docs');
  const { version } = await files.upload('docs', 'plan.txt', new Blob(['By train']));
  const read = () => ana.ask('files.read', { space: id, folder: 'docs', version }).catch(() => undefined);
  await until('the file arrives', async () => (await read())?.data === btoa('By train'));

  await ana.ask('files.put', { space: id, folder: 'docs', path: 'reply.txt', data: btoa('By bus') });
  await until('the reply arrives', async () => (await files.list('docs')).length === 2);
  assert.equal(await (await files.download('docs', 'reply.txt')).text(), 'By bus');
  assert.deepEqual(await ben.files.folders(), []);
});

test('the example of the guide runs', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  await rhizome.files.create('docs');
  await rhizome.files.createDirectory('docs', 'plans');
  await rhizome.files.upload('docs', 'todo.txt', new Blob(['Pack\n']));
  const [, code] = /\n## Files\n.*?```js\n(.*?)```/s.exec(readFileSync(new URL('../../../docs/guide/apps.md', import.meta.url), 'utf8'));
  const example = await import(`data:text/javascript,${encodeURIComponent(`export default async (requestAccess, token) => {${code}}`)}`);
  await example.default(() => rhizome);
  assert.equal(await (await rhizome.files.download('docs', 'plans/todo.txt')).text(), 'Pack\nBuy milk\n');
});

test('an app with a grant and a linked replica read each other’s files, which reach a disk', { skip }, async (t) => {
  const [pod, app] = [await NativePod.start(t), 'org.example.photos'];
  const { address, token } = await pod.ask('app.grant', { app, write: ['/org.rhizome.files/folders'] });
  const access = await requestAccess({ app, address, token });
  t.after(() => access.close());
  await exercise(access.files);

  const phone = await pod.link((options) => Rhizome.join(undefined, options));
  t.after(() => phone.close());
  const arrived = (files, path) => until(`${path} arrives`, () => files.stat('docs', path).catch(() => undefined));
  const large = `sizes/${CHUNK_BYTES + 1}`;
  await arrived(phone.files, large);
  assert.equal(await hashOf(phone.files, large), sha256(content(CHUNK_BYTES + 1)));

  const photo = content(CHUNK_BYTES + 9);
  await phone.files.upload('docs', 'photo.jpg', photo);
  await arrived(access.files, 'photo.jpg');
  assert.equal(await hashOf(access.files, 'photo.jpg'), sha256(photo));

  // Two uploads replace one version, and the pod that syncs the folder merges them.
  const { version: base } = await phone.files.upload('docs', 'list.txt', new Blob(['a\nb\nc\nd\n']));
  await arrived(access.files, 'list.txt');
  await phone.files.upload('docs', 'list.txt', new Blob(['A\nb\nc\nd\n']), { base });
  await access.files.upload('docs', 'list.txt', new Blob(['a\nb\nc\nD\n']), { base });
  const dir = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(dir, { recursive: true }));
  await pod.ask('folder.add', { dir, name: 'docs' });
  const onDisk = (path) => readFile(join(dir, path)).catch(() => Buffer.alloc(0));
  await until('the edits are merged', async () => `${await onDisk('list.txt')}` === 'A\nb\nc\nD\n');
  await until('the photo is written', async () => photo.equals(await onDisk('photo.jpg')));
});

// The ZIP writer of exports and downloads, read back with Python's `zipfile`.

import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { zip } from '../src/account/zip.js';
import { emptyFolder } from './browser/build.js';

const LIST = `import json, sys, zipfile
archive = zipfile.ZipFile(sys.argv[1])
print(json.dumps([[it.filename, archive.read(it).decode(), it.date_time, it.external_attr >> 16] for it in archive.infolist()[-3:]]))`;

const utf8 = (text) => new TextEncoder().encode(text);

/** The archive's bytes, and the name, text, time and mode of its last three files. */
async function written(t, files) {
  const path = join(emptyFolder(t), 'files.zip');
  await writeFile(path, [Buffer.concat(await Array.fromAsync(zip(files)))]);
  return { bytes: readFileSync(path), last: JSON.parse(execFileSync('python3', ['-c', LIST, path])) };
}

test('files keep their UTF-8 names and contents, and have the local time', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: new Date(2026, 2, 4, 5, 6, 8) });
  const { last } = await written(t, [
    { name: 'Łódź/山田 🌱.txt', chunks: [utf8('one '), new Uint8Array(), utf8('a two').subarray(2)] },
    { name: 'empty', chunks: [] },
  ]);
  const details = [[2026, 3, 4, 5, 6, 8], 0o100644];
  assert.deepEqual(last, [['Łódź/山田 🌱.txt', 'one two', ...details], ['empty', '', ...details]]);
});

test('an archive without files is valid', async (t) => {
  assert.deepEqual((await written(t, [])).last, []);
});

test('an archive of more than 65,535 files states their number', async (t) => {
  const files = Array.from({ length: 65_537 }, (_, number) => ({ name: `${number}`, chunks: [] }));
  const { bytes, last } = await written(t, files);
  assert.deepEqual(last.map(([name]) => name), ['65534', '65535', '65536']);
  // Python ignores the count. The locator precedes the last 22 bytes, and points to the ZIP64 record.
  const record = Number(bytes.readBigUInt64LE(bytes.length - 34));
  assert.equal(bytes.readUInt32LE(record), 0x0606_4b50);
  assert.equal(bytes.readBigUInt64LE(record + 32), 65_537n);
});

test('files are read only as fast as the archive, and no further once it is closed', async () => {
  let [read, isClosed] = [0, false];
  function* endless() {
    for (;; read += 1) yield new Uint8Array(1024);
  }
  async function* files() {
    try {
      yield { name: 'endless', chunks: endless() };
    } finally {
      isClosed = true;
    }
  }
  const archive = zip(files());
  for (let taken = 0; taken < 20; taken += 1) await archive.next();
  await setImmediate();
  assert.ok(read < 25, `${read} chunks were read`);
  await archive.return();
  assert.ok(isClosed);
});

test('an error in a file or in the list of files fails the archive', async () => {
  const error = new Error('damaged');
  async function* failing(first) {
    yield first;
    throw error;
  }
  for (const files of [[{ name: 'a', chunks: failing(utf8('a')) }], failing({ name: 'a', chunks: [] })]) {
    await assert.rejects(Array.fromAsync(zip(files)), (thrown) => thrown === error);
  }
});

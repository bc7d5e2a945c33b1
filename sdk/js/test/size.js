// What a page loads of the package, as it is and compressed with gzip. Fails beyond a limit.

import { build } from 'esbuild';
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';

const JAVASCRIPT_KB_MAX = 64;
const FIRESTORE_KB_MAX = 58;
const WORKER_KB_MAX = 26;

/** A separate chunk, which only `account.export` loads. */
const ARCHIVE_KB_MAX = 7;

/** By standard library. Catches unnoticed growth (docs/decision/browsers.md). */
const REPLICA_KB_MAX = { sizeOptimized: 2305, prebuilt: 2400 };

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const kB = (bytes) => Math.ceil(bytes.length / 1_000);

/** All of an entry, with what lies between it and the replica. */
async function bundled(entry) {
  const options = { bundle: true, minify: true, format: 'esm', write: false, external: ['*/rhizome_archive.js'] };
  return (await build({ entryPoints: [here(entry)], ...options })).outputFiles[0].contents;
}

function weigh(name, bytes, limit) {
  const [raw, gzipped] = [bytes, gzipSync(bytes, { level: 9 })].map(kB);
  const note = `limit ${limit}${gzipped > limit ? ' EXCEEDED' : ''}`;
  const column = (number) => `${number} kB`.padStart(8);
  console.log(`  ${name.padEnd(23)}${column(raw)}, gzipped${column(gzipped)}  (${note})`);
  if (gzipped > limit) process.exitCode = 1;
}

const replica = readFileSync(here('../wasm/rhizome_wasm_bg.wasm'));
assert.ok(!replica.includes(join('registry', 'src')), 'the replica says where the sources of whoever built it lie');

// Only a build with the prebuilt library keeps the source locations of panics.
const library = replica.includes('library/core/src/') ? 'prebuilt' : 'sizeOptimized';

weigh('replica.wasm', replica, REPLICA_KB_MAX[library]);
weigh('@rhizome/sdk', await bundled('../src/index.js'), JAVASCRIPT_KB_MAX);
weigh('@rhizome/sdk/firestore', await bundled('../src/firestore/index.js'), FIRESTORE_KB_MAX);
weigh('the storage worker', readFileSync(here('../wasm/rhizome_worker.js')), WORKER_KB_MAX);
weigh('the export libraries', readFileSync(here('../wasm/rhizome_archive.js')), ARCHIVE_KB_MAX);

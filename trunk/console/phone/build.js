// Usage: node trunk/console/phone/build.js [--quick] [FOLDER]
// Assembles the phone app as static files. A binary in target/ finds the default folder.
// --quick is for tests: it skips the half minute that the best compression takes.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { bundle } from '../bundle.js';
import { PDF_DATA } from '../pdf-bundle.js';

/** @param {string} path */
const here = (path) => fileURLToPath(new URL(path, import.meta.url));

const WASM = '../../../sdk/js/wasm/rhizome_wasm_bg.wasm';
const STORAGE_WORKER = '../../../sdk/js/wasm/rhizome_worker.js';
const COPIED = ['index.html', 'manifest.json', 'icon.png', '../app/logo.svg', WASM, STORAGE_WORKER];

if (![WASM, STORAGE_WORKER].every((path) => existsSync(here(path)))) {
  console.error('cannot build the phone app: the WebAssembly replica is missing; run `cargo verify size` first');
  process.exit(1);
}

const { values, positionals } = parseArgs({
  options: { quick: { type: 'boolean' } },
  allowPositionals: true,
});
const outdir = resolve(positionals[0] ?? here('../../../target/share/rhizome/app'));
const { files } = await bundle('phone/main.js', COPIED.map((path) => `phone/${path}`));

const cached = [...files].filter(([name]) => name !== PDF_DATA);
const hashes = cached.map(([name, bytes]) => [name, createHash('sha256').update(bytes).digest('hex')]);
const worker = readFileSync(here('../../../sdk/js/src/offline/worker.js'), 'utf8');
const videos = readFileSync(here('videos-worker.js'), 'utf8');
files.set('worker.js', worker.replace('__FILES__', JSON.stringify(Object.fromEntries(hashes))) + videos);

mkdirSync(outdir, { recursive: true });
for (const [name, bytes] of files) {
  writeFileSync(join(outdir, name), bytes);
  if (/\.(js|css|wasm)$/.test(name)) writeCompressed(name, bytes);
}
console.log(`Wrote the phone app to ${outdir}`);

/** @param {string} name @param {Uint8Array | string} bytes */
function writeCompressed(name, bytes) {
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: values.quick ? 1 : constants.BROTLI_MAX_QUALITY,
    [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
  };
  const gzip = gzipSync(bytes, { level: values.quick ? 1 : 9 });
  const brotli = brotliCompressSync(bytes, { params });
  writeFileSync(join(outdir, `${name}.gz`), gzip);
  writeFileSync(join(outdir, `${name}.br`), brotli);
  const ratio = (brotli.length / gzip.length).toFixed(3);
  console.log(`${name}: gzip ${gzip.length} bytes, Brotli ${brotli.length}, ratio ${ratio}`);
}

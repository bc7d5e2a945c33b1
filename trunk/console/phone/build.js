// Usage: node trunk/console/phone/build.js [FOLDER]
// Assembles the phone app as static files. A binary in target/ finds the default folder.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { bundle } from '../bundle.js';

/** @param {string} path */
const here = (path) => fileURLToPath(new URL(path, import.meta.url));

const WASM = '../../../sdk/js/wasm/rhizome_wasm_bg.wasm';
const COPIED = ['index.html', 'manifest.json', 'icon.png', '../app/logo.svg', WASM];

if (!existsSync(here(WASM))) {
  console.error('cannot build the phone app: the WebAssembly replica is missing; run `cargo verify size` first');
  process.exit(1);
}

const outdir = resolve(process.argv[2] ?? here('../../../target/share/rhizome/app'));
const { files } = await bundle('phone/main.js', COPIED.map((path) => `phone/${path}`));

const hashes = [...files].map(([name, bytes]) => [name, createHash('sha256').update(bytes).digest('hex')]);
const worker = readFileSync(here('../../../sdk/js/src/offline/worker.js'), 'utf8');
files.set('worker.js', worker.replace('__FILES__', JSON.stringify(Object.fromEntries(hashes))));

mkdirSync(outdir, { recursive: true });
for (const [name, bytes] of files) {
  writeFileSync(join(outdir, name), bytes);
  if (/\.(js|css|wasm)$/.test(name)) writeFileSync(join(outdir, `${name}.gz`), gzipSync(bytes));
}
console.log(`Wrote the phone app to ${outdir}`);

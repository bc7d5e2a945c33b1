// Usage: node trunk/console/build.js FOLDER [PACKAGES]
// Writes the desktop console to FOLDER. PACKAGES is another folder with `node_modules`; with it,
// the paths of the sources are printed for `build.rs`.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { bundle } from './bundle.js';

const [folder, packages] = process.argv.slice(2);
const copied = ['app/index.html', 'app/logo.svg'];
const { files, sources } = await bundle('app/main.js', copied, packages);
// A host serves the viewer of links from the same bundle.
const viewer = await bundle('viewer/link-viewer.tsx', ['viewer/link-viewer.html'], packages);
sources.push(...viewer.sources);
for (const [name, bytes] of viewer.files) if (!files.has(name)) files.set(name, bytes);
for (const [name, bytes] of [...files]) {
  if (/^link-viewer\.(js|css)$/.test(name)) files.set(`${name}.gz`, gzipSync(bytes, { level: 9 }));
}
mkdirSync(folder, { recursive: true });
for (const [name, bytes] of files) writeFileSync(join(folder, name), bytes);
if (packages) console.log(sources.join('\n'));

// Usage: node trunk/console/build.js FOLDER [PACKAGES]
// Writes the desktop console to FOLDER. PACKAGES is another folder with `node_modules`; with it,
// the paths of the sources are printed for `build.rs`.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { bundle } from './bundle.js';

const [folder, packages] = process.argv.slice(2);
// A host serves the viewer of links from the same bundle.
const copied = ['app/index.html', 'app/logo.svg', 'viewer/link-viewer.html'];
const { files, sources } = await bundle(['app/main.js', 'viewer/link-viewer.tsx'], copied, packages);
for (const [name, bytes] of [...files]) {
  if (/^(link-viewer\.(js|css)|pdf\.js)$/.test(name)) files.set(`${name}.gz`, gzipSync(bytes));
}
mkdirSync(folder, { recursive: true });
for (const [name, bytes] of files) writeFileSync(join(folder, name), bytes);
if (packages) console.log(sources.join('\n'));

// Writes the storage worker as one file, `wasm/rhizome_worker.js`. It needs the replica's bindings.

import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** @param {string} path */
const here = (path) => fileURLToPath(new URL(path, import.meta.url));

const outfile = here('../wasm/rhizome_worker.js');

/** @type {import('esbuild').Plugin} The worker gets the compiled replica from its page. */
const withoutPlatforms = {
  name: 'without-platforms',
  setup(build) {
    build.onLoad({ filter: /platform[\\/](node|browser)\.js$/ }, () => ({ contents: '' }));
  },
};

const esbuild = await import('esbuild').catch(() => undefined);
if (esbuild) {
  const options = { bundle: true, minify: true, plugins: [withoutPlatforms] };
  await esbuild.build({ ...options, entryPoints: [here('../src/worker/main.js')], format: 'esm', outfile });
} else {
  console.error('@rhizome/sdk: esbuild is not installed, so bundled apps will keep large pods in memory.');
  writeFileSync(outfile, "import '../src/worker/main.js';\n");
}

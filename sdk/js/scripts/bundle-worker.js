// Writes the storage worker as one file, `wasm/rhizome_worker.js`. It needs the replica's bindings.

import { execSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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

/**
 * An installation from Git has no development dependencies, so it downloads this one.
 * @param {string} folder @returns {typeof import('esbuild')}
 */
function downloadEsbuild(folder) {
  const version = JSON.parse(readFileSync(here('../package.json'), 'utf8')).devDependencies.esbuild;
  writeFileSync(join(folder, 'package.json'), '{}');
  // The flags override the settings of the npm that runs this script.
  const flags = '--prefix . --no-global --no-dry-run --no-audit --no-fund --ignore-scripts --include=optional';
  execSync(`npm install ${flags} esbuild@${version}`, { cwd: folder, stdio: ['ignore', 2, 2] });
  return createRequire(join(folder, 'package.json'))('esbuild');
}

const scratch = mkdtempSync(join(tmpdir(), 'rhizome-esbuild-'));
try {
  const esbuild = await import('esbuild').catch(() => downloadEsbuild(scratch));
  const options = { bundle: true, minify: true, plugins: [withoutPlatforms] };
  await esbuild.build({ ...options, entryPoints: [here('../src/worker/main.js')], format: 'esm', outfile });
  await esbuild.stop();
} finally {
  rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
}

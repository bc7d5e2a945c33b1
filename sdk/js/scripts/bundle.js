// Writes the package's bundled files to `wasm/`: the storage worker, which needs the replica's
// bindings, and the libraries of `account.export` with their licences.

import { execSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** @param {string} path */
const here = (path) => fileURLToPath(new URL(path, import.meta.url));

/** The packages that `src/account/archive.js` imports. */
const LIBRARIES = ['@noble/hashes', 'client-zip'];
const PACKAGES = ['esbuild', ...LIBRARIES];

/** @type {import('esbuild').Plugin} The worker gets the compiled replica from its page. */
const withoutPlatforms = {
  name: 'without-platforms',
  setup(build) {
    build.onLoad({ filter: /platform[\\/](node|browser)\.js$/ }, () => ({ contents: '' }));
  },
};

/**
 * An installation from Git has no development dependencies, so it downloads those that it needs.
 * @param {string} folder
 */
function download(folder) {
  const { devDependencies } = JSON.parse(readFileSync(here('../package.json'), 'utf8'));
  const packages = PACKAGES.map((name) => `${name}@${devDependencies[name]}`).join(' ');
  writeFileSync(join(folder, 'package.json'), '{}');
  // The flags override the settings of the npm that runs this script.
  const flags = '--prefix . --no-global --no-dry-run --no-audit --no-fund --ignore-scripts --include=optional';
  execSync(`npm install ${flags} ${packages}`, { cwd: folder, stdio: ['ignore', 2, 2] });
  return folder;
}

/** @param {string} modules @param {string} name */
function licence(modules, name) {
  const files = readdirSync(join(modules, name)).filter((file) => file.startsWith('LICENSE'));
  return [name, ...files.map((file) => readFileSync(join(modules, name, file), 'utf8'))].join('\n\n');
}

const scratch = mkdtempSync(join(tmpdir(), 'rhizome-esbuild-'));
try {
  const isInstalled = PACKAGES.every((name) => existsSync(here(`../node_modules/${name}`)));
  const modules = join(isInstalled ? here('..') : download(scratch), 'node_modules');
  /** @type {typeof import('esbuild')} */
  const esbuild = createRequire(modules)('esbuild');
  /** @type {import('esbuild').BuildOptions} */
  const options = { bundle: true, minify: true, format: 'esm', nodePaths: [modules], plugins: [withoutPlatforms] };
  for (const [entry, name] of [['worker/main.js', 'rhizome_worker.js'], ['account/archive.js', 'rhizome_archive.js']]) {
    await esbuild.build({ ...options, entryPoints: [here(`../src/${entry}`)], outfile: here(`../wasm/${name}`) });
  }
  await esbuild.stop();
  writeFileSync(here('../wasm/licenses.txt'), LIBRARIES.map((name) => licence(modules, name)).join('\n\n'));
} finally {
  rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
}

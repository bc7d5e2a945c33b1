// An app in a folder of its own, with the package as npm packs it, and what each bundler makes of it.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { builtOnce } from '../support/once.js';

const PACKAGE = fileURLToPath(new URL('../..', import.meta.url));
const EXAMPLES = fileURLToPath(new URL('../../../../examples', import.meta.url));

/** The package as npm packs it, unpacked. */
export function packedPackage() {
  return join(builtOnce('npm-pack', pack), 'package');
}

function pack(folder) {
  const said = execFileSync('npm', ['pack', '--json', '--offline', '--no-update-notifier', '--pack-destination', folder], { cwd: PACKAGE });
  const [{ filename }] = JSON.parse(said);
  execFileSync('tar', ['xzf', filename], { cwd: folder });
}

/** An empty folder, gone with the test. */
export function emptyFolder(t) {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-app-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** An example in a folder of its own, with the package installed. */
export function project(t, example) {
  return copyExample(example, emptyFolder(t));
}

/** An example as Vite builds it. All tests of a run share the folder, and must not change it. */
export function builtExample(example) {
  const command = [join(PACKAGE, 'node_modules/vite/bin/vite.js'), 'build', '--logLevel', 'error'];
  const build = (folder) => execFileSync(process.execPath, command, { cwd: copyExample(example, folder) });
  return join(builtOnce(`example-${example}`, build), 'dist');
}

function copyExample(example, folder) {
  const isSource = (path) => !path.includes('node_modules');
  cpSync(join(EXAMPLES, example, 'web'), folder, { recursive: true, filter: isSource });
  install(folder);
  return folder;
}

/** What `npm install` does there, without a network. */
export function install(folder) {
  mkdirSync(join(folder, 'node_modules/@rhizome'), { recursive: true });
  cpSync(packedPackage(), join(folder, 'node_modules/@rhizome/sdk'), { recursive: true });
  for (const name of ['react', 'react-dom', 'scheduler']) {
    cpSync(join(PACKAGE, 'node_modules', name), join(folder, 'node_modules', name), { recursive: true });
  }
}

/** Takes the app's own settings, as `npm run build` does. */
export async function vite(root) {
  const { build } = await import('vite');
  await build({ root, logLevel: 'error' });
  return join(root, 'dist');
}

export async function webpack(context, alias = {}) {
  const { default: build } = await import('webpack');
  const output = { path: join(context, 'dist'), filename: 'main.js' };
  const experiments = { topLevelAwait: true };
  const how = { context, entry: './main.js', mode: 'production', resolve: { alias } };
  const { compilation } = await promisify(build)({ ...how, output, experiments });
  if (compilation.errors.length > 0) throw new Error(compilation.errors.join('\n'));
  return withPage(context);
}

/**
 * It leaves files alone that are not imported, so the app begins with telling where the replica is.
 * Nothing waits for it: a page whose app listens only later loses what is typed until then.
 */
export async function esbuild(absWorkingDir, alias = {}) {
  const replica = `import replica from '@rhizome/sdk/replica.wasm';
    import { init } from '@rhizome/sdk';
    init(replica);`;
  writeFileSync(join(absWorkingDir, 'replica.js'), replica);
  writeFileSync(join(absWorkingDir, 'start.js'), `import './replica.js';\nimport './main.js';`);
  const { build } = await import('esbuild');
  const output = { outdir: 'dist', bundle: true, format: 'esm', splitting: true, publicPath: '/' };
  const how = { alias, loader: { '.wasm': 'file' }, logLevel: 'error' };
  await build({ absWorkingDir, entryPoints: { main: 'start.js' }, ...output, ...how });
  return withPage(absWorkingDir);
}

/** These two build scripts alone. */
function withPage(folder) {
  const built = join(folder, 'dist');
  for (const file of ['index.html', 'style.css']) cpSync(join(folder, file), join(built, file));
  return built;
}

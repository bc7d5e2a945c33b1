// Bundles the desktop console or the phone app.

import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundlePdfReader } from './pdf-bundle.js';

const HERE = fileURLToPath(new URL('.', import.meta.url));

/**
 * Returns the files to serve by name, including the PDF reader's, and the paths of their sources.
 * @param {string | string[]} entry Relative to this folder, like `copied`.
 * @param {string[]} copied Files that are served unchanged.
 * @param {string} [packages] The folder that contains `node_modules`.
 */
export async function bundle(entry, copied, packages = HERE) {
  const pdf = await bundlePdfReader((path, define) => compile(path, define, packages), packages);
  const page = await compile(entry, pdf.define, packages);
  const inputs = [...page.inputs, ...pdf.inputs, ...copied].map((path) => resolve(HERE, path));
  /** @type {Map<string, Uint8Array | string>} */
  const files = new Map([...page.files, ...pdf.files]);
  for (const path of copied) files.set(basename(path), readFileSync(join(HERE, path)));
  files.set('licenses.txt', [licenses(inputs), ...pdf.notices].join('\n\n'));
  const sources = inputs.filter((path) => !path.includes('node_modules') && existsSync(path));
  return { files, sources };
}

/** @param {string | string[]} entry @param {Record<string, string>} define @param {string} packages */
async function compile(entry, define, packages) {
  /** @type {typeof import('esbuild')} */
  const { build } = createRequire(join(packages, 'package.json'))('esbuild');
  const { outputFiles, metafile } = await build({
    absWorkingDir: HERE,
    entryPoints: [entry].flat(),
    define,
    outdir: 'dist',
    bundle: true,
    minify: true,
    format: 'esm',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    plugins: [packagesIn(packages)],
    metafile: true,
    write: false,
  });
  const files = new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]));
  return { files, inputs: Object.keys(metafile.inputs) };
}

/**
 * Resolves packages in `resolveDir`, also for the SDK's sources: CodeMirror breaks with two copies.
 * @type {(resolveDir: string) => import('esbuild').Plugin}
 */
const packagesIn = (resolveDir) => ({
  name: 'packages',
  setup(build) {
    build.onResolve({ filter: /^[@a-z][^:]*$/ }, ({ path, kind, importer }) => {
      const isOwnImport = importer && !importer.includes('node_modules');
      return isOwnImport ? build.resolve(path, { kind, resolveDir }) : undefined;
    });
  },
});

/**
 * The licence texts of the bundled npm packages.
 * @param {string[]} inputs
 */
function licenses(inputs) {
  const folder = /.*node_modules\/(@[^/]+\/)?[^/]+/;
  const packages = inputs.flatMap((path) => folder.exec(path.replaceAll('\\', '/'))?.[0] ?? []);
  const texts = [...new Set(packages)].flatMap((path) =>
    readdirSync(path)
      .filter((name) => /^licen[cs]e/i.test(name))
      .map((name) => `${path.split('node_modules/').at(-1)}\n\n${readFileSync(join(path, name))}`),
  );
  return texts.join('\n\n');
}

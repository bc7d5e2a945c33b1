// Strict type checks. The `tsc` command would also report errors in every exempt file that a
// checked file imports, so this module asks the compiler about the checked files only.

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
// `typescript` is version 6, which typescript-eslint needs.
import { API, JsxEmit, ModuleDetectionKind, ModuleKind, ScriptTarget, formatDiagnostics } from 'typescript7/sync';

const SDK = fileURLToPath(new URL('../../../sdk/js', import.meta.url));
const TYPES = fileURLToPath(new URL('node_modules/@types', import.meta.url));

/** Options that a folder's `tsconfig.json` cannot override. */
const REQUIRED = { strict: true, allowJs: true, checkJs: true, noEmit: true, skipLibCheck: false };

const DEFAULTS = {
  target: ScriptTarget.ES2026,
  module: ModuleKind.Preserve,
  moduleDetection: ModuleDetectionKind.Force,
  jsx: JsxEmit.ReactJSX,
  typeRoots: [TYPES],
  types: ['node'],
};

/**
 * Returns the compiler's errors in `files`, or an empty string.
 * @param {string} root
 * @param {string[]} files Absolute paths.
 */
export function typeErrors(root, files) {
  const projects = Map.groupBy(files, (file) => nearestConfig(root, dirname(file)));
  using api = new API({ cwd: root });
  return formatDiagnostics([...projects].flatMap(([config, members]) => diagnostics(api, config, members)), api);
}

/** @type {(root: string, folder: string) => string | undefined} */
function nearestConfig(root, folder) {
  if (!folder.startsWith(root)) return undefined;
  const path = join(folder, 'tsconfig.json');
  return existsSync(path) ? path : nearestConfig(root, dirname(folder));
}

/**
 * @param {API} api
 * @param {string | undefined} config Path of the nearest `tsconfig.json`.
 * @param {string[]} files
 */
function diagnostics(api, config, files) {
  const local = config ? api.parseConfigFile(config) : undefined;
  const paths = { ...packagePaths(), ...local?.options.paths };
  const program = api.createProgram(files, { ...DEFAULTS, ...local?.options, ...REQUIRED, paths });
  return [
    ...(local?.errors ?? []),
    ...program.getProgramDiagnostics(),
    ...program.getSyntacticDiagnostics(files),
    ...program.getSemanticDiagnostics(files),
  ];
}

/** Lets examples import the SDK, React and Vite without an `npm install` of their own. */
function packagePaths() {
  /** @type {{ name: string, exports: Record<string, { types?: string }> }} */
  const { name, exports } = JSON.parse(readFileSync(join(SDK, 'package.json'), 'utf8'));
  /** @type {Record<string, string[]>} */
  const paths = {
    '*': [join(TYPES, '*'), join(SDK, 'node_modules/*')],
    vite: [join(SDK, 'node_modules/vite/dist/node/index.d.ts')],
  };
  for (const [entry, { types }] of Object.entries(exports)) {
    // Firestore apps install the SDK under Firebase's name.
    for (const alias of [name, 'firebase']) if (types) paths[posix.join(alias, entry)] = [join(SDK, types)];
  }
  return paths;
}

// npm's `prepare` script: builds the WebAssembly if it is missing, or fails with the cause.

import { existsSync } from 'node:fs';
import process from 'node:process';

const BUILT = ['rhizome_wasm.js', 'rhizome_wasm_bg.wasm', 'rhizome_worker.js', 'rhizome_archive.js'].map((name) => new URL(`../wasm/${name}`, import.meta.url));

// Contributors install the package's own development dependencies before the first build.
const { npm_command: command = '', npm_config_local_prefix: project } = process.env;
const isDevelopmentInstall = ['ci', 'install'].includes(command) && project === process.cwd();

if (!isDevelopmentInstall && !BUILT.every(existsSync)) await import('./build.js');

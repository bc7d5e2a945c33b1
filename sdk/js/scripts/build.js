// Compiles the replica to WebAssembly and writes it, with its bindings, to `wasm/`.

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const TARGET = 'wasm32-unknown-unknown';
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/** @param {string} cause */
function fail(cause) {
  console.error(`@rhizome/sdk is not built: ${cause}`);
  process.exit(1);
}

/** @type {(command: string, ...args: string[]) => void} */
function cargo(command, ...args) {
  // `npm pack` prints its result on standard output.
  const { error, status } = spawnSync('cargo', [command, '--locked', '-p', 'rhizome-wasm', ...args], {
    cwd: ROOT,
    stdio: ['ignore', 2, 2],
  });
  const cause = error ? `cannot run cargo (${error.message})` : `cargo ${command} failed`;
  if (status !== 0) fail(`${cause}. The build needs Rust and \`rustup target add ${TARGET}\`.`);
}

if (!existsSync(join(ROOT, 'sdk/wasm/Cargo.toml'))) {
  fail('this copy has neither wasm/ nor the Rust sources. Run `cargo verify js` in the Rhizome clone and install from there.');
}
const folder = resolve(ROOT, process.env.CARGO_TARGET_DIR ?? 'target', 'web');
// Keeps the builder's home folder out of panic messages.
const sources = join(process.env.CARGO_HOME ?? join(homedir(), '.cargo'), 'registry', 'src');
const remap = `target.${TARGET}.rustflags = ${JSON.stringify([`--remap-path-prefix=${sources}=`])}`;
cargo('build', '--profile', 'web', '--target', TARGET, '--target-dir', folder, '--config', remap);
cargo('run', '--example', 'bindings', '--', join(folder, TARGET, 'web/rhizome_wasm.wasm'), 'sdk/js/wasm');

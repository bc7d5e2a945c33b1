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

/** @typedef {{ program: string, flags?: string[], env?: Record<string, string> }} Toolchain */

/** Debian builds the standard library from source. `tests/verify/src/web.rs` has the same settings. */
const DEBIAN = {
  program: '/usr/bin/cargo',
  flags: ['-Z', 'build-std=std,panic_abort', '-Z', 'build-std-features=optimize_for_size'],
  env: {
    RUSTC: '/usr/bin/rustc',
    RUSTC_WORKSPACE_WRAPPER: '',
    CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER: 'wasm-ld-19',
    RUSTC_BOOTSTRAP: '1',
    RUSTFLAGS: '-Zunstable-options -Cpanic=immediate-abort -Zlocation-detail=none',
  },
};

/** @type {(program: string, ...args: string[]) => string} The output, or nothing on failure. */
function probe(program, ...args) {
  const { status, stdout } = spawnSync(program, args, { cwd: ROOT, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : '';
}

/** @returns {Toolchain} */
function findToolchain() {
  const addTarget = `\`rustup target add ${TARGET}\``;
  if (!probe('cargo', '--version')) fail(`cannot run cargo. Install Rust, then run ${addTarget}.`);
  if (existsSync(probe('rustc', '--print', 'target-libdir', '--target', TARGET))) {
    // Keeps the builder's home folder out of panic messages.
    const sources = join(process.env.CARGO_HOME ?? join(homedir(), '.cargo'), 'registry', 'src');
    const flags = JSON.stringify([`--remap-path-prefix=${sources}=`]);
    return { program: 'cargo', flags: ['--config', `target.${TARGET}.rustflags = ${flags}`] };
  }
  const files = [DEBIAN.program, DEBIAN.env.RUSTC, '/usr/lib/rustlib/src/rust/library/std'];
  if (!files.every(existsSync) || !probe('wasm-ld-19', '--version')) {
    const packages = 'rustc-web cargo-web rust-web-src lld-19';
    fail(`Rust lacks the WebAssembly target. Run ${addTarget}, or install Debian's ${packages}.`);
  }
  return DEBIAN;
}

/** @type {(toolchain: Toolchain, command: string, ...args: string[]) => void} */
function cargo({ program, flags = [], env }, command, ...args) {
  const all = [command, '--locked', ...flags, ...args];
  const options = { cwd: ROOT, env: { ...process.env, CARGO_INCREMENTAL: '0', ...env } };
  // `npm pack` prints its result on standard output.
  const { status } = spawnSync(program, all, { ...options, stdio: ['ignore', 2, 2] });
  if (status !== 0) fail(`cargo ${command} failed; its errors are above.`);
}

if (!existsSync(join(ROOT, 'sdk/wasm/Cargo.toml'))) {
  fail('this copy has neither wasm/ nor the Rust sources. Run `cargo verify js` in the Rhizome clone and install from there.');
}
const folder = resolve(ROOT, process.env.CARGO_TARGET_DIR ?? 'target', 'web');
cargo(findToolchain(), 'build', '-p', 'rhizome-wasm', '--profile', 'web', '--target', TARGET, '--target-dir', folder);
const built = join(folder, TARGET, 'web/rhizome_wasm.wasm');
cargo({ program: 'cargo' }, 'run', '-p', 'rhizome-bindings', '--', built, 'sdk/js/wasm');
await import('./bundle.js');

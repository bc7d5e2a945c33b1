// Installing the package from a clone with npm.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { emptyFolder } from './browser/build.js';

const PACKAGE = fileURLToPath(new URL('..', import.meta.url));

function install(t, source, ...flags) {
  const cwd = emptyFolder(t);
  writeFileSync(join(cwd, 'package.json'), '{}');
  // The flags override settings inherited from `npm run --silent --prefix`.
  const command = ['install', '--prefix', cwd, '--loglevel=error', '--offline', '--no-audit', '--ignore-scripts=false', ...flags, source];
  return { cwd, ...spawnSync('npm', command, { cwd, encoding: 'utf8' }) };
}

test("the installed package has the repository's licences", (t) => {
  const { cwd, status, stderr } = install(t, `firebase@${PACKAGE}`, '--install-links');
  assert.equal(status, 0, stderr);
  for (const name of ['LICENSE-APACHE', 'LICENSE-MIT']) {
    assert.deepEqual(readFileSync(join(cwd, 'node_modules/firebase', name)), readFileSync(join(PACKAGE, '../..', name)));
  }
});

test('an unbuilt package fails to install and names the build command', (t) => {
  const unbuilt = emptyFolder(t);
  for (const part of ['package.json', 'scripts']) cpSync(join(PACKAGE, part), join(unbuilt, part), { recursive: true });
  for (const flag of ['--install-links', '--no-install-links']) {
    const { status, stderr } = install(t, unbuilt, flag);
    assert.notEqual(status, 0, flag);
    assert.match(stderr, /is not built.*cargo verify js/s);
  }
});

test('preparing a fresh clone without Rust names the missing tools', (t) => {
  const clone = emptyFolder(t);
  for (const part of ['js/package.json', 'js/scripts', 'wasm/Cargo.toml']) {
    cpSync(join(PACKAGE, '..', part), join(clone, 'sdk', part), { recursive: true });
  }
  const options = { cwd: join(clone, 'sdk/js'), env: { PATH: clone }, encoding: 'utf8' };
  const { status, stderr } = spawnSync(process.execPath, ['scripts/prepare.js'], options);
  assert.equal(status, 1);
  assert.match(stderr, /is not built: cannot run cargo.*rustup target add/);
});

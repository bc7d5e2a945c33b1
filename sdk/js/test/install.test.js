// Installing the package from a clone with npm.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { emptyFolder } from './browser/build.js';

const PACKAGE = fileURLToPath(new URL('..', import.meta.url));
const ROOT = join(PACKAGE, '../..');

function install(t, source, flags = [], env = process.env) {
  const cwd = emptyFolder(t);
  writeFileSync(join(cwd, 'package.json'), '{}');
  // The flags override settings inherited from `npm run --silent --prefix`.
  const command = ['install', '--prefix', cwd, '--loglevel=error', '--offline', '--no-audit', '--ignore-scripts=false', ...flags, source];
  return { cwd, ...spawnSync('npm', command, { cwd, env, encoding: 'utf8' }) };
}

test("the installed package has the repository's licences", (t) => {
  const { cwd, status, stderr } = install(t, `firebase@${PACKAGE}`, ['--install-links']);
  assert.equal(status, 0, stderr);
  for (const name of ['LICENSE-APACHE', 'LICENSE-MIT']) {
    assert.deepEqual(readFileSync(join(cwd, 'node_modules/firebase', name)), readFileSync(join(PACKAGE, '../..', name)));
  }
});

test('an unbuilt package fails to install and names the build command', (t) => {
  const unbuilt = emptyFolder(t);
  for (const part of ['package.json', 'scripts']) cpSync(join(PACKAGE, part), join(unbuilt, part), { recursive: true });
  for (const flag of ['--install-links', '--no-install-links']) {
    const { status, stderr } = install(t, unbuilt, [flag]);
    assert.notEqual(status, 0, flag);
    assert.match(stderr, /is not built.*cargo verify js/s);
  }
});

test("the repository's package.json mirrors the SDK's", () => {
  const source = readFileSync(join(PACKAGE, 'package.json'), 'utf8');
  const manifest = JSON.parse(source.replace(/"\.\/(src|wasm)\//g, '"./sdk/js/$1/'));
  const nested = (name) => (name.startsWith('LICENSE') ? name : `sdk/js/${name}`);
  manifest.files = [...manifest.files, 'package.json'].map(nested);
  manifest.scripts = { prepare: 'node sdk/js/scripts/prepare.js' };
  delete manifest.devDependencies;
  const expected = `${JSON.stringify({ ...manifest, private: true }, null, 2)}\n`;
  const path = join(ROOT, 'package.json');
  if (process.env.UPDATE_EXPECT) writeFileSync(path, expected);
  assert.equal(readFileSync(path, 'utf8'), expected, 'run this test with UPDATE_EXPECT=1');
});

/** The Git URL of a new repository with the build scripts and `more` of this one. */
function repository(t, ...more) {
  const cwd = emptyFolder(t);
  const parts = ['package.json', '.gitignore', 'sdk/js/package.json', 'sdk/js/scripts', ...more];
  for (const part of parts) cpSync(join(ROOT, part), join(cwd, part), { recursive: true });
  const settings = ['user.name=Test', 'user.email=test@example.org', 'commit.gpgsign=false'];
  const git = (...args) =>
    execFileSync('git', [...settings.flatMap((one) => ['-c', one]), ...args], { cwd });
  git('init', '--quiet');
  git('add', '--force', '.');
  git('commit', '--quiet', '--message', 'Test');
  return `git+${pathToFileURL(cwd)}`;
}

test('installing from Git without Rust names the missing tools', (t) => {
  // Rust may share a folder with Git, so it is shadowed by a program that fails.
  const shadow = emptyFolder(t);
  writeFileSync(join(shadow, 'cargo'), '#!/bin/sh\nexit 127\n', { mode: 0o755 });
  const PATH = `${shadow}:${process.env.PATH}`;
  const url = repository(t, 'sdk/wasm/Cargo.toml');
  const { status, stderr } = install(t, url, [], { ...process.env, PATH });
  assert.notEqual(status, 0);
  assert.match(stderr, /is not built: cannot run cargo.*rustup target add/);
});

// `cargo verify install` also compiles the module.
test('a package from Git runs once its module is built', (t) => {
  const { cwd, status, stderr } = install(t, repository(t, 'sdk/js/src', 'sdk/js/wasm'));
  assert.equal(status, 0, stderr);
  const app = `import { Rhizome } from '@rhizome/sdk';
    import '@rhizome/sdk/firestore';
    const todo = (await Rhizome.open()).connect('org.example.todo').doc('todos/1');
    await todo.set({ text: 'milk' });
    console.log((await todo.get()).data.text);`;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', app], { cwd });
  assert.equal(`${output}`, 'milk\n');
});

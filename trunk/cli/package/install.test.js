// Every documented way to install, outside the checkout: `cargo verify install`.
// The Git tests install the committed HEAD, and reuse the dependencies in the target directory.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';

const ROOT = resolve(fileURLToPath(import.meta.url), '../../../..');
const TARGET = resolve(ROOT, process.env.CARGO_TARGET_DIR ?? 'target');
const BINARY = join(TARGET, 'debug/rhizome');

const scratch = mkdtempSync(join(tmpdir(), 'rhizome-install-'));
process.once('exit', () => rmSync(scratch, { recursive: true, force: true }));
const folder = () => mkdtempSync(join(scratch, 'f'));

function run(program, args, options) {
  const env = { ...process.env, CARGO_TARGET_DIR: TARGET };
  return execFileSync(program, args, { cwd: scratch, env, encoding: 'utf8', stdio: 'pipe', ...options }).trim();
}

const head = () => run('git', ['rev-parse', 'HEAD'], { cwd: ROOT });

let packages;
function built(suffix) {
  packages ??= run(join(ROOT, 'trunk/cli/package/build.sh'), ['--binary', BINARY, '--prebuilt-wasm', '--quick', '--out', folder()]);
  return packages.split('\n').find((path) => path.endsWith(suffix));
}

/** Runs the program in `prefix` as a new user would, and returns the result of uninstalling it. */
async function useAndUninstall(prefix, check) {
  const env = { HOME: folder(), PATH: process.env.PATH, RHIZOME_LAN: 'false' };
  const program = join(prefix, 'bin/rhizome');
  const rhizome = (...args) => JSON.parse(run(program, [...args, '--json'], { env }).split('\n').at(-1)).data;
  try {
    await check(rhizome);
    const { url } = rhizome('open', '--no-browser');
    assert.match(await (await fetch(url)).text(), /<title>Rhizome/);
    assert.equal((await fetch(new URL('main.js', url))).status, 200);
    return rhizome('uninstall', '--yes');
  } finally {
    spawnSync(program, ['stop'], { env });
  }
}

const demo = (rhizome) => assert.ok(rhizome('demo'));

const skip = spawnSync('dpkg-shlibdeps', ['--version']).error && 'dpkg-dev is not installed';

test('the .deb runs the console and the demo', { skip }, async () => {
  const root = folder();
  mkdirSync(join(root, 'var/lib/dpkg'), { recursive: true });
  const dpkg = [`--root=${root}`, `--log=${root}/log`, '--force-depends,not-root,bad-path', '--path-include=*'];
  run('dpkg', [...dpkg, '--install', built('.deb')]);
  for (const path of [
    '../bin/rhizome-desktop',
    'rhizome/app/index.html',
    'rhizome/app/rhizome_wasm_bg.wasm.br',
    'man/man1/rhizome-service-install.1.gz',
    'bash-completion/completions/rhizome',
    'zsh/vendor-completions/_rhizome',
    'applications/rhizome.desktop',
    'doc/rhizome/CHANGELOG.md',
    'doc/rhizome/copyright',
  ]) {
    assert.ok(existsSync(join(root, 'usr/share', path)), path);
  }
  assert.equal((await useAndUninstall(join(root, 'usr'), demo)).program_removed, false);
  run('dpkg', [...dpkg, '--remove', 'rhizome']);
  assert.ok(!existsSync(join(root, 'usr')));
});

test('the tarball serves the phone app, and uninstalls all but the data', async () => {
  const prefix = folder();
  run('tar', ['-xf', built('.tar.gz'), '-C', prefix, '--strip-components=1']);
  const port = await freePort();
  const result = await useAndUninstall(prefix, async (rhizome) => {
    rhizome('config', 'set', 'browsers', `127.0.0.1:${port}`);
    rhizome('config', 'set', 'host', 'true');
    rhizome('init', '--name', 'Ana');
    const page = await (await fetch(`http://127.0.0.1:${port}/app/`)).text();
    assert.equal(page, readFileSync(join(prefix, 'share/rhizome/app/index.html'), 'utf8'));
  });
  assert.equal(run('find', [prefix, '-type', 'f']), '');
  assert.equal(readdirSync(join(result.data_dir, 'identities')).length, 1);
});

test('cargo install --git runs the console and the demo', async (t) => {
  // Cargo replaces the target directory's binary, which other checks use.
  if (existsSync(BINARY)) {
    renameSync(BINARY, `${BINARY}.kept`);
    t.after(() => renameSync(`${BINARY}.kept`, BINARY));
  }
  const prefix = folder();
  const source = ['--git', pathToFileURL(ROOT).href, '--rev', head(), 'rhizome-cli'];
  run('cargo', ['install', '--locked', '--debug', '--target-dir', TARGET, '--root', prefix, ...source]);
  assert.match((await useAndUninstall(prefix, demo)).next, /^cargo uninstall/);
});

test('npm installs a working SDK from a Git URL', () => {
  const cwd = folder();
  writeFileSync(join(cwd, 'package.json'), '{}');
  const guide = readFileSync(join(ROOT, 'docs/guide/javascript.md'), 'utf8');
  const [command] = guide.match(/^npm install git\+URL$/m);
  run('sh', ['-c', command.replace('URL', '"$0"'), pathToFileURL(ROOT).href], { cwd });
  const app = `import { Rhizome } from '@rhizome/sdk';
    const rhizome = await Rhizome.open('data');
    const todos = rhizome.connect('org.example.todo').collection('todos');
    await todos.add({ text: 'milk' });
    for (const todo of await todos.get()) console.log(todo.data.text);
    await rhizome.close();`;
  assert.equal(run('node', ['--input-type=module', '--eval', app], { cwd }), 'milk');
  for (const name of ['LICENSE-APACHE', 'LICENSE-MIT']) {
    assert.ok(existsSync(join(cwd, 'node_modules/@rhizome/sdk', name)), name);
  }
});

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

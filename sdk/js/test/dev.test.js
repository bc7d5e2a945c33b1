// `rhizome dev`, as somebody types it in a terminal: a project on as many devices as asked, and the
// keys that switch their network.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createServer } from 'vite';
import { rhizome } from '../src/dev/vite.js';
import { Rhizome } from '../src/index.js';
import { ending, program, skip } from './native.js';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

/** A terminal's colours. */
const CONTROLS = /\x1b\[[\d;]*\w/g;

const needs = process.platform === 'linux' ? skip : 'no terminal to be had';

/** A web project with these settings of vite, and nothing else. */
function project(t, settings) {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-dev-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, 'node_modules/@rhizome'), { recursive: true });
  symlinkSync(here('..'), join(folder, 'node_modules/@rhizome/sdk'), 'dir');
  symlinkSync(here('../node_modules/vite'), join(folder, 'node_modules/vite'), 'dir');
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(folder, 'index.html'), '<!doctype html><title>An app</title>');
  writeFileSync(join(folder, 'vite.config.js'), settings);
  return folder;
}

/** Types a command in a terminal of its own. */
class Terminal {
  said = '';

  constructor(cwd, command) {
    const env = { ...process.env, CI: '' };
    this.process = ending(spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], { cwd, env }));
    this.process.stdout.on('data', (data) => {
      this.said += `${data}`.replace(CONTROLS, '');
      this.heard?.();
    });
    this.process.on('exit', () => this.heard?.());
  }

  /** Resolves with what fits, once that was said. */
  async until(wanted) {
    for (;;) {
      const found = this.said.match(wanted);
      if (found) return found;
      if (this.process.exitCode !== null) throw new Error(`it ended: ${this.said}`);
      await new Promise((resolve) => (this.heard = resolve));
    }
  }

  /** Presses keys and enter, and waits for the answer. */
  async press(keys, wanted) {
    this.said = '';
    this.process.stdin.write(`${keys}\r`);
    await this.until(wanted);
  }
}

test('a project that knows nothing of devices has them, and keys for each', { skip: needs }, async (t) => {
  const folder = project(t, 'export default { server: { port: 0 } };');
  mkdirSync(join(folder, 'src'));
  const terminal = new Terminal(join(folder, 'src'), `'${program}' dev --devices 3`);
  await terminal.until(/press h/);
  const names = Array.from(terminal.said.matchAll(/(\w+): +http:..\1\.localhost/g), ([, name]) => name);
  assert.deepEqual(names, ['laptop', 'phone', 'tablet', 'friend', 'guest']);
  const second = new Terminal(folder, `'${program}' dev`);
  assert.deepEqual(await once(second.process, 'close'), [1, null]);
  assert.match(second.said.trim(), /^error: another dev server is using this project's devices: .* process \d+.*$/);
  await terminal.press('2', /phone is offline/);
  await terminal.press('s2', /phone is offline, delayed by 300 ms/);
  await terminal.press('2', /phone is online, delayed by 300 ms/);
  await terminal.press('p3', /tablet is online, partitioned/);
  await terminal.press('x', /repeat to confirm/);
  await terminal.press('x', /all devices were reset/);
  terminal.process.stdin.write('\x03');
  const [code] = await once(terminal.process, 'exit');
  assert.equal(code, 130);
});

test('what the settings say of devices counts, and they are there once', { skip: needs }, async (t) => {
  const settings = `import { rhizome } from '@rhizome/sdk/vite';
    export default { server: { port: 0 }, plugins: [rhizome({ devices: ['Till', 'kitchen'] })] };`;
  for (const [asked, wanted] of [['', ['till', 'kitchen']], ['--devices 3', ['till', 'kitchen', 'laptop']]]) {
    const terminal = new Terminal(project(t, settings), `'${program}' dev ${asked}`);
    const [, address] = await terminal.until(/Local: +(http\S+)[^]*press h/);
    const names = Array.from(terminal.said.matchAll(/(\w+): +http:..\1\.localhost/g), ([, name]) => name);
    assert.deepEqual(names, [...wanted, 'friend', 'guest']);
    const page = await (await fetch(address, { headers: { accept: 'text/html' } })).text();
    assert.equal(page.match(/rhizome-dev/g).length, 1);
    await terminal.press('r', /server restarted/);
    await terminal.press('1', /till is offline/);
    terminal.process.stdin.write('q\r');
    assert.deepEqual(await once(terminal.process, 'exit'), [0, null]);
  }
});

test('a device is not called what no address can be', () => {
  for (const name of ['my phone', 'my.phone', 'küche']) {
    assert.throws(() => rhizome({ devices: [name] }), /letters a to z/);
  }
});

test('other sites get neither the keys, nor what vite denies, nor the tools in a frame', async (t) => {
  for (const [fs, secret] of [[{}, '.env'], [{ deny: ['own.txt'] }, 'own.txt']]) {
    const root = project(t, '');
    writeFileSync(join(root, secret), 'SECRET=1');
    await (await Rhizome.open(join(root, 'data'))).close();
    const settings = { root, configFile: false, logLevel: 'silent', server: { port: 0, fs } };
    const server = await createServer({ ...settings, plugins: [rhizome()] });
    try {
      const [address] = (await server.listen()).resolvedUrls.local;
      const pod = 'node_modules/.vite/rhizome';
      const ways = [`${pod}/keys?url&inline`, `${pod}/keys`, `@fs${root}/${pod}/keys?raw`];
      ways.push('data/keys?url&inline');
      for (const path of [secret, ...ways]) assert.equal((await fetch(address + path)).status, 403, path);
      const { headers } = await fetch(`${address}__rhizome/`);
      assert.equal(headers.get('content-security-policy'), "frame-ancestors 'self'");
    } finally {
      await server.close();
    }
  }
});

// A real pod in a temporary folder, driven through the `rhizome` command.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
export const PROGRAM =
  process.env.RHIZOME_PROGRAM ?? resolve(ROOT, process.env.CARGO_TARGET_DIR ?? 'target', 'debug/rhizome');

/** Only reached on failure. Generous, because CI machines are loaded. */
export const TIMEOUT_MS = Number(process.env.RHIZOME_TEST_TIMEOUT_MS ?? 120_000);

const scratch = mkdtempSync(join(tmpdir(), 'rhizome-console-'));
const running = new Set();
process.once('SIGTERM', () => process.exit(1));
process.once('exit', () => {
  running.forEach((child) => child.kill('SIGKILL'));
  rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
});

/** Creates a folder called `name` with the given files. */
export async function folderWith(name, files = {}) {
  const folder = join(mkdtempSync(join(scratch, 'f')), name);
  await mkdir(folder, { mode: 0o700 });
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), content);
  }
  return folder;
}

export async function until(what, condition) {
  for (const deadline = Date.now() + TIMEOUT_MS; !(await condition()); await pause(100)) {
    if (Date.now() > deadline) throw new Error(`timed out waiting until ${what}`);
  }
}

export class Pod {
  static empty(t, ...flags) {
    return Pod.configured(t, {}, ...flags);
  }

  /** Two options are not settings: `command` replaces the binary, and apps connect to `appPort`. */
  static async configured(t, { command, appPort = 0, ...settings }, ...flags) {
    const lines = Object.entries(settings).map(([key, value]) => `${key} = ${JSON.stringify(value)}`);
    // Port 0 keeps the apps' listener off the default port, which other pods may want.
    const dir = await folderWith('pod', { 'apps.json': `{"version":1,"port":${appPort},"apps":[]}` });
    await writeFile(join(dir, 'config.toml'), ['[pod]', ...lines].join('\n'));
    const pod = Object.assign(new Pod(), { dir, flags, command, home: dirname(dir) });
    t.after(() => pod.stop());
    await pod.start();
    return pod;
  }

  static async withIdentity(t, name = 'Ana') {
    const pod = await Pod.empty(t);
    await pod.run('init', '--name', name);
    return pod;
  }

  async start() {
    const [program, ...args] = this.command ?? [PROGRAM];
    const child = spawn(program, [...args, 'run', '--no-lan', '--dir', this.dir, ...this.flags], {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: { ...process.env, ...(this.home && { HOME: this.home }) },
    });
    let log = '';
    child.stderr.on('data', (text) => (log += text));
    running.add((this.child = child));
    child.once('exit', () => running.delete(child));
    await until('the pod responds', () => {
      if (!running.has(child)) throw new Error(`the pod exited: ${log}`);
      return existsSync(join(this.dir, 'run')) && this.run('status').catch(() => false);
    });
  }

  async stop(signal = 'SIGTERM') {
    if (!running.has(this.child)) return;
    this.child.kill(signal);
    await once(this.child, 'exit');
  }

  /** Runs a command and returns its output. */
  async output(args, env = {}) {
    const all = [...args, '--json', '--no-start', '--dir', this.dir];
    return (await promisify(execFile)(PROGRAM, all, { env: { ...process.env, ...env } })).stdout;
  }

  /** Runs a command and returns the data of its result. */
  async run(...args) {
    return JSON.parse((await this.output(args)).trim().split('\n').at(-1)).data;
  }

  async link() {
    return (await this.run('open', '--no-browser')).url;
  }
}

// A real pod in a temporary folder, driven through the `rhizome` command.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { ask } from '../../../sdk/js/test/support/api.js';
import { settled, spaceSettled } from '../../../sdk/js/test/support/barrier.js';
import { captureLog } from '../../../sdk/js/test/support/logs.js';
import { TIMEOUT_MS, until } from '../../../sdk/js/test/support/wait.js';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
export const PROGRAM =
  process.env.RHIZOME_PROGRAM ?? resolve(ROOT, process.env.CARGO_TARGET_DIR ?? 'target', 'debug/rhizome');

export { TIMEOUT_MS, until };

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
    const log = captureLog(this.dir, child);
    running.add((this.child = child));
    child.once('exit', () => running.delete(child));
    await until('the pod responds', () => {
      if (!running.has(child)) throw new Error(`the pod exited: ${log()}`);
      return this.ask('status').catch(() => false);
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

  /** Calls the local API, which costs less than a command. */
  ask(method, body = {}) {
    return ask(this.dir, method, body);
  }

  /** Adds a cloud peer, and waits until it votes and has everything. */
  async addHost(invitation, ...flags) {
    const added = await this.run('peer', 'add', invitation, ...flags);
    await settled(this);
    return added;
  }

  /** Joins a space of the pod `owner`, and waits until both agree on it. */
  async joinSpace(owner, space) {
    await this.run('space', 'join', (await owner.run('space', 'invite', space)).link);
    await spaceSettled(space, owner, this);
  }

  async link() {
    return (await this.run('open', '--no-browser')).url;
  }
}

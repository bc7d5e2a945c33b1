// A Chromium process with a profile on disk, which tests can kill, suspend and restart.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TIMEOUT_MS, untilOk } from '../support/wait.js';
import { FRUGAL } from './flags.js';
import { driver, hasSandbox } from './launch.js';

process.once('SIGTERM', () => process.exit(1));

export class ChromiumProcess {
  #profile = mkdtempSync(join(tmpdir(), 'rhizome-chromium-'));
  #command;
  #child;
  #address;

  constructor(program, args) {
    const common = ['--headless', '--no-first-run', '--remote-debugging-port=0', ...FRUGAL];
    if (!hasSandbox) common.push('--no-sandbox');
    this.#command = [program, [...common, `--user-data-dir=${this.#profile}`, ...args]];
    process.once('exit', this.remove);
  }

  /** Starts the browser if necessary. Closing the connection closes the contexts that it created. */
  async connect() {
    this.#address ??= this.#start();
    const [chromium, address] = await Promise.all([driver(), this.#address]);
    return chromium.connectOverCDP(address, { timeout: TIMEOUT_MS });
  }

  signal(name) {
    if (this.#child) process.kill(-this.#child.pid, name);
  }

  /** Calls `end`, and waits until the browser has exited. */
  async stop(end = () => this.signal('SIGKILL')) {
    if (!this.#child) return;
    this.#child.ref();
    await Promise.all([once(this.#child, 'exit'), end()]);
  }

  /** Kills the browser and deletes its profile. */
  remove = () => {
    process.off('exit', this.remove);
    this.signal('SIGKILL');
    rmSync(this.#profile, { recursive: true, force: true, maxRetries: 10 });
  };

  async #start() {
    const file = join(this.#profile, 'DevToolsActivePort');
    rmSync(file, { force: true });
    // A process group, so that a signal reaches all of its processes.
    this.#child = spawn(...this.#command, { detached: true, stdio: 'ignore' });
    this.#child.once('exit', () => (this.#child = this.#address = undefined)).unref();
    const written = await untilOk('Chromium listens', () => readFileSync(file, 'utf8'));
    return `ws://127.0.0.1:${written.replace('\n', '')}`;
  }
}

// A real pod beside the package: the program, a folder of its own, its local API.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../../trunk/console/test/ports.js';
import { ask, lines } from './support/api.js';
import { settled } from './support/barrier.js';
import { captureLog } from './support/logs.js';
import { until } from './support/wait.js';

/** Where cargo puts the program. */
const TARGET = process.env.CARGO_TARGET_DIR ?? fileURLToPath(new URL('../../../target', import.meta.url));

export const program = join(TARGET, 'debug/rhizome');

/** Why tests with a pod are skipped, if they are. */
export const skip = existsSync(program) ? false : 'no rhizome; cargo build makes it';

/** What was started ends with this program, also when the runner ends that because a test takes too long. */
const started = new Set();
process.once('exit', () => started.forEach((child) => child.kill()));
process.once('SIGTERM', () => process.exit(1));

export function ending(child) {
  started.add(child);
  child.once('exit', () => started.delete(child));
  return child;
}

export class NativePod {
  /** Starts a pod with an identity; the test's end ends it. */
  static async start(t) {
    const pod = await NativePod.empty(t);
    await pod.ask('identity.create', { name: 'Ana', device_name: 'laptop', kind: 'laptop' });
    return pod;
  }

  /** Starts one that keeps encrypted copies for others, and is reached by browsers. */
  static host(t, ...options) {
    return NativePod.empty(t, ['--host', '--browsers', '127.0.0.1:0', ...options]);
  }

  static async empty(t, options = []) {
    const pod = new NativePod();
    pod.options = options;
    pod.folder = await mkdtemp(join(tmpdir(), 'rhizome-pod-'));
    t.after(async () => {
      await pod.stop();
      await rm(pod.folder, { recursive: true, force: true });
    });
    // A fixed port, so that apps find the pod again after a restart.
    const apps = { version: 1, port: await freePort(), apps: [] };
    await writeFile(join(pod.folder, 'apps.json'), JSON.stringify(apps), { mode: 0o600 });
    await pod.run();
    return pod;
  }

  async run() {
    const options = ['run', '--no-lan', '--dir', this.folder, ...this.options];
    this.process = ending(spawn(program, options, { stdio: ['ignore', 'ignore', 'pipe'] }));
    captureLog(this.folder, this.process);
    this.process.stderr.on('data', (text) => process.stderr.write(text));
    await until('the pod responds', () => {
      if (this.process.exitCode !== null) throw new Error(`the pod ended with ${this.process.exitCode}`);
      return this.ask('pod.ping', {}).catch(() => false);
    });
  }

  async stop() {
    const { process: child } = this;
    if (child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGTERM');
    await once(child, 'exit');
  }

  /** Adds a cloud peer with a new invitation. */
  async addHost(host) {
    await this.ask('peer.add', { address: (await host.ask('admin.invite.create', {})).url });
    await settled(this);
  }

  /** The data of an answer. */
  ask(method, body) {
    return ask(this.folder, method, body);
  }

  /** The lines of an answer that takes its time. */
  lines(method, body) {
    return lines(this.folder, method, body);
  }

  /** Lets in the app that asks, with what is allowed; resolves with what it asked for. */
  async decide(allowed) {
    const [{ page }] = (await this.ask('app.connect', {})).apps;
    const { data } = await say('asked', page);
    await say('decided', page, allowed);
    return data;
  }

  /**
   * Shows a code and lets in whoever uses it. `join` gets the options of `Rhizome.join` and where other pods
   * reach this one; it resolves with what it made. `typed` may change the digits that the person types.
   */
  async link(join, typed = (digits) => digits) {
    const shown = Promise.withResolvers?.() ?? resolvers();
    let joining;
    for await (const { event, words, page, addresses, session, error } of this.lines('device.link', {})) {
      if (event === 'code') {
        joining = join({ code: words, address: page, showDigits: shown.resolve }, addresses);
        joining.catch(() => {});
      } else if (event === 'asking') {
        const digits = typed(await shown.promise);
        await this.ask('device.link.confirm', { session, digits });
      }
      if (error) await joining;
    }
    return joining;
  }

  /** Makes this pod a device of the identity of `other`. */
  async join(other, name) {
    await other.link(async ({ code, showDigits }, at) => {
      for await (const { digits, error } of this.lines('device.join', { code, name, kind: 'phone', at })) {
        if (error) throw new Error(error.message);
        if (digits) showDigits(digits);
      }
    });
    await settled(this, other);
  }
}

function resolvers() {
  const made = {};
  made.promise = new Promise((resolve) => (made.resolve = resolve));
  return made;
}

/** What the page says that decides about an app, to the pod, from `origin`. */
export async function say(what, page, allowed, origin = new URL(page).origin) {
  const headers = { 'content-type': 'application/json', origin };
  const body = JSON.stringify({ key: new URL(page).hash.slice(1), ...allowed });
  const response = await fetch(new URL(`/consent/${what}`, page), { method: 'POST', headers, body });
  return response.json();
}

export { until };

// Starts and drives the pods of a benchmark. Linux only.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';

export const TIMEOUT_MS = 4 * 60 * 60 * 1000;

/** Repeats `check` until it is true. @param {string} what @param {() => Promise<boolean>} check */
export async function until(what, check) {
  for (const started = Date.now(); !(await check()); await pause(50)) {
    if (Date.now() - started > TIMEOUT_MS) throw new Error(`timed out waiting for ${what}`);
  }
}

/** A process of `program`, and a client of its local API. */
export class Pod {
  /** @param {string} program @param {string} dir @param {string[]} flags */
  constructor(program, dir, flags, env = process.env) {
    this.program = program;
    this.dir = dir;
    const words = ['run', '--no-lan', '--dir', dir, ...flags];
    this.process = spawn(program, words, { stdio: 'ignore', env });
    this.exited = once(this.process, 'exit');
  }

  async ready() {
    await until('the pod', async () => {
      if (this.process.exitCode !== null) throw new Error(`the pod in ${this.dir} has exited`);
      return this.call('pod.ping').then(Boolean, () => false);
    });
  }

  /** @param {string} method @param {object} body @returns {Promise<any>} */
  async call(method, body = {}) {
    const socketPath = join(this.dir, 'run/rhizome.sock');
    const headers = { 'content-type': 'application/json' };
    const sent = request({ socketPath, method: 'POST', path: `/v1/${method}`, headers });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    const last = JSON.parse((await text(response)).trim().split('\n').at(-1) ?? '');
    if (last.error) throw new Error(`${method} failed: ${JSON.stringify(last.error)}`);
    return last.data;
  }

  /** Runs a command against this pod. @param {string[]} words @returns {Promise<any>} */
  async run(...words) {
    const flags = ['--json', '--yes', '--no-start', '--dir', this.dir];
    const child = spawn(this.program, [...flags, ...words], { stdio: 'pipe' });
    const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
    if (code !== 0) throw new Error(`rhizome ${words.join(' ')} failed: ${output}`);
    return JSON.parse(output.trim().split('\n').at(-1) ?? '').data;
  }

  /** Its anonymous memory, in MB. The kernel can drop the rest. */
  memory() {
    const status = readFileSync(`/proc/${this.process.pid}/status`, 'utf8');
    return (Number(/RssAnon:\s*(\d+)/.exec(status)?.[1]) * 1024) / 1e6;
  }

  /** Waits until it has used under 5 % of a core for three seconds. */
  async rest() {
    const ticks = () => {
      const stat = readFileSync(`/proc/${this.process.pid}/stat`, 'utf8').replace(/.*\) /, '');
      return stat.split(' ').slice(11, 13).reduce((sum, field) => sum + Number(field), 0);
    };
    await until('the pod to rest', async () => {
      const before = ticks();
      await pause(3000);
      return ticks() - before < 15;
    });
  }

  async stop() {
    this.process.kill();
    await this.exited;
  }
}

export async function freeAddress() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
}

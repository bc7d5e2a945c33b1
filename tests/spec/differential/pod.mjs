// Our side: a real pod in a folder of its own, asked over its local API.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

/** How long a pod may take until it answers. */
const START_MS_MAX = 20_000;

/** The pod refused a request. */
export class Refused extends Error {
  constructor(error) {
    super([error.message, ...(error.causes ?? [])].join(': '));
    this.code = error.code;
  }
}

export class Pod {
  #agent = new Agent({ keepAlive: true });
  #folder;
  #process;

  /** Starts the program at `binary` on a new folder inside `parent`. */
  static async start(binary, parent) {
    const pod = new Pod();
    pod.#folder = await mkdtemp(join(parent, 'rhizome-'));
    const options = ['run', '--no-lan', '--dir', pod.#folder];
    pod.#process = spawn(binary, options, { stdio: ['ignore', 'ignore', 'inherit'] });
    await once(pod.#process, 'spawn');
    await pod.#answering();
    await pod.call('identity.create', { name: 'Ana', device_name: 'laptop', kind: 'laptop' });
    return pod;
  }

  async #answering() {
    for (const since = Date.now(); ; await pause(20)) {
      try {
        return await this.call('pod.ping', {});
      } catch (error) {
        const ended = this.#process.exitCode !== null;
        if (ended || Date.now() - since > START_MS_MAX) throw error;
      }
    }
  }

  async stop() {
    this.#agent.destroy();
    if (this.#process.exitCode === null) {
      this.#process.kill('SIGTERM');
      await once(this.#process, 'exit');
    }
    await rm(this.#folder, { recursive: true });
  }

  /** The data of the answer; throws [`Refused`] if there is an error instead. */
  async call(method, body) {
    const answer = JSON.parse(await this.#post(`/v1/${method}`, JSON.stringify(body)));
    if (!answer.ok) throw new Refused(answer.error);
    return answer.data;
  }

  /** Listens to the document at a `path`, or to a query; returns what ends that. */
  listen(app, { path, collection, ...selection }, hear, fail) {
    const documents = [];
    const read = (line) => {
      const event = JSON.parse(line);
      if (event.error) return fail(new Refused(event.error));
      const changes = event.changes.map((change) => apply(change, documents));
      return hear({ documents: [...documents], changes: path ? undefined : changes });
    };
    const sent = this.#send('/v1/data.watch', JSON.stringify({ app, path: path ?? collection, ...selection }));
    sent.on('response', (input) => createInterface({ input }).on('line', read).on('error', fail));
    sent.on('error', fail);
    return () => sent.destroy();
  }

  async #post(path, body) {
    const [response] = await once(this.#send(path, body), 'response');
    return Buffer.concat(await response.toArray()).toString();
  }

  #send(path, body) {
    const length = Buffer.byteLength(body);
    const headers = { 'content-type': 'application/json', 'content-length': length };
    const socketPath = join(this.#folder, 'run', 'rhizome.sock');
    return request({ agent: this.#agent, headers, method: 'POST', path, socketPath }).end(body);
  }
}

/** Applies a change to a result; returns it as `docChanges` has it. */
function apply({ kind, path, fields, old_index: from, new_index: to }, documents) {
  if (from !== null) documents.splice(from, 1);
  if (to !== null) documents.splice(to, 0, { path, fields });
  return { type: kind, oldIndex: from ?? -1, newIndex: to ?? -1, path, fields };
}

// A pod and a WebAssembly replica behind one interface, which returns whole response envelopes.

import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { openSeat } from '../../src/platform/node.js';
import { NativePod } from '../native.js';
import { parse, stringify } from './json.js';

/** Starts a device of the kind that a scenario names. The end of the test `t` stops it. */
export const START = {
  pod: async (t, names) => new PodDevice(await NativePod.empty(t)).createIdentity(names),
  host: async (t) => new PodDevice(await NativePod.host(t)),
  async replica(t) {
    const device = new ReplicaDevice(await openSeat());
    t.after(() => device.stop());
    return device;
  },
};

class PodDevice {
  constructor(pod) {
    this.pod = pod;
  }

  async createIdentity(names) {
    await this.pod.ask('identity.create', { ...names, kind: 'laptop' });
    return this;
  }

  async call(method, body) {
    const events = [];
    for await (const line of this.#lines(method, body)) {
      if (!line.event) return line;
      if (line.event === 'done' || line.event === 'error') return { ...line, events };
      events.push(line);
    }
    throw new Error(`the response to ${method} was cut off`);
  }

  watch(method, body, hear) {
    const abort = new AbortController();
    const read = async () => {
      for await (const line of this.#lines(method, body, abort.signal)) hear(line.error ? line : { data: line });
    };
    read().catch((error) => abort.signal.aborted || hear({ error }));
    return () => abort.abort();
  }

  async *#lines(method, body, signal) {
    const socketPath = join(this.pod.folder, 'run', 'rhizome.sock');
    const headers = { 'content-type': 'application/json' };
    const sent = request({ headers, method: 'POST', path: `/v1/${method}`, socketPath, signal });
    const [input] = await once(sent.end(stringify(body)), 'response');
    for await (const line of createInterface({ input })) yield parse(line);
  }

  link(to, name) {
    return this.pod.join(to.pod, name);
  }

  stop() {
    return this.pod.stop();
  }

  start() {
    return this.pod.run();
  }
}

class ReplicaDevice {
  #seat;

  constructor(seat) {
    this.#seat = seat;
  }

  async call(method, body) {
    return parse(await this.#seat.ask(method, stringify(body)));
  }

  watch(method, body, hear) {
    const onEvent = (event) => hear({ data: parse(JSON.stringify(event)) });
    return this.#seat.watch(stringify(body), onEvent, (error) => hear({ error }), method);
  }

  async link(to, name) {
    await this.#seat.close();
    this.#seat = await to.pod.link((options) => openSeat(undefined, { ...options, as: name }));
  }

  disconnect() {
    this.#seat.setOnline(false);
  }

  reconnect() {
    this.#seat.setOnline(true);
  }

  stop() {
    return this.#seat.close();
  }
}

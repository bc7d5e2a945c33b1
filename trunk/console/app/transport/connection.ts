// The page's connection to the pod: direct at first, and through the tunnel after a restart.

import { PodError } from '../model/error.js';
import type { Backend } from '../types.js';
import { Tunnel } from './tunnel.ts';
import type { Call, CallOptions } from './wire.ts';
import { checked, readLine, readResponse, unreachable } from './wire.ts';

/** A former port's status for calls outside the tunnel. */
export const GONE = 410;

const RESTARTED = 'The pod has restarted. Close any open editor or dialog, then try again.';

export interface Session {
  token: string;
  tunnel: { secret: number[]; epoch: string };
  home: string | null;
  methods: string[];
  policies: Backend['policies'];
  import_kinds: Backend['importKinds'];
}

export class Connection {
  #tunnel: Tunnel;
  /** Identifies the pod's process. Unknown after a failure: the port may have changed hands. */
  #epoch: string | undefined;

  constructor(readonly session: Session) {
    this.#tunnel = new Tunnel(session.tunnel.secret);
    this.#epoch = session.tunnel.epoch;
  }

  get hasRestarted() {
    return this.#epoch !== undefined && this.#epoch !== this.session.tunnel.epoch;
  }

  async call(call: Call, options: CallOptions = {}) {
    const [{ method, identity, body }, { signal }] = [call, options];
    const epoch = await this.#verify();
    const headers = {
      'content-type': 'application/json',
      ...(identity && { 'rhizome-identity': identity }),
    };
    const response = this.hasRestarted
      ? this.#tunnel.call(epoch, call, signal).catch(() => this.#fail(signal))
      : this.send(`/v1/${method}`, { method: 'POST', headers, body, signal });
    return readResponse(await response, options);
  }

  async subscribe(call: Call, options: CallOptions = {}) {
    await this.#requireDirect();
    const { signal } = options;
    signal?.throwIfAborted();
    const socket = new WebSocket(`ws://${location.host}/subscription`);
    const close = () => socket.close();
    signal?.addEventListener('abort', close);
    const result = await new Promise<ReturnType<typeof readLine>>((resolve, reject) => {
      socket.onopen = () => socket.send(JSON.stringify({ token: this.session.token, call }));
      socket.onclose = () => resolve(undefined);
      socket.onmessage = ({ data }) => {
        try {
          const last = readLine(data, options);
          if (last) resolve(last);
        } catch (error) {
          reject(error);
        }
      };
    }).finally(() => {
      signal?.removeEventListener('abort', close);
      close();
    });
    return result ? result.data : this.#fail(signal);
  }

  /** An HTTP request with the owner token. */
  async send(url: string, init: RequestInit = {}) {
    await this.#requireDirect();
    const headers = { ...init.headers, authorization: `Bearer ${this.session.token}` };
    const response = await fetch(url, { ...init, headers }).catch(() => this.#fail(init.signal));
    return response.status === GONE ? this.#fail() : checked(response);
  }

  async #verify() {
    return (this.#epoch ??= await this.#tunnel.handshake());
  }

  async #requireDirect() {
    if ((await this.#verify()) === this.session.tunnel.epoch) return;
    throw new PodError({ code: 'unavailable', message: RESTARTED });
  }

  #fail(signal?: AbortSignal | null): never {
    signal?.throwIfAborted();
    this.#epoch = undefined;
    throw unreachable();
  }
}

// Types shared by the modules of this folder. Keys, frames and packets are hex strings.

import type { Pod } from '../../pod.js';

/** One disk per space. */
export interface Storage {
  has(id: string): boolean | Promise<boolean>;
  open(id: string): Promise<Pod['disk']>;
  erase(id: string): Promise<unknown>;
}

/** Replaces WebSockets and the host in `testCluster`. */
export interface LocalNetwork {
  /** Resolves with the response of `peer`, or with nothing if it is unreachable. */
  call(peer: string, caller: string, frame: string): Promise<string | undefined>;
  /** Connects a space's replica to its voter, unless that was done before. */
  attach(pod: Pod, voter: string): Promise<void>;
}

/** Performs a request of `sdk/wasm/src/spaces`. The signal aborts when the result is no longer needed. */
export type Operation = (request: Record<string, never>, signal: AbortSignal) => unknown;

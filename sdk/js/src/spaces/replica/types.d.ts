// Types shared by the modules of this folder. Keys, frames and records are hex strings.

import type { Pod } from '../../pod.js';

/** A keyring entry (`trunk/space/src/keyring.rs`). */
export interface Entry {
  space: string;
  member: string;
  name: string;
  created_ms: number;
  sponsor: boolean;
  left: boolean;
  devices: Record<string, unknown>;
  voters: Record<string, string[]>;
}

export interface ControlStatus {
  id: string;
  voter: string;
  hosts: string[];
  role: string | null;
  removed: boolean;
  connected: boolean;
  current: boolean;
  settled: boolean;
  confirmed: boolean;
}

export interface ControlLog {
  genesis: string;
  records: string[];
  voter?: string;
}

/** The `peer` to call about a space or identity, and the `key` to prove to it. */
export interface Target {
  space: string;
  peer: string;
  addresses: string[];
  key: string;
}

export interface Conversation {
  call(frame: string): Promise<string>;
  close(): void;
}

/** One disk per space. */
export interface Storage {
  has(id: string): boolean | Promise<boolean>;
  open(id: string): Promise<Pod['disk']>;
  erase(id: string): Promise<unknown>;
}

/** Replaces WebSockets and the host in `testCluster`. */
export interface LocalNetwork {
  dial(target: Target): Promise<Conversation>;
  attach(pod: Pod): Promise<void>;
}

/** What the memberships of one identity share. */
export interface Context {
  identity: Pod;
  storage: Storage;
  local?: LocalNetwork;
  /** Aborted while the pod is offline or closed. */
  online: AbortSignal;
  isClosed: boolean;
}

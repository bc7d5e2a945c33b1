// Types shared by the modules of this folder.

import type { ReducerEvent, SkippedEvent } from './index.js';

/** Sends local API requests, as JSON text, to a replica or a pod. */
export interface Backend {
  ask<T>(method: string, request: string): Promise<T>;
  watch(request: string, hear: (event: object) => void, fail: (error: unknown) => void, method?: string): () => void;
  source?: unknown;
  _finish?(work: Promise<unknown>): void;
}

export interface StreamName {
  app: string;
  stream: string;
}

/** An event of `stream.read`. */
export interface StoredEvent extends Omit<ReducerEvent, 'time' | 'reject'> {
  time: number;
  order: string;
  version: object | null;
  cbor: string;
}

export interface Snapshot {
  reducer: string;
  streams: StreamName[];
  position: object;
  states: Record<string, { version: string; state: string }>;
}

export interface Page {
  group: string;
  reset: boolean;
  token: string;
  events: StoredEvent[];
  more: boolean;
  pending: StoredEvent[];
  snapshot: Snapshot | null;
}

export interface Cursor {
  places: { after: string; token: string; time: number }[];
  skipped: SkippedEvent[];
}

/** A reducer's code. States are strings, and an exception stops the reducer. */
export interface Machine {
  name: string;
  version: string;
  cbor: boolean;
  init: string;
  /** Whether the reducer knows an event type. A module cannot tell. */
  handles?(type: string): boolean;
  step(state: string, event: StoredEvent): Promise<string | { rejected: string }>;
  migrate(state: string, version: string): Promise<string | undefined>;
  decode(states: string[]): Promise<unknown[]>;
  close(): void;
}

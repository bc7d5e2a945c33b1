// Schemas, lenses, event streams and reducers.

import type { RhizomeError, Value } from '../index.js';

/** A type name such as `text`, with `!` if the field is required, or the long form. */
export type FieldDeclaration =
  | string
  | { type: string; required?: boolean; items?: string; values?: readonly (string | number | boolean)[] };

/** The fields of an app's collections and event types. */
export interface Schema {
  app: string;
  revision: number;
  collections?: Record<string, Record<string, FieldDeclaration>>;
  streams?: Record<string, Record<string, Record<string, FieldDeclaration>>>;
}

/** Operations that turn a schema into `to`: a schema, or the CID of an installed one. */
export interface Lens {
  to: Schema | string;
  ops?: readonly (
    | { rename: readonly string[] }
    | { in: string; move: readonly string[] }
    | { in: string; map: string; values: readonly (readonly (string | number | boolean)[])[] }
    | { in: string; add: string; default?: unknown }
    | { in: string; hide: string; default?: unknown }
    | { in: string; first: string }
    | { in: string; wrap: string }
  )[];
}

export interface ConnectOptions {
  schema?: Schema;
  lenses?: readonly Lens[];
}

export interface EmitOptions {
  /** Selects the state that the event changes. The default is `''`. */
  key?: string;
}

/** An app's events. `E` maps each event type to its data. */
export class Stream<E = Record<string, Value>> {
  private constructor();
  readonly app: string;
  readonly name: string;
  /** Appends an event, and resolves with its id once it is durable on this device. */
  emit<T extends keyof E & string>(type: T, data?: E[T], options?: EmitOptions): Promise<string>;
}

export interface Rejection {
  readonly rejected: string;
}

export interface ReducerEvent<D = unknown> {
  app: string;
  stream: string;
  id: string;
  type: string;
  key: string;
  data: D;
  /** The member id in a space, otherwise the device id. */
  author: string;
  /** The author's clock. */
  time: Date;
  /** Return the result to skip this event. */
  reject(reason: string): Rejection;
}

export interface Reducer<S, E> {
  /** Identifies the cache and compacted states. */
  name: string;
  /** Increase it whenever the behavior changes, so that cached states are replayed. */
  version: number;
  from: readonly Stream<E>[];
  init: S;
  /** Deterministic, synchronous handlers. They can change `state` in place, but must return it. */
  on: { [T in keyof E]?: (state: S, event: ReducerEvent<E[T]>) => S | Rejection };
  /** Converts a state that another version compacted. */
  migrate?(state: unknown, version: number): S | undefined;
}

export interface WasmReducer<E> {
  /** The module, or the CID of one that is installed in the first stream's app. */
  wasm: string | Uint8Array | ArrayBuffer;
  /** Defaults to the installed reducer's name, or else the CID. */
  name?: string;
  from: readonly Stream<E>[];
  /** The deadline for each event. The default is 5,000. */
  timeoutMs?: number;
}

export interface SkippedEvent {
  stream: string;
  id: string;
  reason: string;
}

export interface Reduced<S> {
  /** The state of events without a key. */
  state: S;
  /** The states by key. Later results update this map in place. */
  states: ReadonlyMap<string, S>;
  /** Number of included events that are not committed yet, and can still be reordered. */
  pending: number;
  /** The latest rejected events. */
  skipped: SkippedEvent[];
  /** Number of committed events folded since `reduce()`. The rest came from the cache. */
  applied: number;
}

export interface Reduction<S> {
  /** Folds the events that this device has now. */
  get(): Promise<Reduced<S>>;
  /** Calls `listener` now and after each change, until an error or until the result is called. */
  watch(listener: (result: Reduced<S>) => void, fail?: (error: RhizomeError) => void): () => void;
  /** Replays all committed events, and compares the result with the incremental states. */
  verify(): Promise<{ ok: boolean; hash: string }>;
  /** Replaces the committed events with their states on all devices. Resolves with their number. */
  compact(): Promise<number>;
  /** Stops all listeners and the module's worker. */
  close(): Promise<void>;
}

/** Folds streams of any apps and spaces into live states. */
export function reduce<S = unknown, E = Record<string, Value>>(reducer: Reducer<S, E> | WasmReducer<E>): Reduction<S>;

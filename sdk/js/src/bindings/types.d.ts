import type { Document, RhizomeError } from '../index.js';

export type Fail = (error: RhizomeError) => void;

export interface Watchable<T> {
  watch(listener: (value: T) => void, fail: Fail): () => void;
}

/** A document reference or a query. */
export interface Source extends Watchable<Document | undefined | { docs: Document[] }> {
  path: string;
  selection?(): string;
  isEqual(other: unknown): boolean;
}

/** A changing value, in the form that each framework adapts. Creating one has no side effects. */
export interface Live<T> {
  initial: T;
  watch(publish: (value: T) => void): (() => void) | undefined;
}

export interface Reading {
  /** No result has arrived yet. */
  isLoading: boolean;
  /** Why the listener ended. With `data-loss`, the last result stays. */
  error: RhizomeError | undefined;
}

export interface ReductionState<S> extends Reading {
  /** The state of events without a key; `undefined` while loading or after an error. */
  state: S | undefined;
  /** The states by key, in a new map for each result. */
  states: ReadonlyMap<string, S>;
  pending: number;
  skipped: import('../index.js').SkippedEvent[];
}

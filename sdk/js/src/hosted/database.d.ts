// The types of `firebase/database`.

import type { FirebaseApp } from '../firestore/app.js';

type Bound = number | string | boolean | null;
type Priority = string | number | null;

/* eslint-disable-next-line @typescript-eslint/no-explicit-any -- Firebase's values are untyped. */
type Untyped = any;

export type Unsubscribe = () => void;

export class Database {
  private constructor();
  readonly app: FirebaseApp;
  readonly type: 'database';
}

export interface Query {
  readonly ref: DatabaseReference;
  isEqual(other: Query | null): boolean;
  toJSON(): string;
}

export interface DatabaseReference extends Query {
  readonly key: string | null;
  readonly parent: DatabaseReference | null;
  readonly root: DatabaseReference;
}

export interface ThenableReference
  extends DatabaseReference, Pick<Promise<DatabaseReference>, 'then' | 'catch'> {
  readonly key: string;
}

export class DataSnapshot {
  private constructor();
  readonly ref: DatabaseReference;
  readonly key: string | null;
  readonly priority: Priority;
  readonly size: number;
  child(path: string): DataSnapshot;
  exists(): boolean;
  exportVal(): Untyped;
  forEach(action: (child: DataSnapshot & { key: string }) => boolean | void): boolean;
  hasChild(path: string): boolean;
  hasChildren(): boolean;
  toJSON(): object | null;
  val(): Untyped;
}

export class TransactionResult {
  private constructor();
  readonly committed: boolean;
  readonly snapshot: DataSnapshot;
}

export class QueryConstraint {
  private constructor();
  readonly type: string;
}

export function getDatabase(app?: FirebaseApp, url?: string): Database;
export function ref(database: Database, path?: string): DatabaseReference;
export function refFromURL(database: Database, url: string): DatabaseReference;
export function child(parent: DatabaseReference, path: string): DatabaseReference;
export function query(base: Query, ...constraints: QueryConstraint[]): Query;
export function startAt(value?: Bound, key?: string): QueryConstraint;
export const startAfter: typeof startAt;
export const endAt: typeof startAt;
export const endBefore: typeof startAt;
export const equalTo: typeof startAt;
export function limitToFirst(limit: number): QueryConstraint;
export const limitToLast: typeof limitToFirst;
export function orderByChild(path: string): QueryConstraint;
export function orderByKey(): QueryConstraint;
export const orderByPriority: typeof orderByKey;
export const orderByValue: typeof orderByKey;
export function serverTimestamp(): object;
export function increment(delta: number): object;
export function onDisconnect(reference: DatabaseReference): OnDisconnect;

// These reject with `database/unimplemented`; `push` only if it has a value.
export function get(query: Query): Promise<DataSnapshot>;
export function push(parent: DatabaseReference, value?: unknown): ThenableReference;
export function remove(reference: DatabaseReference): Promise<void>;
export function set(reference: DatabaseReference, value: unknown): Promise<void>;
export function setPriority(reference: DatabaseReference, priority: Priority): Promise<void>;
export function setWithPriority(
  reference: DatabaseReference,
  value: unknown,
  priority: Priority,
): Promise<void>;
export function update(reference: DatabaseReference, values: object): Promise<void>;
export function runTransaction(
  reference: DatabaseReference,
  change: (current: Untyped) => unknown,
  options?: object,
): Promise<TransactionResult>;
export class OnDisconnect {
  private constructor();
  cancel(): Promise<void>;
  remove(): Promise<void>;
  set(value: unknown): Promise<void>;
  setWithPriority(value: unknown, priority: Priority): Promise<void>;
  update(values: object): Promise<void>;
}

/** Passes `database/unimplemented` to `cancel`. Without that callback, it logs one warning. */
export function onValue(
  query: Query,
  next: (snapshot: DataSnapshot, previousKey?: string | null) => unknown,
  cancel?: ((error: Error) => unknown) | { onlyOnce?: boolean },
  options?: { onlyOnce?: boolean },
): Unsubscribe;
export const onChildAdded: typeof onValue;
export const onChildChanged: typeof onValue;
export const onChildMoved: typeof onValue;
export const onChildRemoved: typeof onValue;

// These are accepted and have no effect.
export function connectDatabaseEmulator(
  database: Database,
  host: string,
  port: number,
  options?: object,
): void;
export function enableLogging(logger: boolean | ((line: string) => unknown), keep?: boolean): void;
export function forceLongPolling(): void;
export function forceWebSockets(): void;
export function goOffline(database: Database): void;
export function goOnline(database: Database): void;
export function off(query: Query, event?: string, listener?: unknown): void;

// Keeps the declarations without `export` private.
export {};

// The types of `firebase/data-connect`.

import { type FirebaseApp, FirebaseError } from '../firestore/app.js';

type Enumeration = Readonly<Record<string, string>>;

export interface ConnectorConfig {
  location: string;
  connector: string;
  service: string;
}

export interface QueryRef<Data, Variables> {
  name: string;
  variables: Variables;
  refType: string;
  dataConnect: DataConnect;
  /** Carries the type only. */
  __data?: Data;
}

export interface QueryResult<Data, Variables> {
  data: Data;
  source: 'CACHE' | 'SERVER';
  fetchTime: string;
  ref: QueryRef<Data, Variables>;
}

export type MutationRef<Data, Variables> = QueryRef<Data, Variables>;
export type MutationResult<Data, Variables> = QueryResult<Data, Variables>;
export type QueryPromise<Data, Variables> = Promise<QueryResult<Data, Variables>>;
export type MutationPromise<Data, Variables> = QueryPromise<Data, Variables>;
export interface ExecuteQueryOptions {
  fetchPolicy: string;
}

export class DataConnect {
  private constructor();
  readonly app: FirebaseApp;
}
export class DataConnectError extends FirebaseError {}
export class DataConnectOperationError extends DataConnectError {}

export const MUTATION_STR: 'mutation';
export const QUERY_STR: 'query';
export const SOURCE_CACHE: 'CACHE';
export const SOURCE_SERVER: 'SERVER';
export const CallerSdkTypeEnum: Enumeration;
export const Code: Enumeration;
export const QueryFetchPolicy: Enumeration;
export const StorageType: Enumeration;

export function getDataConnect(first: FirebaseApp | ConnectorConfig, ...more: object[]): DataConnect;
export function queryRef<Data, Variables = undefined>(
  dataConnect: DataConnect,
  name: string,
  variables?: Variables,
): QueryRef<Data, Variables>;
export const mutationRef: typeof queryRef;
export function toQueryRef<Data, Variables>(saved: object): QueryRef<Data, Variables>;
/** For generated clients. */
export function validateArgs<Variables>(
  connector: ConnectorConfig,
  ...given: unknown[]
): { dc: DataConnect; vars: Variables; options?: ExecuteQueryOptions };
export const validateArgsWithOptions: typeof validateArgs;

// These reject with `data-connect/unimplemented`.
export function executeQuery<Data, Variables>(
  query: QueryRef<Data, Variables>,
  options?: ExecuteQueryOptions,
): QueryPromise<Data, Variables>;
export const executeMutation: typeof executeQuery;

/** Passes `data-connect/unimplemented` to the error callback. Without one, it logs one warning. */
export function subscribe<Data, Variables>(
  query: QueryRef<Data, Variables>,
  observer:
    | ((result: QueryResult<Data, Variables>) => void)
    | { onNext?(result: QueryResult<Data, Variables>): void; onErr?(error: Error): void },
  onError?: (error: Error) => void,
): () => void;

// These are accepted and have no effect.
export function connectDataConnectEmulator(
  dataConnect: DataConnect,
  host: string,
  port?: number,
  isSecure?: boolean,
): void;
export function makeMemoryCacheProvider(): object;
export function setLogLevel(level: string): void;
export function terminate(dataConnect: DataConnect): Promise<void>;

// Keeps the declarations without `export` private.
export {};

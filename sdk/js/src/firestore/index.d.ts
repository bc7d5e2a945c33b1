// The types of `firebase/firestore`, for which apps were written, and of what pods have beside them. `T` is a
// document as an app has it, `D` as it is stored: they differ where a converter stands between.
import { type FirebaseApp, FirebaseError } from './app.js';
import type { PartialWithFieldValue, UpdateData, WithFieldValue } from './fields.js';

export * from './fields.js';

export interface DocumentData {
  [field: string]: any;
}

// Instances

export class Firestore {
  private constructor();
  type: 'firestore-lite' | 'firestore';
  get app(): FirebaseApp;
  toJSON(): object;
}

export interface FirestoreSettings {
  localCache?: FirestoreLocalCache;
  ignoreUndefinedProperties?: boolean;
  /** When promises of writes resolve: at commit, as Firestore's do, or once they are durable on this device. */
  writeAck?: 'committed' | 'local';
  /** Keeps the documents in a shared space, given its name, its id, or an invite link to join it with. */
  space?: string;
  /** The name that other members see, if `space` is a link. */
  memberName?: string;
  /**
   * The form of `getDownloadURL` results. By default they are short in a page with the service
   * worker, and in Node for files over 750 KiB.
   */
  downloadUrls?: 'short' | 'data';
  cacheSizeBytes?: number;
  host?: string;
  ssl?: boolean;
  experimentalForceLongPolling?: boolean;
  experimentalAutoDetectLongPolling?: boolean;
  experimentalLongPollingOptions?: ExperimentalLongPollingOptions;
}

export interface ExperimentalLongPollingOptions {
  timeoutSeconds?: number;
}

export function initializeFirestore(app: FirebaseApp, settings: FirestoreSettings, databaseId?: string): Firestore;
export function getFirestore(app: FirebaseApp, databaseId?: string): Firestore;
export function getFirestore(databaseId?: string): Firestore;
export function terminate(firestore: Firestore): Promise<void>;
export function enableNetwork(firestore: Firestore): Promise<void>;
export function disableNetwork(firestore: Firestore): Promise<void>;
export function waitForPendingWrites(firestore: Firestore): Promise<void>;

export type FirestoreLocalCache = MemoryLocalCache | PersistentLocalCache;

export interface MemoryLocalCache {
  kind: 'memory';
}

export interface PersistentLocalCache {
  kind: 'persistent';
}

export interface MemoryCacheSettings {
  garbageCollector?: MemoryGarbageCollector;
}

export interface PersistentCacheSettings {
  /** In Node, the folder of the documents. */
  folder?: string;
  cacheSizeBytes?: number;
  tabManager?: PersistentTabManager;
}

/** Documents in memory, gone with the last instance that has them. */
export function memoryLocalCache(settings?: MemoryCacheSettings): MemoryLocalCache;
/** Documents that stay: in a browser's storage, in Node in a folder. */
export function persistentLocalCache(settings?: PersistentCacheSettings): PersistentLocalCache;

// Where documents are

export class Query<T = DocumentData, D extends DocumentData = DocumentData> {
  protected constructor();
  readonly converter: FirestoreDataConverter<T, D> | null;
  readonly type: 'query' | 'collection';
  readonly firestore: Firestore;
  withConverter(converter: null): Query<DocumentData, DocumentData>;
  withConverter<U, E extends DocumentData = DocumentData>(converter: FirestoreDataConverter<U, E>): Query<U, E>;
}

export class CollectionReference<T = DocumentData, D extends DocumentData = DocumentData> extends Query<T, D> {
  private constructor();
  readonly type: 'collection';
  get id(): string;
  get path(): string;
  get parent(): DocumentReference<DocumentData, DocumentData> | null;
  withConverter<U, E extends DocumentData = DocumentData>(
    converter: FirestoreDataConverter<U, E>,
  ): CollectionReference<U, E>;
  withConverter(converter: null): CollectionReference<DocumentData, DocumentData>;
}

export class DocumentReference<T = DocumentData, D extends DocumentData = DocumentData> {
  private constructor();
  readonly converter: FirestoreDataConverter<T, D> | null;
  readonly type: 'document';
  readonly firestore: Firestore;
  get id(): string;
  get path(): string;
  get parent(): CollectionReference<T, D>;
  withConverter<U, E extends DocumentData = DocumentData>(
    converter: FirestoreDataConverter<U, E>,
  ): DocumentReference<U, E>;
  withConverter(converter: null): DocumentReference<DocumentData, DocumentData>;
  toJSON(): object;
  static fromJSON(firestore: Firestore, json: object): DocumentReference;
  static fromJSON<U, E extends DocumentData = DocumentData>(
    firestore: Firestore,
    json: object,
    converter: FirestoreDataConverter<U, E>,
  ): DocumentReference<U, E>;
}

export function collection(
  parent: Firestore | CollectionReference<any, any> | DocumentReference<any, any>,
  path: string,
  ...pathSegments: string[]
): CollectionReference<DocumentData, DocumentData>;
export function collectionGroup(firestore: Firestore, collectionId: string): Query<DocumentData, DocumentData>;
export function doc<T, D extends DocumentData>(
  collection: CollectionReference<T, D>,
  path?: string,
  ...pathSegments: string[]
): DocumentReference<T, D>;
export function doc(
  parent: Firestore | DocumentReference<any, any>,
  path: string,
  ...pathSegments: string[]
): DocumentReference<DocumentData, DocumentData>;

type Reference<T, D extends DocumentData> = DocumentReference<T, D> | CollectionReference<T, D>;

export function refEqual<T, D extends DocumentData>(left: Reference<T, D>, right: Reference<T, D>): boolean;
export function queryEqual<T, D extends DocumentData>(left: Query<T, D>, right: Query<T, D>): boolean;

export interface FirestoreDataConverter<T, D extends DocumentData = DocumentData> {
  toFirestore(modelObject: WithFieldValue<T>): WithFieldValue<D>;
  toFirestore(modelObject: PartialWithFieldValue<T>, options: SetOptions): PartialWithFieldValue<D>;
  fromFirestore(snapshot: QueryDocumentSnapshot<DocumentData, DocumentData>, options?: SnapshotOptions): T;
}

// Queries

export type OrderByDirection = 'desc' | 'asc';
export type WhereFilterOp =
  | '<' | '<=' | '==' | '!=' | '>=' | '>'
  | 'array-contains' | 'in' | 'array-contains-any' | 'not-in';
export type QueryConstraintType =
  | 'where' | 'orderBy' | 'limit' | 'limitToLast' | 'startAt' | 'startAfter' | 'endAt' | 'endBefore';

export abstract class QueryConstraint {
  abstract readonly type: QueryConstraintType;
}
export class QueryFieldFilterConstraint extends QueryConstraint {
  readonly type: 'where';
}
export class QueryCompositeFilterConstraint {
  readonly type: 'or' | 'and';
}
export class QueryOrderByConstraint extends QueryConstraint {
  readonly type: 'orderBy';
}
export class QueryLimitConstraint extends QueryConstraint {
  readonly type: 'limit' | 'limitToLast';
}
export class QueryStartAtConstraint extends QueryConstraint {
  readonly type: 'startAt' | 'startAfter';
}
export class QueryEndAtConstraint extends QueryConstraint {
  readonly type: 'endBefore' | 'endAt';
}
export type QueryFilterConstraint = QueryFieldFilterConstraint | QueryCompositeFilterConstraint;
export type QueryNonFilterConstraint =
  | QueryOrderByConstraint
  | QueryLimitConstraint
  | QueryStartAtConstraint
  | QueryEndAtConstraint;

export function query<T, D extends DocumentData>(
  query: Query<T, D>,
  compositeFilter: QueryCompositeFilterConstraint,
  ...queryConstraints: QueryNonFilterConstraint[]
): Query<T, D>;
export function query<T, D extends DocumentData>(
  query: Query<T, D>,
  ...queryConstraints: QueryConstraint[]
): Query<T, D>;
export function where(field: string | FieldPath, op: WhereFilterOp, value: unknown): QueryFieldFilterConstraint;
export function and(...filters: QueryFilterConstraint[]): QueryCompositeFilterConstraint;
export function or(...filters: QueryFilterConstraint[]): QueryCompositeFilterConstraint;
export function orderBy(field: string | FieldPath, direction?: OrderByDirection): QueryOrderByConstraint;
export function limit(limit: number): QueryLimitConstraint;
export function limitToLast(limit: number): QueryLimitConstraint;

/** Takes a document of the result, or values of the fields that order it. */
interface Cursor<Constraint> {
  <T, D extends DocumentData>(document: DocumentSnapshot<T, D>): Constraint;
  (...values: unknown[]): Constraint;
}

export const startAt: Cursor<QueryStartAtConstraint>;
export const startAfter: Cursor<QueryStartAtConstraint>;
export const endAt: Cursor<QueryEndAtConstraint>;
export const endBefore: Cursor<QueryEndAtConstraint>;
export function documentId(): FieldPath;

// Writing

export type SetOptions = { readonly merge?: boolean } | { readonly mergeFields?: Array<string | FieldPath> };

/** The reference says what `T` is, and the data do not: `NoInfer`, also for TypeScript before 5.4. */
type Given<T> = [T][T extends unknown ? 0 : never];

export function setDoc<T, D extends DocumentData>(ref: DocumentReference<T, D>, data: WithFieldValue<T>): Promise<void>;
export function setDoc<T, D extends DocumentData>(
  ref: DocumentReference<T, D>,
  data: PartialWithFieldValue<Given<T>>,
  options: SetOptions,
): Promise<void>;
export function addDoc<T, D extends DocumentData>(
  collection: CollectionReference<T, D>,
  data: WithFieldValue<T>,
): Promise<DocumentReference<T, D>>;
export function updateDoc<T, D extends DocumentData>(
  ref: DocumentReference<T, D>,
  data: UpdateData<Given<D>>,
): Promise<void>;
export function updateDoc<T, D extends DocumentData>(
  ref: DocumentReference<T, D>,
  field: string | FieldPath,
  value: unknown,
  ...moreFieldsAndValues: unknown[]
): Promise<void>;
export function deleteDoc<T, D extends DocumentData>(ref: DocumentReference<T, D>): Promise<void>;

/** What batches and transactions have in common. */
declare class Writes {
  set<T, D extends DocumentData>(ref: DocumentReference<T, D>, data: WithFieldValue<T>): this;
  set<T, D extends DocumentData>(
    ref: DocumentReference<T, D>,
    data: PartialWithFieldValue<Given<T>>,
    options: SetOptions,
  ): this;
  update<T, D extends DocumentData>(ref: DocumentReference<T, D>, data: UpdateData<Given<D>>): this;
  update<T, D extends DocumentData>(
    ref: DocumentReference<T, D>,
    field: string | FieldPath,
    value: unknown,
    ...moreFieldsAndValues: unknown[]
  ): this;
  delete<T, D extends DocumentData>(ref: DocumentReference<T, D>): this;
}

export class WriteBatch extends Writes {
  private constructor();
  commit(): Promise<void>;
}

export class Transaction extends Writes {
  private constructor();
  get<T, D extends DocumentData>(ref: DocumentReference<T, D>): Promise<DocumentSnapshot<T, D>>;
}

export interface TransactionOptions {
  readonly maxAttempts?: number;
}

export function writeBatch(firestore: Firestore): WriteBatch;
export function runTransaction<R>(
  firestore: Firestore,
  updateFunction: (transaction: Transaction) => Promise<R>,
  options?: TransactionOptions,
): Promise<R>;

// Reading

export interface SnapshotOptions {
  readonly serverTimestamps?: 'estimate' | 'previous' | 'none';
}

export class SnapshotMetadata {
  private constructor();
  readonly hasPendingWrites: boolean;
  readonly fromCache: boolean;
  isEqual(other: SnapshotMetadata): boolean;
}

export class DocumentSnapshot<T = DocumentData, D extends DocumentData = DocumentData> {
  protected constructor();
  readonly metadata: SnapshotMetadata;
  get id(): string;
  get ref(): DocumentReference<T, D>;
  exists(): this is QueryDocumentSnapshot<T, D>;
  data(options?: SnapshotOptions): T | undefined;
  get(fieldPath: string | FieldPath, options?: SnapshotOptions): any;
  toJSON(): object;
}

export class QueryDocumentSnapshot<
  T = DocumentData,
  D extends DocumentData = DocumentData,
> extends DocumentSnapshot<T, D> {
  data(options?: SnapshotOptions): T;
}

export type DocumentChangeType = 'added' | 'removed' | 'modified';

export interface DocumentChange<T = DocumentData, D extends DocumentData = DocumentData> {
  readonly type: DocumentChangeType;
  readonly doc: QueryDocumentSnapshot<T, D>;
  readonly oldIndex: number;
  readonly newIndex: number;
}

export class QuerySnapshot<T = DocumentData, D extends DocumentData = DocumentData> {
  private constructor();
  readonly metadata: SnapshotMetadata;
  readonly query: Query<T, D>;
  get docs(): Array<QueryDocumentSnapshot<T, D>>;
  get size(): number;
  get empty(): boolean;
  forEach(callback: (result: QueryDocumentSnapshot<T, D>) => void, thisArg?: unknown): void;
  docChanges(options?: SnapshotListenOptions): Array<DocumentChange<T, D>>;
  toJSON(): object;
}

type Snapshot<T, D extends DocumentData> = DocumentSnapshot<T, D> | QuerySnapshot<T, D>;

export function snapshotEqual<T, D extends DocumentData>(left: Snapshot<T, D>, right: Snapshot<T, D>): boolean;

type GetDoc = <T, D extends DocumentData>(ref: DocumentReference<T, D>) => Promise<DocumentSnapshot<T, D>>;
type GetDocs = <T, D extends DocumentData>(query: Query<T, D>) => Promise<QuerySnapshot<T, D>>;

export const getDoc: GetDoc;
export const getDocFromCache: GetDoc;
export const getDocFromServer: GetDoc;
export const getDocs: GetDocs;
export const getDocsFromCache: GetDocs;
export const getDocsFromServer: GetDocs;

// Listening

export type ListenSource = 'default' | 'cache';

export interface SnapshotListenOptions {
  readonly includeMetadataChanges?: boolean;
  readonly source?: ListenSource;
}

export interface Unsubscribe {
  (): void;
}

interface Observer<S> {
  next?: (snapshot: S) => void;
  error?: (error: FirestoreError) => void;
  complete?: () => void;
}

type OnError = (error: FirestoreError) => void;

export function onSnapshot<T, D extends DocumentData>(
  reference: DocumentReference<T, D>,
  observer: Observer<DocumentSnapshot<T, D>>,
): Unsubscribe;
export function onSnapshot<T, D extends DocumentData>(
  reference: DocumentReference<T, D>,
  options: SnapshotListenOptions,
  observer: Observer<DocumentSnapshot<T, D>>,
): Unsubscribe;
export function onSnapshot<T, D extends DocumentData>(
  reference: DocumentReference<T, D>,
  onNext: (snapshot: DocumentSnapshot<T, D>) => void,
  onError?: OnError,
  onCompletion?: () => void,
): Unsubscribe;
export function onSnapshot<T, D extends DocumentData>(
  reference: DocumentReference<T, D>,
  options: SnapshotListenOptions,
  onNext: (snapshot: DocumentSnapshot<T, D>) => void,
  onError?: OnError,
  onCompletion?: () => void,
): Unsubscribe;
export function onSnapshot<T, D extends DocumentData>(
  query: Query<T, D>,
  observer: Observer<QuerySnapshot<T, D>>,
): Unsubscribe;
export function onSnapshot<T, D extends DocumentData>(
  query: Query<T, D>,
  options: SnapshotListenOptions,
  observer: Observer<QuerySnapshot<T, D>>,
): Unsubscribe;
export function onSnapshot<T, D extends DocumentData>(
  query: Query<T, D>,
  onNext: (snapshot: QuerySnapshot<T, D>) => void,
  onError?: OnError,
  onCompletion?: () => void,
): Unsubscribe;
export function onSnapshot<T, D extends DocumentData>(
  query: Query<T, D>,
  options: SnapshotListenOptions,
  onNext: (snapshot: QuerySnapshot<T, D>) => void,
  onError?: OnError,
  onCompletion?: () => void,
): Unsubscribe;

export function onSnapshotsInSync(firestore: Firestore, observer: Observer<void> | (() => void)): Unsubscribe;

// Numbers

export type AggregateType = 'count' | 'avg' | 'sum';

export class AggregateField<N> {
  readonly type: 'AggregateField';
  readonly aggregateType: AggregateType;
}

export type AggregateFieldType = AggregateField<number> | AggregateField<number | null>;

export interface AggregateSpec {
  [field: string]: AggregateFieldType;
}

export type AggregateSpecData<S extends AggregateSpec> = {
  [P in keyof S]: S[P] extends AggregateField<infer N> ? N : never;
};

export class AggregateQuerySnapshot<S extends AggregateSpec, T = DocumentData, D extends DocumentData = DocumentData> {
  private constructor();
  readonly type: 'AggregateQuerySnapshot';
  readonly query: Query<T, D>;
  data(): AggregateSpecData<S>;
}

type GetAggregate = <S extends AggregateSpec, T, D extends DocumentData>(
  query: Query<T, D>,
  aggregateSpec: S,
) => Promise<AggregateQuerySnapshot<S, T, D>>;
type GetCount = <T, D extends DocumentData>(
  query: Query<T, D>,
) => Promise<AggregateQuerySnapshot<{ count: AggregateField<number> }, T, D>>;

export const getAggregateFromServer: GetAggregate;
export const getCountFromServer: GetCount;
/** As those, of what is known on this device. */
export const getAggregateFromCache: GetAggregate;
export const getCountFromCache: GetCount;

export function count(): AggregateField<number>;
export function sum(field: string | FieldPath): AggregateField<number>;
export function average(field: string | FieldPath): AggregateField<number | null>;
export function aggregateFieldEqual(left: AggregateField<unknown>, right: AggregateField<unknown>): boolean;
export function aggregateQuerySnapshotEqual<S extends AggregateSpec, T, D extends DocumentData>(
  left: AggregateQuerySnapshot<S, T, D>,
  right: AggregateQuerySnapshot<S, T, D>,
): boolean;

// Values

export class FieldPath {
  constructor(...fieldNames: string[]);
  isEqual(other: FieldPath): boolean;
}

export abstract class FieldValue {
  private constructor();
  abstract isEqual(other: FieldValue): boolean;
}

export function deleteField(): FieldValue;
export function serverTimestamp(): FieldValue;
export function increment(n: number): FieldValue;
export function minimum(n: number): FieldValue;
export function maximum(n: number): FieldValue;
export function arrayUnion(...elements: unknown[]): FieldValue;
export function arrayRemove(...elements: unknown[]): FieldValue;

export class Timestamp {
  constructor(seconds: number, nanoseconds: number);
  readonly seconds: number;
  readonly nanoseconds: number;
  static now(): Timestamp;
  static fromDate(date: Date): Timestamp;
  static fromMillis(milliseconds: number): Timestamp;
  /** Of a `Temporal.Instant`, and as one. */
  static fromInstant(instant: { readonly epochNanoseconds: bigint }): Timestamp;
  toInstant(): any;
  toDate(): Date;
  toMillis(): number;
  isEqual(other: Timestamp): boolean;
  toString(): string;
  toJSON(): { seconds: number; nanoseconds: number; type: string };
  static fromJSON(json: object): Timestamp;
  valueOf(): string;
}

export class GeoPoint {
  constructor(latitude: number, longitude: number);
  get latitude(): number;
  get longitude(): number;
  isEqual(other: GeoPoint): boolean;
  toJSON(): { latitude: number; longitude: number; type: string };
  static fromJSON(json: object): GeoPoint;
}

export class Bytes {
  private constructor();
  static fromBase64String(base64: string): Bytes;
  static fromUint8Array(array: Uint8Array): Bytes;
  toBase64(): string;
  toUint8Array(): Uint8Array;
  toString(): string;
  isEqual(other: Bytes): boolean;
  toJSON(): object;
  static fromJSON(json: object): Bytes;
}

export class VectorValue {
  private constructor();
  toArray(): number[];
  isEqual(other: VectorValue): boolean;
  toJSON(): object;
  static fromJSON(json: object): VectorValue;
}

export function vector(values?: number[]): VectorValue;

// Errors

export type FirestoreErrorCode =
  | 'cancelled' | 'unknown' | 'invalid-argument' | 'deadline-exceeded' | 'not-found' | 'already-exists'
  | 'permission-denied' | 'resource-exhausted' | 'failed-precondition' | 'aborted' | 'out-of-range'
  | 'unimplemented' | 'internal' | 'unavailable' | 'data-loss' | 'unauthenticated';

export class FirestoreError extends FirebaseError {
  private constructor();
  readonly code: FirestoreErrorCode;
  /** What the pod calls it (`RZ-0104`), and what helps. */
  readonly id?: string;
  readonly hint?: string;
}

// What comes from elsewhere

export type TaskState = 'Error' | 'Running' | 'Success';

export interface LoadBundleTaskProgress {
  documentsLoaded: number;
  totalDocuments: number;
  bytesLoaded: number;
  totalBytes: number;
  taskState: TaskState;
}

export class LoadBundleTask implements PromiseLike<LoadBundleTaskProgress> {
  private constructor();
  onProgress(
    next?: (progress: LoadBundleTaskProgress) => unknown,
    error?: (error: Error) => unknown,
    complete?: () => void,
  ): void;
  catch<R>(onRejected: (error: Error) => R | PromiseLike<R>): Promise<R | LoadBundleTaskProgress>;
  then<R, S>(
    onFulfilled?: (progress: LoadBundleTaskProgress) => R | PromiseLike<R>,
    onRejected?: (error: Error) => S | PromiseLike<S>,
  ): Promise<R | S>;
}

export function loadBundle(
  firestore: Firestore,
  bundleData: ReadableStream<Uint8Array> | ArrayBuffer | string,
  /** `allowOtherProject` imports a bundle that was built for another project or database. */
  options?: { allowOtherProject?: boolean },
): LoadBundleTask;
export function namedQuery(firestore: Firestore, name: string): Promise<Query | null>;

export function documentSnapshotFromJSON<T = DocumentData, D extends DocumentData = DocumentData>(
  firestore: Firestore,
  json: object,
  converter?: FirestoreDataConverter<T, D>,
): DocumentSnapshot<T, D>;
export function querySnapshotFromJSON<T = DocumentData, D extends DocumentData = DocumentData>(
  firestore: Firestore,
  json: object,
  converter?: FirestoreDataConverter<T, D>,
): QuerySnapshot<T, D>;

/** Takes what `onSnapshot` takes behind the snapshot, and then a converter. */
export function onSnapshotResume(firestore: Firestore, snapshotJson: object, ...rest: any[]): Unsubscribe;

// What is accepted, and of no use here

export interface PersistentSingleTabManager {
  kind: 'persistentSingleTab';
}
export interface PersistentMultipleTabManager {
  kind: 'PersistentMultipleTab';
}
export interface PersistentSingleTabManagerSettings {
  forceOwnership?: boolean;
}
export type PersistentTabManager = PersistentSingleTabManager | PersistentMultipleTabManager;
export interface MemoryEagerGarbageCollector {
  kind: 'memoryEager';
}
export interface MemoryLruGarbageCollector {
  kind: 'memoryLru';
}
export type MemoryGarbageCollector = MemoryEagerGarbageCollector | MemoryLruGarbageCollector;
export interface PersistenceSettings {
  forceOwnership?: boolean;
}
export interface IndexField {
  readonly fieldPath: string;
  readonly arrayConfig?: 'CONTAINS';
  readonly order?: 'ASCENDING' | 'DESCENDING';
  [key: string]: unknown;
}
export interface Index {
  readonly collectionGroup: string;
  readonly fields?: IndexField[];
  [key: string]: unknown;
}
export interface IndexConfiguration {
  readonly indexes?: Index[];
  [key: string]: unknown;
}
export class PersistentCacheIndexManager {
  private constructor();
  readonly type: 'PersistentCacheIndexManager';
}

export const CACHE_SIZE_UNLIMITED: -1;
export function persistentSingleTabManager(settings?: PersistentSingleTabManagerSettings): PersistentSingleTabManager;
export function persistentMultipleTabManager(): PersistentMultipleTabManager;
export function memoryEagerGarbageCollector(): MemoryEagerGarbageCollector;
export function memoryLruGarbageCollector(settings?: { cacheSizeBytes?: number }): MemoryLruGarbageCollector;
/** Keeps the data and warns. With `erase`, deletes this device's whole pod; call `terminate` first. */
export function clearIndexedDbPersistence(firestore: Firestore, options?: { erase?: boolean }): Promise<void>;
export function enableIndexedDbPersistence(firestore: Firestore, settings?: PersistenceSettings): Promise<void>;
export function enableMultiTabIndexedDbPersistence(firestore: Firestore): Promise<void>;
export function setIndexConfiguration(firestore: Firestore, configuration: IndexConfiguration | string): Promise<void>;
export function getPersistentCacheIndexManager(firestore: Firestore): PersistentCacheIndexManager | null;
export function enablePersistentCacheIndexAutoCreation(manager: PersistentCacheIndexManager): void;
export function disablePersistentCacheIndexAutoCreation(manager: PersistentCacheIndexManager): void;
export function deleteAllPersistentCacheIndexes(manager: PersistentCacheIndexManager): void;
export function connectFirestoreEmulator(firestore: Firestore, host: string, port: number, options?: object): void;
export function setLogLevel(logLevel: LogLevel): void;
export type LogLevel = 'debug' | 'verbose' | 'info' | 'warn' | 'error' | 'silent';

export interface ChangePage<T = DocumentData, D extends DocumentData = DocumentData> {
  /** Each changed document once, in commit order. A deleted one does not `exist()`. */
  docs: DocumentSnapshot<T, D>[];
  /** Pass it as `after` to continue, on any device. */
  cursor: string;
  /** Whether further changes are available now. */
  more: boolean;
  /** The cursor belongs to another order, so the feed restarted. Discard derived data. */
  reset: boolean;
}

/** Not part of Firestore: a page of the documents that changed after a cursor, including late offline writes. */
export function getChanges<T, D extends DocumentData>(
  collection: CollectionReference<T, D>,
  options?: { after?: string | null; limit?: number },
): Promise<ChangePage<T, D>>;

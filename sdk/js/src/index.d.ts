import type { Account, SignInOptions } from './account/index.js';
import type { Files } from './files/index.js';
import type { Draft, Presence, Proposal, Proposals, Spaces } from './spaces/index.js';
import type { ConnectOptions, EmitOptions, Lens, Schema, Stream, reduce } from './views/index.js';

export * from './account/index.js';
export * from './files/index.js';
export * from './spaces/index.js';
export * from './views/index.js';

/** What a field may hold. Numbers without a fraction are integers; beyond 2^53 they are bigints. */
export type Value =
  | null
  | boolean
  | number
  | bigint
  | string
  | Date
  | Uint8Array
  | GeoPoint
  | Vector
  | DocumentRef<any>
  | Value[]
  | { [name: string]: any };

/** Stands where a value would, and changes the one that is there. */
export interface Operation {
  readonly tag: string;
}

/** Values that are one thing, and no map of others. */
type Whole = null | undefined | boolean | number | bigint | string | Date | Uint8Array | GeoPoint | Vector | DocumentRef<any>;

/** A field as it is written: operations may stand anywhere but in an array. */
type WrittenField<V, Rest> = 0 extends 1 & V
  ? any
  : Operation | (V extends Whole | readonly unknown[] ? V : Rest extends 'some' ? Merged<V> : Written<V>);

/** Fields as they are written. */
export type Written<T> = { [K in keyof T]: WrittenField<T[K], 'all'> };

/** Some fields, as they are merged into those that are there. */
export type Merged<T> = { [K in keyof T]?: WrittenField<T[K], 'some'> };

/** Some fields as they are changed, and others by names with dots. */
export type Changed<T> = Partial<Written<T>> | (Partial<Written<T>> & { [path: `${string}.${string}` | `\`${string}`]: any });

/**
 * How far a change has travelled. In a pod in JavaScript a document is `local` while a change of this
 * device has no place, `copied` while only those of others have none, and never `pinned`.
 */
export type Durability = 'local' | 'copied' | 'committed' | 'pinned';

export type Comparison =
  | '<' | '<=' | '==' | '!=' | '>=' | '>'
  | 'in' | 'not-in' | 'array-contains' | 'array-contains-any';

/** How a device becomes one of an identity that exists. */
export interface Invitation {
  /** Called with the identity's name once this device is approved, before its documents arrive. */
  onApproved?: (identityName: string) => void;
  /** Cancels linking, unless the other device has approved it already. */
  signal?: AbortSignal;
  /**
   * Lets a replica of another account enter this one, which takes over its documents and spaces.
   * Without it, that rejects with `failed-precondition`. Only for two accounts of one person.
   */
  merge?: boolean;
  /** The words that `rhizome device link` shows on another device. */
  code: string;
  /** What this device is called. */
  as?: string;
  /** Where the other pod is reached, if not on this computer: `ws://127.0.0.1:7717`. */
  address?: string;
  /** Gets six digits for the person to type on the other device. */
  showDigits(digits: string): void;
}

/** How this device stands to the others of its identity. */
export interface Status {
  /** With a device that takes part in deciding the order. */
  connected: boolean;
  /** Not connected, and others may still answer. Without either, this device is offline. */
  connecting: boolean;
  /** All that the others confirmed is here. */
  current: boolean;
  /** All that was written here is confirmed. */
  settled: boolean;
  /** The person removed this device. */
  removed: boolean;
  /** Why, if it was removed from a space. After a demotion, the device enrolls again by itself. */
  cause?: string;
  /** How many lies of other devices were caught. */
  alarms: number;
  /** Changes are missing because the storage is damaged: given up at opening, or waited for from other devices. */
  damaged: boolean;
  /** There if a reform went on from before the history that this device has: it hears nothing new until it is linked again. */
  overruled?: true;
  /** Present if this version of the SDK is too old to sync, or to apply further changes. */
  outdated?: true;
  /** The names of the devices and hosts that need an update to sync with this one, if there are any. */
  outdatedPeers?: string[];
  /** Present while the host refuses new attachments, or all writes, because the quota is used up. */
  hostFull?: true;
}

export class Rhizome {
  /**
   * Opens a pod, which is made if it is missing: in Node in a folder, in a browser in the site's storage, which its
   * tabs share. Without a name it is in memory.
   */
  static open(name?: string): Promise<Rhizome>;
  /** Opens a pod as a device of an identity that exists. A guest's data is carried over. */
  static join(name: string | undefined, invitation: Invitation): Promise<Rhizome>;
  /** Opens a pod as a new admin device of an account. A guest's data is carried over. */
  static signIn(name: string | undefined, options: SignInOptions): Promise<Rhizome>;
  /** Sign-up, recovery and devices, for users without a native pod. */
  readonly account: Account;
  /** The documents of an app, named like a domain. */
  connect(app: string, options?: ConnectOptions): Database;
  /** Folds streams of any apps and spaces into live states. */
  reduce: typeof reduce;
  /** Documents shared with other people. */
  readonly spaces: Spaces;
  /** Files in synced folders. */
  readonly files: Files;
  status(): Promise<Status>;
  /**
   * Calls `listener` with the status now and after each change; returns what ends that. `fail`
   * hears that a browser has lost the pod.
   */
  watchStatus(listener: (status: Status) => void, fail?: (error: RhizomeError) => void): () => void;
  /** Stores a file of up to 1 GiB on this device, and resolves with a reference to put in a document. */
  uploadAttachment(data: Blob | ArrayBuffer | ArrayBufferView | ReadableStream<Uint8Array>, options?: UploadOptions): Promise<Attachment>;
  /** Reads a file from this device or a connected one. Rejects with `unavailable` if none has it. */
  downloadAttachment(attachment: Attachment, options?: TransferOptions): Promise<Blob>;
  /** An attachment's contents, or a range of them, fetched as they are read. */
  streamAttachment(attachment: Attachment, options?: StreamOptions): ReadableStream<Uint8Array>;
  /** The number of uploads, private or in a space, that no other device has acknowledged yet. */
  pendingAttachments(): Promise<number>;
  /**
   * Permanently drops all earlier versions, on an unlinked device or an account's admin, and
   * resolves with the bytes freed. Warn the user and copy important data first:
   *
   * - An attachment is deleted if its only reference is inside a string or a compacted reducer
   *   state. Store the reference in a document field.
   * - An unsynced change on another device can refer to a deleted attachment. Let all devices sync.
   * - Other devices and the host wait 14 days by their own clocks, so a clock that jumps ahead
   *   deletes sooner.
   * - The index is verified by a replay, unless the history is corrupt.
   */
  forgetHistory(): Promise<number>;
  /**
   * Closes the pod and deletes this device's copy, with its keys and spaces. Other handles and tabs
   * then fail with `unauthenticated`. Unless `force` is set, it rejects and all stay open: with
   * `failed-precondition` if data exists only here, and with `aborted` if writes are in flight.
   */
  erase(options?: { force?: boolean }): Promise<void>;
  close(): Promise<void>;
}

/** A reference to a file. It is an ordinary field value, and contains the file's key. */
export type Attachment = {
  __blob__: { bytes: number; media_type: string; name?: string; link: Uint8Array; key: Uint8Array; depth: number };
};

export interface TransferOptions {
  signal?: AbortSignal;
  /** Called after each chunk of about 1 MB. The transfer pauses until a returned promise resolves. */
  onProgress?: (bytes: number, total: number) => unknown;
}

export interface StreamOptions extends TransferOptions {
  /** The offset of the first byte. */
  start?: number;
  /** The offset after the last byte. */
  end?: number;
}

/** For a stream, the total of `onProgress` is what has been read so far. `name` and `type` default to those of a `File` or `Blob`. */
export interface UploadOptions extends TransferOptions {
  name?: string;
  type?: string;
}

/** Asks the browser not to evict this site's storage. Resolves with whether it agreed; always `true` in Node. */
export function requestPersistentStorage(): Promise<boolean>;

/** What an app would like to use of the pod on this computer. */
export interface AccessRequest {
  /** Its name, like a domain: it sees documents of this name only. */
  app: string;
  /** Collections that it reads, and that it writes, too. Without any: all of its own. */
  read?: string[];
  write?: string[];
  /** Ids of spaces in which it wants the same access. `'own'` lets it create, join and manage spaces. */
  spaces?: string[];
  /** Where the pod lets apps in, if not at `http://127.0.0.1:7717`. */
  address?: string;
  /** What let it in before. Browsers keep that by themselves. */
  token?: string;
  /** Asks the person again, for what they did not allow. */
  renew?: boolean;
  /** Gets what the person types in a terminal to decide, `rhizome app connect`, and the code that is asked for there. */
  showCommand?(command: string, code: string): void;
}

/** Asks the person to let this app use documents of the pod on this computer, unless they did before. */
export function requestAccess(request: AccessRequest): Promise<Access>;

/** What a person lets an app use, which may be less than it asked for. */
export class Access {
  private constructor();
  readonly db: Database;
  /** The spaces that the app may use. */
  readonly spaces: Spaces;
  /** Files in the synced folders that the user granted with `rhizome app grant`. */
  readonly files: Files;
  /** What lets it in again: whoever has it may do the same. */
  readonly token: string;
  /** What may be done with a collection; `undefined`: nothing. */
  may(collection: string): 'read' | 'write' | undefined;
  /** Calls `listener` now and when the person sends the app away; returns what ends that. */
  watch(listener: () => void): () => void;
  /**
   * Ends the connection. The app stays let in. Unlike `Rhizome.close()` it finishes nothing: writes that are under way
   * are rejected, done or not, so await them first.
   */
  close(): void;
}

/** Loads the replica before it is needed, or from somewhere else. Only esbuild needs this. */
export function init(source?: string | URL | Response | ArrayBuffer | ArrayBufferView | WasmModule): Promise<void>;

/** A `WebAssembly.Module`, which the types of Node do not name. */
interface WasmModule {}

export class Database {
  readonly app: string;
  collection<T = Record<string, any>>(path: string): Collection<T>;
  /** The documents of all collections of one name, wherever they lie. */
  collectionGroup<T = Record<string, any>>(name: string): Query<T>;
  doc<T = Record<string, any>>(path: string): DocumentRef<T>;
  /**
   * Ranked full-text search in this app's documents, including those in spaces.
   * @example const { hits, total } = await db.search('"oat milk" tag:shop -done');
   */
  search(words: string, options?: SearchOptions): Promise<SearchResults>;
  /** The same database through a schema: writes are validated, and undeclared fields are hidden and preserved. */
  withSchema(schema: Schema, lenses?: readonly Lens[]): Database;
  /** An event stream of this app, or of another `app`. */
  stream<E = Record<string, any>>(name: string, options?: { app?: string }): Stream<E>;
  /** Live values of a space's members on a topic, usually a document path. */
  presence<T = unknown>(path: string): Presence<T>;
  /** In a space, submits the writes that `write` makes on its draft for review. Readers can propose too. */
  propose(title: string, write: (draft: Draft) => unknown): Promise<Proposal>;
  /** This app's proposals in the space. */
  readonly proposals: Proposals;
  /**
   * The user's writes that were saved and then rejected at commit: the newest 100, newest first.
   * The list survives a reload. It needs an own replica, and shows stored fields, without a schema.
   */
  rejectedWrites(): Promise<RejectedWrite[]>;
  /** Writes that happen together or not at all. */
  batch(): Batch;
  /**
   * Calls `update`, and again if somebody changed what it read: `maxAttempts` times at most, or 5. Resolves with its
   * result once the writes are committed; `unavailable` at once without the devices that decide.
   */
  transaction<R>(update: (transaction: Transaction) => R | Promise<R>, options?: { maxAttempts?: number }): Promise<R>;
}

export interface WriteOptions {
  /**
   * `local`, the default, resolves once the write is on disk. `committed` waits for the commit, also
   * while offline, and rejects if the write did not take effect.
   */
  wait?: 'local' | 'committed';
}

export interface RejectedWrite {
  /** Stable across reloads. */
  id: string;
  /** When it was written. */
  at: Date;
  error: RhizomeError;
  /** One item for each document. */
  changes: ({ ref: DocumentRef } & Pick<Change, 'kind' | 'fields'>)[];
}

export interface SearchOptions {
  /** Default: all that the app may read. */
  collections?: readonly string[];
  /** Default 20, at most 1,000. */
  limit?: number;
  offset?: number;
}

export interface SearchResults {
  /** Best first. The ranges are arguments for `slice`. */
  hits: {
    path: string;
    /** The id of the space that holds the document. */
    space: string | null;
    title: string | null;
    titleMatches: { start: number; end: number }[];
    excerpt: string;
    matches: { start: number; end: number }[];
  }[];
  total: number;
  /** Nothing matched exactly, and the hits assume a typo. */
  approximate: boolean;
  /** The names of the spaces that could not be searched. */
  unavailable: string[];
}

export class Query<T = Record<string, any>> {
  readonly path: string;
  where(field: string, op: Comparison, value: Value): Query<T>;
  /** Those that meet one of several conditions. */
  whereAny(...conditions: [field: string, op: Comparison, value: Value][]): Query<T>;
  orderBy(field: string, direction?: 'asc' | 'desc'): Query<T>;
  limit(count: number): Query<T>;
  limitToLast(count: number): Query<T>;
  /** A document of the last result, or values of the ordered fields in their order; fewer are a prefix. */
  startAt(...place: [Document<T>] | Value[]): Query<T>;
  startAfter(...place: [Document<T>] | Value[]): Query<T>;
  endAt(...place: [Document<T>] | Value[]): Query<T>;
  endBefore(...place: [Document<T>] | Value[]): Query<T>;
  /** Whether another query asks for the same, of the same pod. */
  isEqual(other: unknown): boolean;
  get(): Promise<Document<T>[]>;
  /** Runs it, and says how. */
  explain(): Promise<Explanation>;
  count(): Promise<number>;
  /** The sum of a field's numbers. */
  sum(field: string): Promise<number | bigint>;
  /** Their average; `null` if there are none. */
  average(field: string): Promise<number | null>;
  /** Calls `listener` with the result now and after each change; returns what ends that. */
  watch(listener: (snapshot: Snapshot<T>) => void, fail?: (error: RhizomeError) => void): () => void;
}

/** How a query was answered. */
export interface Explanation {
  /** The index that was used; `undefined` for a scan of the collection. */
  index?: string;
  /** How many entries were looked at. */
  scanned: number;
  matched: number;
}

export class Collection<T = Record<string, any>> extends Query<T> {
  /** A new document, which is not written yet. */
  doc(): DocumentRef<T>;
  /** One of its documents. */
  doc(id: string): DocumentRef<T>;
  add(fields: Written<T>, options: WriteOptions | undefined): Promise<DocumentRef<T>>;
  add(fields: Written<T>): Promise<DocumentRef<T>>;
  /** A page of the documents that changed after a cursor, including deletions and late offline writes. */
  changes(options?: { after?: string | null; limit?: number }): Promise<ChangePage<T>>;
}

export interface ChangePage<T> {
  /** Each changed document once, in commit order. `doc` is undefined if it is deleted. */
  changes: { ref: DocumentRef<T>; doc: Document<T> | undefined }[];
  /** Pass it as `after` to continue, on any device. */
  cursor: string;
  /** Whether further changes are available now. */
  more: boolean;
  /** The cursor belongs to another order, so the feed restarted. Discard derived data. */
  reset: boolean;
}

export interface Snapshot<T> {
  docs: Document<T>[];
  /** `metadata`: only its durability or its conflicts changed. */
  changes: { kind: 'added' | 'modified' | 'metadata' | 'removed'; doc: Document<T> }[];
}

export class DocumentRef<T = Record<string, any>> {
  readonly path: string;
  readonly id: string;
  /** Whether another one leads to the same document, of the same pod. */
  isEqual(other: unknown): boolean;
  /** `undefined` if it does not exist. */
  get(): Promise<Document<T> | undefined>;
  set(fields: Written<T>, options?: { merge?: false } & WriteOptions): Promise<void>;
  set(fields: Merged<T>, options: { merge: true } & WriteOptions): Promise<void>;
  /** Changes fields, named with dots where they lie deeper. */
  update(fields: Changed<T>, options?: WriteOptions): Promise<void>;
  delete(options: WriteOptions | undefined): Promise<void>;
  delete(): Promise<void>;
  watch(listener: (doc: Document<T> | undefined) => void, fail?: (error: RhizomeError) => void): () => void;
  /**
   * Who changed it, when, and on which device; `limit` changes, or 50. The last that took effect comes first: one that
   * was written offline may be older than the next.
   */
  history(options?: { limit?: number }): Promise<Change[]>;
  /** Writes it as it was after one of those changes, as a new change. */
  restore(change: Pick<Change, 'event'>): Promise<void>;
  /** Values that lost against others whose writers did not know them, oldest first. */
  conflicts(): Promise<Lost[]>;
  /** Settles them: one comes back, or without it all stays as it is. */
  resolve(...lost: [] | [Pick<Lost, 'id'>]): Promise<void>;
  /** Opens a field as a text that several people write at once. The document must exist. */
  text(field: string): Promise<Text>;
  /** Opens a field as a list that several people change at once. The document must exist. */
  list<E = Value>(field: string): Promise<List<E>>;
}

/** A change of a document. */
export interface Change {
  /** Names it, on every device. */
  event: string;
  /** By the clock of who wrote it. */
  at: Date;
  /** The name of the device. */
  device: string;
  kind: 'set' | 'merge' | 'update' | 'delete';
  /** What it assigned, named with dots where it lies deeper. */
  fields: Record<string, Value | Operation>;
  durability: Durability;
  /** Some of it lost against another change, and is kept as a conflict. */
  yielded: boolean;
}

/** A value that lost against another, whose writer did not know it. */
export interface Lost {
  id: string;
  /** `undefined` for the whole document. */
  field?: string;
  /** `undefined` if a removal lost. */
  value?: Value;
  device: string;
  at: Date;
  /** A later writer wrote over it; otherwise it came late, and was written earlier. */
  overwritten: boolean;
}

/** What somebody did to a text or a list: `delete` characters or elements left at a position, others came. */
export interface Splice<Inserted = string> {
  at: number;
  delete: number;
  insert: Inserted;
}

/** A text as somebody sees it; positions are those of `selectionStart`. */
export class Text {
  readonly value: string;
  /** What was marked at the last `refresh`. */
  readonly marks: readonly Mark[];
  /**
   * Brings in what others wrote since, and tells it, each after the one before. Edits are refused as `aborted` once
   * somebody put another text in its place, until this brought that in.
   */
  refresh(): Promise<Splice[]>;
  /** Replaces `length` characters at a position. */
  splice(at: number, length: number, insert?: string): Promise<void>;
  /** Makes the text into another one: where it differs is edited. */
  rewrite(text: string): Promise<void>;
  /** Marks characters, with `true` if no value is given. Unless `grows` is false, so is what is typed at their end. */
  mark(at: number, length: number, name: string, value?: Mark['value'], options?: { grows?: boolean }): Promise<void>;
  /** Takes marks of a name away from characters. */
  unmark(at: number, length: number, name: string): Promise<void>;
}

/** A part of a text that somebody marked: as bold, as a link, with a remark. */
export interface Mark {
  at: number;
  length: number;
  name: string;
  value: boolean | number | string;
}

/** A list as somebody sees it. What others insert and remove meanwhile stays inserted and removed. */
export class List<E = Value> {
  readonly values: readonly E[];
  /** Brings in what others did since, and tells it, as that of a text does. */
  refresh(): Promise<Splice<E[]>[]>;
  /** Replaces `length` elements at a position. */
  splice(at: number, length: number, ...insert: E[]): Promise<void>;
  push(...elements: E[]): Promise<void>;
}

export class Document<T = Record<string, any>> {
  readonly ref: DocumentRef<T>;
  readonly id: string;
  readonly data: T;
  readonly durability: Durability;
  /** How many values lost against others, and wait for somebody to look. */
  readonly conflicts: number;
}

/** What batches and transactions collect. */
declare class Writes {
  /** Appends an event to a stream. */
  emit<E, T extends keyof E & string>(stream: Stream<E>, type: T, data?: E[T], options?: EmitOptions): this;
  set<T>(ref: DocumentRef<T>, fields: Written<T>, options?: { merge?: false }): this;
  set<T>(ref: DocumentRef<T>, fields: Merged<T>, options: { merge: true }): this;
  update<T>(ref: DocumentRef<T>, fields: Changed<T>): this;
  delete(ref: DocumentRef<any>): this;
}

export class Batch extends Writes {
  /** Does the writes, once; one that was not saved may be tried again. */
  commit(options: WriteOptions | undefined): Promise<void>;
  commit(): Promise<void>;
}

/** Reads, then writes. */
export class Transaction extends Writes {
  /** Reads a document as it is committed; `undefined` if it does not exist. */
  get<T>(ref: DocumentRef<T>): Promise<Document<T> | undefined>;
}

/** A date that knows its microseconds: 0 to 999 behind the milliseconds. */
export class Timestamp extends Date {
  constructor(date: string | number | Date, microseconds?: number);
  readonly microseconds: number;
}

export class GeoPoint {
  constructor(latitude: number, longitude: number);
  readonly latitude: number;
  readonly longitude: number;
}

export class Vector {
  constructor(values: Iterable<number>);
  readonly values: number[];
}

/** `code` is one of Firestore's sixteen; `hint` says what helps, if anything does. */
export class RhizomeError extends Error {
  readonly code: string;
  readonly id: string;
  readonly hint?: string;
  /** The link of an unconfirmed invite. It works once this device has synced. */
  readonly link?: string;
}

export function increment(by: number | bigint): Operation;
export function minimum(other: number | bigint): Operation;
export function maximum(other: number | bigint): Operation;
export function arrayUnion(...elements: Value[]): Operation;
export function arrayRemove(...elements: Value[]): Operation;
export function serverTime(): Operation;
export function deleteField(): Operation;

// Only what says `export` can be imported.
export {};

// The supported subset of `firebase/storage`. Files are stored in the app's pod.

import { type FirebaseApp, FirebaseError } from '../firestore/app.js';

export class StorageError extends FirebaseError {}

/** An error's `code` is one of these, after `storage/`. */
export const StorageErrorCode: {
  readonly UNKNOWN: 'unknown';
  readonly OBJECT_NOT_FOUND: 'object-not-found';
  readonly BUCKET_NOT_FOUND: 'bucket-not-found';
  readonly PROJECT_NOT_FOUND: 'project-not-found';
  readonly QUOTA_EXCEEDED: 'quota-exceeded';
  readonly UNAUTHENTICATED: 'unauthenticated';
  readonly UNAUTHORIZED: 'unauthorized';
  readonly RETRY_LIMIT_EXCEEDED: 'retry-limit-exceeded';
  readonly INVALID_CHECKSUM: 'invalid-checksum';
  readonly CANCELED: 'canceled';
  readonly INVALID_URL: 'invalid-url';
  readonly INVALID_ARGUMENT: 'invalid-argument';
  readonly INVALID_ROOT_OPERATION: 'invalid-root-operation';
  readonly INVALID_FORMAT: 'invalid-format';
};

export type StringFormat = 'raw' | 'base64' | 'base64url' | 'data_url';
export const StringFormat: { readonly [Format in StringFormat as Uppercase<Format>]: Format };
export type TaskEvent = 'state_changed';

export interface FirebaseStorage {
  readonly app: FirebaseApp;
  readonly bucket: string;
  /** Ignored: uploads are local. */
  maxUploadRetryTime?: number;
  /** Ignored. */
  maxOperationRetryTime?: number;
}

export interface StorageReference {
  readonly storage: FirebaseStorage;
  readonly bucket: string;
  readonly fullPath: string;
  readonly name: string;
  readonly parent: StorageReference | null;
  readonly root: StorageReference;
  toString(): string;
}

export interface UploadMetadata {
  contentType?: string;
  customMetadata?: Record<string, string>;
  // These are stored, but do not affect downloads.
  cacheControl?: string;
  contentDisposition?: string;
  contentEncoding?: string;
  contentLanguage?: string;
}

/** `null` removes an entry. */
export type SettableMetadata = {
  [Name in Exclude<keyof UploadMetadata, 'customMetadata'>]?: string | null;
} & { customMetadata?: Record<string, string | null> | null };

export interface FullMetadata extends UploadMetadata {
  bucket: string;
  fullPath: string;
  name: string;
  size: number;
  contentType: string;
  /** Changes with each upload. */
  generation: string;
  timeCreated: string;
  updated: string;
}

export interface UploadResult {
  readonly ref: StorageReference;
  readonly metadata: FullMetadata;
}

export type TaskState = 'running' | 'paused' | 'success' | 'canceled' | 'error';

export interface UploadTaskSnapshot extends UploadResult {
  readonly bytesTransferred: number;
  readonly totalBytes: number;
  readonly state: TaskState;
  /** Always set by the SDK. */
  readonly task?: UploadTask;
}

export interface StorageObserver<T> {
  next?: ((snapshot: T) => unknown) | null;
  error?: ((error: StorageError) => unknown) | null;
  complete?: (() => unknown) | null;
}

type Observer = StorageObserver<UploadTaskSnapshot>;

export interface UploadTask extends Pick<Promise<UploadTaskSnapshot>, 'then' | 'catch'> {
  readonly snapshot: UploadTaskSnapshot;
  on(event: 'state_changed', next?: Observer | Observer['next'], error?: Observer['error'], complete?: Observer['complete']): () => void;
  pause(): boolean;
  resume(): boolean;
  cancel(): boolean;
}

export interface ListResult {
  items: StorageReference[];
  prefixes: StorageReference[];
  nextPageToken?: string;
}

export interface ListOptions {
  /** 1 to 1,000; the default is 1,000. */
  maxResults?: number | null;
  pageToken?: string | null;
}

export function getStorage(app?: FirebaseApp, bucketUrl?: string): FirebaseStorage;
/** `path` may also be a `gs://` URL or a result of `getDownloadURL`. */
export function ref(parent: FirebaseStorage | StorageReference, path?: string): StorageReference;

/** Stores up to 32 MiB. Resolves when the file is durable on this device. */
export function uploadBytes(ref: StorageReference, data: Blob | Uint8Array | ArrayBuffer, metadata?: UploadMetadata): Promise<UploadResult>;
export function uploadBytesResumable(ref: StorageReference, data: Blob | Uint8Array | ArrayBuffer, metadata?: UploadMetadata): UploadTask;
export function uploadString(
  ref: StorageReference,
  value: string,
  format?: StringFormat,
  metadata?: UploadMetadata,
): Promise<UploadResult>;

/** A short URL that only this app can load, or a `data:` URL; see the `downloadUrls` setting. */
export function getDownloadURL(ref: StorageReference): Promise<string>;
export function getBlob(ref: StorageReference, maxDownloadSizeBytes?: number): Promise<Blob>;
export function getBytes(ref: StorageReference, maxDownloadSizeBytes?: number): Promise<ArrayBuffer>;
export function getMetadata(ref: StorageReference): Promise<FullMetadata>;
export function getStream(ref: StorageReference, maxDownloadSizeBytes?: number): ReadableStream;
export function updateMetadata(
  ref: StorageReference,
  metadata: SettableMetadata,
): Promise<FullMetadata>;
export function list(ref: StorageReference, options?: ListOptions): Promise<ListResult>;
export function listAll(ref: StorageReference): Promise<ListResult>;
export function deleteObject(ref: StorageReference): Promise<void>;

/** Accepted, and has no effect. */
export function connectStorageEmulator(storage: FirebaseStorage, host: string, port: number, options?: object): void;

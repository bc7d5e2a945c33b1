// The errors of `firebase/storage`.

import { shared } from '../copies.js';
import { FirebaseError } from '../firestore/error.js';

export class StorageError extends FirebaseError {
  static {
    shared(this, 'StorageError');
  }

  /** @param {string} code without the `storage/` prefix @param {string} message */
  constructor(code, message) {
    super(`storage/${code}`, message);
  }
}

/** @type {(code: string, message: string) => StorageError} */
export const storageError = (code, message) => new StorageError(code, message);

export const StorageErrorCode = {
  UNKNOWN: 'unknown',
  OBJECT_NOT_FOUND: 'object-not-found',
  BUCKET_NOT_FOUND: 'bucket-not-found',
  PROJECT_NOT_FOUND: 'project-not-found',
  QUOTA_EXCEEDED: 'quota-exceeded',
  UNAUTHENTICATED: 'unauthenticated',
  UNAUTHORIZED: 'unauthorized',
  RETRY_LIMIT_EXCEEDED: 'retry-limit-exceeded',
  INVALID_CHECKSUM: 'invalid-checksum',
  CANCELED: 'canceled',
  INVALID_URL: 'invalid-url',
  INVALID_ARGUMENT: 'invalid-argument',
  INVALID_ROOT_OPERATION: 'invalid-root-operation',
  INVALID_FORMAT: 'invalid-format',
};

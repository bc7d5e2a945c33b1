// The location of a file or folder.

import { storageError } from './error.js';
import { parseShortUrl } from './url.js';

/** @typedef {import('./index.js').FirebaseStorage} FirebaseStorage */

export class Reference {
  /**
   * @param {FirebaseStorage} storage
   * @param {string} path
   */
  constructor(storage, path) {
    const segments = path.split('/').filter(Boolean);
    this.storage = storage;
    this.bucket = storage.bucket;
    this.fullPath = segments.join('/');
    this.name = segments.at(-1) ?? '';
  }

  /** @returns {Reference | null} */
  get parent() {
    return this.name ? new Reference(this.storage, this.fullPath.slice(0, -this.name.length)) : null;
  }

  /** @returns {Reference} */
  get root() {
    return new Reference(this.storage, '');
  }

  toString() {
    return `gs://${this.bucket}/${this.fullPath}`;
  }
}

/** @type {typeof import('./index.js').ref} */
export function ref(parent, path = '') {
  const storage = 'storage' in Object(parent) ? Object(parent).storage : parent;
  if (typeof storage?.bucket !== 'string') {
    throw storageError('invalid-argument', 'ref(): the first argument must be the result of getStorage() or ref()');
  }
  if (typeof path !== 'string') throw storageError('invalid-argument', `ref(): path must be a string, got ${typeof path}`);
  if (!/^(data:|\w+:\/\/)/.test(path)) return new Reference(storage, `${Object(parent).fullPath ?? ''}/${path}`);
  const address = parseShortUrl(path);
  if (address) {
    const { app } = storage;
    const bucket = (address.bucket === 'default' && app.options.storageBucket) || address.bucket;
    // `Files` checks the origin, because the app's space id is known only once its pod is open.
    const bound = { app, bucket, _origin: address };
    return new Reference(bound, address.path);
  }
  // A `data:` URL carries its location as a media type parameter.
  const embedded = new URLSearchParams(/^data:[^,]*;(ref=[^;,]+);base64,/.exec(path)?.[1]).get('ref');
  const [, bucket, fullPath] = /^gs:\/\/([^/]+)(.*)$/s.exec(embedded ?? path) ?? [];
  if (bucket) return new Reference({ app: storage.app, bucket }, fullPath);
  throw storageError('invalid-url', 'ref(): a URL must start with gs:// or come from getDownloadURL()');
}

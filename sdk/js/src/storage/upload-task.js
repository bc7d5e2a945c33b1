// An upload with progress, pause and cancel.

import { automaticId } from '../automatic-id.js';
import { during } from '../during.js';
import { isolated, soon } from '../isolated.js';
import { opaque } from '../opaque.js';
import { storageError } from './error.js';
import { Files } from './files.js';
import { headersOf } from './metadata.js';

/** @typedef {import('./index.js').UploadTaskSnapshot} Snapshot */
/** @typedef {import('./index.js').StorageObserver<Snapshot>} Observer */

/** @param {unknown} data */
function blobOf(data) {
  if (data instanceof Blob) return data;
  if (ArrayBuffer.isView(data) || data instanceof ArrayBuffer) return new Blob([/** @type {ArrayBuffer} */ (data)]);
  throw storageError('invalid-argument', `data must be a Blob, a Uint8Array or an ArrayBuffer, got ${typeof data}`);
}

export class UploadTask {
  static {
    opaque(this);
  }

  /** @type {Snapshot} */
  snapshot;
  /** @type {Set<Observer>} */
  #observers = new Set();
  #done;
  #isCommitting = false;
  #wake = () => {};

  /**
   * @param {string} caller the public function that errors name
   * @param {import('./index.js').StorageReference} ref
   * @param {unknown} data
   * @param {import('./index.js').UploadMetadata} [given]
   */
  constructor(caller, ref, data, given) {
    const { files, blob } = during(caller, () => ({ files: new Files(ref), blob: blobOf(data) }));
    const now = new Date().toISOString();
    const metadata = {
      bucket: ref.bucket,
      fullPath: ref.fullPath,
      name: ref.name,
      size: blob.size,
      contentType: given?.contentType || blob.type || 'application/octet-stream',
      ...(given?.customMetadata && { customMetadata: { ...given.customMetadata } }),
      ...headersOf(given),
      generation: automaticId(),
      timeCreated: now,
      updated: now,
    };
    const progress = { bytesTransferred: 0, totalBytes: blob.size };
    this.snapshot = this.#update({ ref, metadata, state: 'running', ...progress });
    this.#done = during(caller, () => files.write(blob, metadata, (bytes) => this.#progress(bytes))).then(
      () => this.#update({ state: 'success' }),
      (error) => {
        if (this.snapshot.state !== 'canceled') this.#update({ state: 'error' });
        throw error;
      },
    );
  }

  /** @type {import('./index.js').UploadTask['on']} */
  on(_event, next, error, complete) {
    const observer = next && typeof next === 'object' ? next : { next, error, complete };
    this.#observers.add(observer);
    this.#notify(observer);
    this.#done.then(
      () => this.#observers.has(observer) && isolated(() => observer.complete?.()),
      (cause) => this.#observers.has(observer) && isolated(() => (observer.error ? observer.error(cause) : console.error(cause))),
    );
    return () => void this.#observers.delete(observer);
  }

  /** @type {Promise<Snapshot>['then']} */
  then(done, failed) {
    return this.#done.then(done, failed);
  }

  /** @type {Promise<Snapshot>['catch']} */
  catch(failed) {
    return this.#done.catch(failed);
  }

  pause() {
    return this.#switchTo('paused');
  }

  resume() {
    return this.#switchTo('running');
  }

  cancel() {
    const isCancelled = this.#switchTo('canceled');
    // The caller asked for this rejection, so it is not an unhandled one.
    if (isCancelled) this.#done.catch(() => {});
    return isCancelled;
  }

  get #isActive() {
    return ['running', 'paused'].includes(this.snapshot.state);
  }

  /** @param {Snapshot['state']} state */
  #switchTo(state) {
    if (!this.#isActive || this.#isCommitting || state === this.snapshot.state) return false;
    this.#update({ state });
    this.#wake();
    return true;
  }

  /** @param {number} bytesTransferred */
  async #progress(bytesTransferred) {
    const { ref, totalBytes } = this.#update({ bytesTransferred });
    while (this.snapshot.state === 'paused') {
      await new Promise((resolve) => {
        this.#wake = () => resolve(undefined);
      });
    }
    if (this.snapshot.state === 'canceled') throw storageError('canceled', `the upload of '${ref.fullPath}' was cancelled`);
    this.#isCommitting = bytesTransferred === totalBytes;
  }

  /** @param {Partial<Snapshot>} changes */
  #update(changes) {
    this.snapshot = { ...this.snapshot, ...changes };
    // Not enumerable, so that a snapshot can be serialized.
    Object.defineProperty(this.snapshot, 'task', { value: this });
    for (const observer of this.#observers) this.#notify(observer);
    return this.snapshot;
  }

  /** @param {Observer} observer */
  #notify(observer) {
    const { snapshot } = this;
    if (this.#isActive) soon(() => this.#observers.has(observer) && observer.next?.(snapshot));
  }
}

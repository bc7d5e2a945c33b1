// Stores a file as an attachment and a document that refers to it (`docs/format/firebase-records.md`).
// The document is written last, so readers never see a partial upload.

import { downloadAttachment, uploadAttachment } from '../attachments.js';
import { Records } from '../firestore/records.js';
import { storageError } from './error.js';
import { editMetadata } from './metadata.js';
import { PRIVATE } from './url.js';

/** @typedef {import('./index.js').FullMetadata} FullMetadata */
/** @typedef {import('./index.js').StorageReference} StorageReference */

const VERSION = 2;
const EDIT_VERSION = 1;
const WRITE_DENIED = 'RZ-0504';

/** Version 1 stores the contents in documents of this size. */
const CHUNK_BYTES = 512 << 10;

/** A browser holds its own uploads, and each download URL, in memory. */
const FILE_BYTES_MAX = 32 << 20;

/** In Base64 this still fits a document id of 1,500 bytes. */
const PATH_BYTES_MAX = 1_024;

/** @param {string} name */
const idOf = (name) => new TextEncoder().encode(name).toBase64().replaceAll('/', '-');

/** @param {FullMetadata} metadata */
const chunksOf = ({ generation, size }) => Array.from({ length: Math.ceil(size / CHUNK_BYTES) }, (_, n) => `chunks/${generation}-${n}`);

/** @type {(path: string) => import('../firestore/records.js').Write} */
const deletion = (path) => ({ op: 'delete', path });

/** @type {(fields: unknown) => { metadata: FullMetadata, attachment?: import('../index.js').Attachment, uid?: string }} */
const fileOf = (fields) => {
  const { v, uid, metadata, file: [json, attachment] = [metadata] } = Object(fields);
  if (v !== 1 && v !== VERSION) throw storageError('unknown', `the stored file has version ${v}; upgrade the SDK`);
  return { metadata: JSON.parse(json), attachment, uid: /^[a-z0-9]+$/.test(uid) ? uid : undefined };
};

/**
 * The last metadata edit of each instance. An edit reads before it writes, so edits run in turn.
 * @type {WeakMap<object, Promise<unknown>>}
 */
const lastEdits = new WeakMap();

/** The stored state at one reference. */
export class Files {
  #records;
  #collection;
  #fullPath;
  #bucket;
  /** @type {import('./url.js').FileAddress | undefined} */
  #origin;

  /** @param {StorageReference} ref */
  constructor(ref) {
    if (typeof ref?.fullPath !== 'string' || !ref.storage) throw storageError('invalid-argument', 'ref must be the result of ref()');
    if (new Blob([ref.fullPath]).size > PATH_BYTES_MAX) {
      throw storageError('invalid-argument', `the path of ref is longer than ${PATH_BYTES_MAX} bytes`);
    }
    const { app } = ref.storage;
    // Removing `storageBucket` from the app's options must not hide its files.
    const isDefault = [app.options.storageBucket, 'default'].includes(ref.bucket);
    this.#collection = `buckets/${isDefault ? 'default' : idOf(ref.bucket)}/files`;
    this.#records = new Records(app, 'storage');
    this.#fullPath = ref.fullPath;
    this.#bucket = isDefault ? 'default' : ref.bucket;
    this.#origin = Object(ref.storage)._origin;
  }

  /** @returns {Promise<import('./url.js').FileAddress>} */
  async address() {
    const { db } = this.#records;
    const { space = PRIVATE } = await db._open();
    return { project: db._databaseId.projectId, space, bucket: this.#bucket, path: this.#fullPath };
  }

  /** A URL from elsewhere must not read, replace or delete this app's file at the same path. */
  async #checkOrigin() {
    if (!this.#origin) return;
    const { project, space } = await this.address();
    if (project === this.#origin.project && space === this.#origin.space) return;
    throw storageError('invalid-url', 'the download URL belongs to another project or space');
  }

  /**
   * Edits have their own record, so that they cannot undo another device's concurrent upload. In a
   * space its id is the uploader's, so that a write rule can reserve it for that member.
   * @param {{ uid?: string }} file
   */
  #editPath({ uid = 'metadata' }) {
    return `${this.#path()}/edits/${uid}`;
  }

  #path() {
    if (this.#fullPath) return `${this.#collection}/${idOf(this.#fullPath)}`;
    throw storageError('invalid-root-operation', 'ref is the root folder; pass a file path to ref()');
  }

  async metadata() {
    return (await this.#file()).metadata;
  }

  /** Waits briefly for a file that has not synced yet. */
  async awaitMetadata() {
    await this.#records.awaitArrival(this.#path());
    return this.metadata();
  }

  /** @param {import('./index.js').SettableMetadata} changes */
  updateMetadata(changes) {
    const { db } = this.#records;
    const edit = Promise.allSettled([lastEdits.get(db)]).then(async () => {
      const file = await this.#file();
      const metadata = editMetadata(file.metadata, changes, new Date().toISOString());
      const fields = { v: EDIT_VERSION, metadata: JSON.stringify(metadata) };
      await this.#commit([{ op: 'set', path: this.#editPath(file), fields }]);
      return metadata;
    });
    lastEdits.set(db, edit);
    return edit;
  }

  async #file() {
    await this.#checkOrigin();
    await this.#records.catchUp();
    const fields = await this.#records.get(this.#path());
    if (!fields) throw storageError('object-not-found', `file '${this.#fullPath}' does not exist on this device`);
    const file = fileOf(fields);
    const edit = await this.#records.get(this.#editPath(file));
    if (!edit) return file;
    const { v, metadata: json } = Object(edit);
    if (v !== EDIT_VERSION) {
      throw storageError('unknown', `the stored metadata has version ${v}; upgrade the SDK`);
    }
    /** @type {FullMetadata} */
    const metadata = JSON.parse(json);
    return metadata.generation === file.metadata.generation ? { ...file, metadata } : file;
  }

  /** The paths of all files below the reference, relative to it and sorted. */
  async descendants() {
    await this.#checkOrigin();
    await this.#records.catchUp();
    const prefix = this.#fullPath && `${this.#fullPath}/`;
    const paths = (await this.#records.list(this.#collection)).map((fields) => fileOf(fields).metadata.fullPath);
    return paths.filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length)).sort();
  }

  /** @returns {Promise<Blob>} */
  async read() {
    await this.#records.awaitArrival(this.#path());
    const { metadata, attachment } = await this.#file();
    if (attachment) {
      return new Blob([await downloadAttachment(await this.#records.db._open(), attachment)], { type: metadata.contentType });
    }
    const chunks = await Promise.all(chunksOf(metadata).map((path) => this.#records.get(path)));
    const blob = new Blob(chunks.map((chunk) => Object(chunk).bytes ?? ''), { type: metadata.contentType });
    if (blob.size === metadata.size) return blob;
    if ((await this.metadata()).generation !== metadata.generation) return this.read();
    throw storageError('unknown', `file '${this.#fullPath}' is incomplete: found ${blob.size} of ${metadata.size} bytes`);
  }

  /**
   * @param {Blob} blob
   * @param {FullMetadata} metadata
   * @param {(bytes: number) => Promise<void>} progress may wait to pause the upload, or throw to cancel it
   */
  async write(blob, metadata, progress) {
    const path = this.#path();
    if (blob.size > FILE_BYTES_MAX) {
      throw storageError('quota-exceeded', `file '${this.#fullPath}' has ${blob.size} bytes; the limit is ${FILE_BYTES_MAX >> 20} MiB`);
    }
    await progress(0);
    await this.#checkOrigin();
    const options = { name: metadata.name.match(/.{0,63}$/su)?.[0], type: 'application/octet-stream', onProgress: progress };
    const attachment = await uploadAttachment(await this.#records.db._open(), blob, options);
    const member = await this.#records.member();
    // One array, so that concurrent uploads on two devices cannot merge into a mixture.
    const file = [JSON.stringify(metadata), attachment];
    await this.#replace({ op: 'set', path, fields: { v: VERSION, file, ...(member && { uid: member.uid }) } });
  }

  async delete() {
    await this.metadata();
    await this.#replace(deletion(this.#path()));
  }

  /** @param {import('../firestore/records.js').Write} write */
  async #replace(write) {
    const old = await this.#records.get(write.path).then((fields) => (fields ? fileOf(fields) : undefined));
    const chunks = old && !old.attachment ? chunksOf(old.metadata) : [];
    const edits = old && (await this.#records.get(this.#editPath(old))) ? [this.#editPath(old)] : [];
    await this.#commit([write, ...[...chunks, ...edits].map(deletion)]);
  }

  /** @param {import('../firestore/records.js').Write[]} writes */
  async #commit(writes) {
    try {
      await this.#records.write(writes);
    } catch (error) {
      if (Object(error).id !== WRITE_DENIED) throw error;
      throw storageError('unauthorized', `the space's write rules deny this change to file '${this.#fullPath}'`);
    }
  }
}

// The public API of synced folders, over the `files.*` methods. `index.d.ts` documents it.

/** @import { FileEntry, FolderInfo, ListFilesOptions, PutFileOptions, TransferOptions } from '../index.js' */
/** @import { Backend } from '../views/internal.js' */
import { CHUNK_BYTES, toBlob } from '../attachments.js';
import { opaque } from '../opaque.js';
import { camelCase, requestFields } from '../spaces/names.js';

export class Files {
  static {
    opaque(this);
  }

  #backend;

  /** @param {Pick<Backend, 'ask'>} backend */
  constructor(backend) {
    this.#backend = backend;
  }

  async folders() {
    /** @type {{ folders: FolderInfo[] }} */
    const { folders } = await this.#ask('folders', {});
    return folders.map(camelCase);
  }

  /** @param {string} name */
  async create(name) {
    return this.#ask('create', { name });
  }

  /** @param {string} folder @param {string} [path] @param {ListFilesOptions} [options] */
  async list(folder, path, options) {
    return this.#entries('list', { folder, path, ...requestFields('list', options, ['recursive', 'atMs']) });
  }

  /** @param {string} folder @param {string} path @returns {Promise<FileEntry>} */
  async stat(folder, path) {
    return this.#ask('stat', { folder, path });
  }

  /** @param {string} folder @param {string | FileEntry} file @param {TransferOptions} [options] */
  async download(folder, file, { signal, onProgress } = {}) {
    const { version, bytes } = typeof file === 'string' ? await this.stat(folder, file) : file;
    const chunks = [];
    for (let /** @type {number | null} */ offset = 0; offset !== null; ) {
      signal?.throwIfAborted();
      /** @type {{ data: string, next: number | null }} */
      const { data, next } = await this.#ask('read', { folder, version, offset });
      chunks.push(new Blob([Uint8Array.fromBase64(data)]));
      await onProgress?.(next ?? bytes, bytes);
      offset = next;
    }
    return new Blob(chunks);
  }

  /**
   * @param {string} folder @param {string} path
   * @param {Blob | ArrayBuffer | ArrayBufferView} contents @param {PutFileOptions} [options]
   */
  async upload(folder, path, contents, { signal, onProgress, ...options } = {}) {
    const fields = requestFields('upload', options, ['base', 'mtimeMs']);
    const blob = toBlob('upload', contents);
    /** @type {string[]} */
    const parts = [];
    for (let offset = 0; ; offset += CHUNK_BYTES) {
      signal?.throwIfAborted();
      const chunk = new Uint8Array(await blob.slice(offset, offset + CHUNK_BYTES).arrayBuffer());
      const data = chunk.toBase64();
      if (offset + CHUNK_BYTES >= blob.size) {
        const { lastModified } = /** @type {Partial<File>} */ (blob);
        /** @type {FileEntry} */
        const entry = await this.#ask('put', { folder, path, parts, data, mtime_ms: lastModified, ...fields });
        await onProgress?.(blob.size, blob.size);
        return entry;
      }
      /** @type {{ part: string }} */
      const { part } = await this.#ask('upload', { folder, data });
      parts.push(part);
      await onProgress?.(offset + CHUNK_BYTES, blob.size);
    }
  }

  /** @param {string} folder @param {string} path */
  async createDirectory(folder, path) {
    return this.#ask('put', { folder, path, directory: true });
  }

  /** @param {string} folder @param {string} path @param {string} to */
  async move(folder, path, to) {
    return this.#ask('move', { folder, path, to });
  }

  /** @param {string} folder @param {string} path @param {object} [options] */
  async delete(folder, path, options) {
    return this.#ask('delete', { folder, path, ...requestFields('delete', options, ['base', 'recursive']) });
  }

  /** @param {string} folder @param {string} path */
  async history(folder, path) {
    return this.#entries('history', { folder, path });
  }

  /** @param {string} folder @param {string} [path] */
  async trash(folder, path) {
    return this.#entries('trash', { folder, path });
  }

  /** @param {string} folder @param {string} [path] @param {object} [options] */
  async restore(folder, path, options) {
    return this.#ask('restore', { folder, path, ...requestFields('restore', options, ['version', 'atMs', 'dryRun']) });
  }

  /** The entries of all pages. @param {string} verb @param {object} request */
  async #entries(verb, request) {
    /** @type {FileEntry[]} */
    const all = [];
    /** @type {string | null} */
    let after = null;
    do {
      /** @type {{ entries: FileEntry[], next: string | null }} */
      const page = await this.#ask(verb, { ...request, after });
      all.push(...page.entries.map(camelCase));
      after = page.next;
    } while (after !== null);
    return all;
  }

  /** @template {object} T @param {string} verb @param {object} request @returns {Promise<T>} */
  async #ask(verb, request) {
    /** @type {T} */
    const response = await this.#backend.ask(`files.${verb}`, JSON.stringify(request));
    return camelCase(response);
  }
}

// Lists, reads and writes the files of a synced folder.

import { sha256 } from '@noble/hashes/sha2.js';
import { CHUNK_BYTES } from '../../../../sdk/js/src/attachments.js';
import { hasCode } from '../model/error.js';
import { size } from '../model/format.js';
import type { Backend, Methods } from '../types.js';
import { numbered } from './names.ts';

export type Entry = Methods['files.stat']['answer'];

export interface FolderRef {
  id: string;
  space?: string;
  /** Serves the folder's space. */
  backend: Backend;
}

/** Browsers may fail to assemble a larger download. */
export const READ_BYTES_MAX = 2e9;

/** The most names that an upload tries. Phone cameras give every photo the same one. */
const NAMES_MAX = 1000;

export async function listEntries({ backend, id }: FolderRef, path: string, recursive = false) {
  const all: Entry[] = [];
  let after: string | null | undefined;
  do {
    const page = await backend.call('files.list', { folder: id, path, recursive, after });
    all.push(...page.entries);
    after = page.next;
  } while (after);
  return all;
}

/** Names cached contents. A space's members can claim any hash, so each space has its own keys. */
export const contentKey = ({ space = '' }: FolderRef, { sha256 }: Entry) => `${space}/${sha256}`;

/** Reads a file that the user opens. The phone keeps it for offline use. */
export function openFile(folder: FolderRef, entry: Entry, signal?: AbortSignal) {
  const fetch = () => fetchFile(folder, entry, signal);
  return folder.backend.offline?.through(contentKey(folder, entry), fetch) ?? fetch();
}

export async function fetchFile(folder: FolderRef, entry: Entry, signal?: AbortSignal) {
  if (entry.bytes > READ_BYTES_MAX) {
    throw new Error(`This file is larger than ${size(READ_BYTES_MAX)}. Sync its folder to get it.`);
  }
  const chunks: Blob[] = [];
  for (let offset: number | null | undefined = 0; typeof offset === 'number';) {
    signal?.throwIfAborted();
    const chunk: Methods['files.read']['answer'] = await readChunk(
      folder,
      entry,
      { offset },
      signal,
    );
    chunks.push(new Blob([Uint8Array.fromBase64(chunk.data)]));
    offset = chunk.next;
  }
  return new Blob(chunks);
}

export function readChunk(
  { backend, id }: FolderRef,
  { version }: Entry,
  range: { offset?: number; length?: number },
  signal?: AbortSignal,
) {
  return backend
    .call('files.read', { folder: id, version, ...range }, { signal })
    .catch((cause: unknown) => {
      if (!backend.offline || !hasCode(cause, 'unavailable')) throw cause;
      throw new Error('This file is not saved here, and no connected device has it.', { cause });
    });
}

/** The SHA-256 of a local file in hex, read one chunk at a time. */
export async function hashOf(file: Blob, signal?: AbortSignal) {
  const hash = sha256.create();
  for (let offset = 0; offset < file.size; offset += CHUNK_BYTES) {
    signal?.throwIfAborted();
    hash.update(new Uint8Array(await file.slice(offset, offset + CHUNK_BYTES).arrayBuffer()));
  }
  return hash.digest().toHex();
}

/**
 * Whether a stored file can stand in for an upload: its last block can be read. A file that no
 * connected device has may be lost, and a second copy costs less than a lost original.
 */
export async function hasContents({ backend, id }: FolderRef, entry: Entry, signal?: AbortSignal) {
  if (entry.bytes === 0) return true;
  try {
    const request = { folder: id, version: entry.version, offset: entry.bytes - 1 };
    await backend.call('files.read', request, { signal });
    return true;
  } catch (error) {
    if (hasCode(error, 'unavailable') || hasCode(error, 'data-loss')) return false;
    throw error;
  }
}

interface Upload {
  path: string;
  file: File;
  /** The version to replace. Without it, a taken name gets a number. */
  base?: string;
  /** The last number that each path got. Uploads of many files with one name share it. */
  numbers?: Map<string, number>;
  withoutLocation?: boolean;
  signal?: AbortSignal;
  onProgress?(bytes: number): void;
}

export async function uploadFile({ backend, id: folder }: FolderRef, upload: Upload) {
  const { path, file, base, numbers, signal, onProgress } = upload;
  const parts: string[] = [];
  const nextChunk = async () => {
    signal?.throwIfAborted();
    const offset = parts.length * CHUNK_BYTES;
    onProgress?.(offset);
    return new Uint8Array(await file.slice(offset, offset + CHUNK_BYTES).arrayBuffer()).toBase64();
  };
  while ((parts.length + 1) * CHUNK_BYTES < file.size) {
    parts.push((await backend.call('files.upload', { folder, data: await nextChunk() })).part);
  }
  const contents = { parts, data: await nextChunk(), without_location: upload.withoutLocation };
  const request = { folder, base, ...contents, mtime_ms: file.lastModified };
  const first = numbers?.get(path) ?? 1;
  for (let number = first; ; number += 1) {
    signal?.throwIfAborted();
    numbers?.set(path, number);
    try {
      return await backend.call('files.put', { ...request, path: numbered(path, number) });
    } catch (error) {
      if (base || number === first + NAMES_MAX || !hasCode(error, 'already-exists')) throw error;
    }
  }
}

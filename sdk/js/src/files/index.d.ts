// Types of synced folders.

import type { TransferOptions } from '../index.js';

export interface FolderInfo {
  id: string;
  name: string;
  /** Whether its Markdown files are the user's notes. Those are documents, and are not listed here. */
  notes: boolean;
  keepDays: number;
}

/** One version of a file, or a directory. Times are Unix milliseconds. */
export interface FileEntry {
  path: string;
  /** The contents of a `symlink` are its target. */
  kind: 'file' | 'directory' | 'symlink';
  /** Empty for a directory that exists only because it contains files. */
  version: string;
  parents: string[];
  bytes: number;
  sha256: string;
  mtimeMs: number;
  executable: boolean;
  /** The name of the device that wrote it. */
  device: string;
  fromMs: number;
  /** When it was replaced or deleted; `null` while it is current. */
  untilMs: number | null;
}

export interface FilesChanged {
  changed: number;
  /** The first 1,000 changed paths. */
  paths: string[];
  unchanged: number;
  dryRun: boolean;
}

export interface ListFilesOptions {
  recursive?: boolean;
  /** Lists the directory as it was at this time. */
  atMs?: number;
}

export interface PutFileOptions extends TransferOptions {
  /**
   * The version that this upload replaces. Without it, the path must be free. If the file has changed since, both
   * versions stay until a pod that syncs the folder merges them or makes a conflict copy.
   */
  base?: string;
  /** Defaults to the `File`'s `lastModified`, or else to now. */
  mtimeMs?: number;
}

/** Files in synced folders. `folder` is a name or an id. Paths are relative to it and separated by `/`. */
export interface Files {
  folders(): Promise<FolderInfo[]>;
  /** Creates a folder, unless it exists. Computers sync it after `rhizome folder add`. */
  create(name: string): Promise<FolderInfo>;
  /** The entries of a directory, by default the top of the folder. */
  list(folder: string, path?: string, options?: ListFilesOptions): Promise<FileEntry[]>;
  stat(folder: string, path: string): Promise<FileEntry>;
  /** Reads a path or a version. Rejects with `unavailable` if neither this device nor a connected one has it. */
  download(folder: string, file: string | FileEntry, options?: TransferOptions): Promise<Blob>;
  /** Writes a file. */
  upload(folder: string, path: string, contents: Blob | ArrayBuffer | ArrayBufferView, options?: PutFileOptions): Promise<FileEntry>;
  createDirectory(folder: string, path: string): Promise<FileEntry>;
  /** Moves a file or a directory. It never replaces a file. */
  move(folder: string, path: string, to: string): Promise<FilesChanged>;
  /** Moves a file or a directory to the trash. With `base`, it rejects if the file has changed since that version. */
  delete(folder: string, path: string, options?: { base?: string; recursive?: boolean }): Promise<FilesChanged>;
  /** The versions of a file, across renames, newest first. */
  history(folder: string, path: string): Promise<FileEntry[]>;
  /** The last versions of the deleted files at or below a path, newest first. */
  trash(folder: string, path?: string): Promise<FileEntry[]>;
  /** Restores a version, or a path as it was at a time, or else the deleted files at or below it. Newer files stay. */
  restore(folder: string, path?: string, options?: { version?: string; atMs?: number; dryRun?: boolean }): Promise<FilesChanged>;
}

// The owner's files and directories, each with an identity that no name gives or takes.
// It performs no IO and uses no product code.

import { createHash } from 'node:crypto';
import { posix } from 'node:path';

/**
 * @typedef {'comments' | 'properties' | 'locations'} HiddenKind
 * @typedef {{ name: string, isCommented: boolean }} Embed
 * @typedef {{ shown: string, hidden: [HiddenKind, string][], embeds: Embed[] }} Version
 */

/** The kinds of hidden markers that a file has, by its extension. */
const HIDDEN = {
  '.txt': [],
  '.md': ['properties', 'comments'],
  '.jpg': ['locations'],
  '.mov': ['locations'],
};

/** Where a Takeout import puts Google's Locked Folder and trash. */
export const ARCHIVES = ['Locked', 'Deleted'];

/** A file or directory. */
export class Entry {
  /** @type {Version | undefined} A directory has none. */
  version;
  isPrivate = false;
  isDeleted = false;
  /** @type {Entry[]} The entries that took its path. */
  successors = [];
  /** @type {string[]} Its earlier names, and then the current one. */
  names = [];

  /** @param {Entry | undefined} parent @param {string} name */
  constructor(parent, name) {
    this.moveTo(parent, name);
  }

  /** @param {Entry | undefined} parent @param {string} name */
  moveTo(parent, name) {
    this.parent = parent;
    this.names.push(name);
  }

  get name() {
    return this.names.at(-1);
  }

  get isDirectory() {
    return this.version === undefined;
  }

  get extension() {
    return posix.extname(this.name);
  }

  get path() {
    return this.parent ? posix.join(this.parent.path, this.name) : '';
  }

  /** @returns {Entry[]} Itself and its ancestors. */
  get lineage() {
    return [this, ...(this.parent?.lineage ?? [])];
  }

  /** @returns {Entry[]} Itself, and all that have taken its path or theirs. */
  get heirs() {
    return [this, ...this.successors.flatMap(({ heirs }) => heirs)];
  }

  /** @param {Entry} directory */
  isWithin(directory) {
    return this.lineage.includes(directory);
  }
}

export class Tree {
  root = new Entry(undefined, '');
  /** Whether its Markdown files are notes. */
  isVault = false;
  /** @type {Set<string>} The file names in the ignore rules. */
  ignored = new Set();
  #entries = [this.root];
  /** @type {Map<string, string>} What each marker stands for. */
  #markers = new Map();

  get entries() {
    return this.#entries.filter(({ isDeleted }) => !isDeleted);
  }

  get files() {
    return this.entries.filter(({ isDirectory }) => !isDirectory);
  }

  get deletedFiles() {
    return this.#entries.filter(({ isDeleted, isDirectory }) => isDeleted && !isDirectory);
  }

  /** @param {string} path */
  at(path) {
    return this.entries.find((entry) => entry.path === path);
  }

  /** Adds a file, or a directory if the name has no extension. */
  add(parent, name, embeds = []) {
    const entry = new Entry(parent, name);
    this.#entries.push(entry);
    if (entry.extension) this.edit(entry, embeds);
    return entry;
  }

  /** Gives a file new markers. @param {Entry} file @param {Embed[]} embeds */
  edit(file, embeds = file.version.embeds) {
    const hidden = HIDDEN[file.extension].map((kind) => [kind, this.mark(`${kind} of ${file.path}`)]);
    file.version = { shown: this.mark(`contents of ${file.path}`), hidden, embeds };
  }

  /** @param {Entry} top */
  delete(top) {
    for (const entry of this.entries.filter((it) => it.isWithin(top))) entry.isDeleted = true;
  }

  /**
   * Why an entry stays at home, in the words of `--include`.
   * @param {Entry} entry @param {Entry[]} exempt Directories whose modes do not count.
   */
  reasonsToWithhold({ lineage, name, path }, exempt = []) {
    return [
      lineage.some((it) => it.isPrivate && !exempt.includes(it)) && 'private',
      this.ignored.has(name) && 'ignored',
      ARCHIVES.includes(path.split('/')[0]) && 'archived',
    ].filter(Boolean);
  }

  /**
   * The files that an embed can mean. It is certain if only one ever had the name, and still has it.
   * @param {string} name
   */
  resolve(name) {
    const files = this.#entries.filter(({ names }) => names.includes(name));
    return { files, isCertain: files.length === 1 && files[0].name === name };
  }

  /** Returns a new marker. @param {string} meaning */
  mark(meaning) {
    const hash = createHash('sha256').update(`sharing ${this.#markers.size}`).digest('hex');
    const marker = `mk${hash.slice(0, 16)}`;
    this.#markers.set(marker, meaning);
    return marker;
  }

  /** @param {string} marker */
  describe(marker) {
    return `${marker}, the ${this.#markers.get(marker)}`;
  }
}

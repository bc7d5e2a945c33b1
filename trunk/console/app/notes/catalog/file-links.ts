// Keeps the links of notes valid when a vault's files move. No IO.

import { baseName } from '../../model/format.js';
import { type Link, type Replacement, linksIn } from '../markdown/scan.ts';
import { fold, folderOf } from './entry.ts';
import { encode, join, relative } from './links.ts';

/** Finds the file of a link as a vault does: beside the note, from the top, and then by name. */
class FileIndex {
  #byName = new Map<string, string[]>();

  constructor(paths: string[]) {
    for (const path of paths.filter((it) => !/(^|\/)\./.test(it)).sort()) {
      const name = fold(baseName(path));
      const named = this.#byName.get(name) ?? [];
      named.push(path);
      this.#byName.set(name, named);
    }
  }

  resolve(note: string, name: string) {
    const [named, folder] = [this.#byName.get(fold(baseName(name))) ?? [], folderOf(note)];
    const isNear = (path: string) => fold(path).startsWith(fold(`${folder}/`));
    const tests: ((path: string) => boolean)[] = [
      (path) => path === join(folder, name),
      (path) => path === join('', name),
      (path) => fold(path) === fold(join(folder, name)),
      (path) => fold(path).endsWith(fold(name)) && isNear(path),
      (path) => fold(path).endsWith(fold(name)),
      isNear,
    ];
    return tests.map((test) => named.find(test)).find(Boolean) ?? named.at(0);
  }

  isUnique(path: string) {
    return this.#byName.get(fold(baseName(path)))?.length === 1;
  }
}

/** The move of one file or directory. In its methods, `note` is the linking note's old path. */
export class FileMove {
  #before: FileIndex;
  #after: FileIndex;
  #from: string;
  #to: string;

  /** `paths` are all files of the vault before the move. */
  constructor(paths: string[], from: string, to: string) {
    [this.#from, this.#to] = [from, to];
    this.#before = new FileIndex(paths);
    this.#after = new FileIndex(paths.map((path) => this.moved(path)));
  }

  /**
   * The file that a link must name afterwards, or undefined if it can stay. That includes a link
   * to another file, which the moved one would capture.
   */
  target(note: string, name: string) {
    const old = this.#before.resolve(note, name);
    if (!old) return undefined;
    const [file, from] = [this.moved(old), this.moved(note)];
    // Other programs do not search by name for a link that has a directory.
    if ((file !== old || from !== note) && name.includes('/')) {
      return [join(folderOf(from), name), name].includes(file) ? undefined : file;
    }
    const isRenamed = baseName(file) !== baseName(old);
    return isRenamed || this.#after.resolve(from, name) !== file ? file : undefined;
  }

  /** The new name of a link, before any escaping. */
  name(note: string, { name, isWiki }: Pick<Link, 'name' | 'isWiki'>) {
    const [file, from] = [this.target(note, name), this.moved(note)];
    if (!file) return undefined;
    if (!isWiki) return relative(folderOf(from), file);
    if (!name.includes('/') && this.#after.isUnique(file)) return baseName(file);
    return this.#after.resolve(from, file) === file ? file : relative(folderOf(from), file);
  }

  /** Labels and sizes stay. */
  rewrite(note: string, text: string): Replacement[] {
    return linksIn(text).flatMap((link) => {
      const [name, { from, to }] = [this.name(note, link), link];
      return name ? [{ from, to, insert: link.isWiki ? name : encode(name) }] : [];
    });
  }

  /** Where a path is afterwards. */
  moved(path: string) {
    const isMoved = `${path}/`.startsWith(`${this.#from}/`);
    return isMoved ? this.#to + path.slice(this.#from.length) : path;
  }
}

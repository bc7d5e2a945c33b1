// Resolves links between notes. No IO.

import { type Address, keyOf, vaultOf } from '../address.ts';
import { type Replacement, linksIn } from '../markdown/scan.ts';
import { type Entry, fold, folderOf, stemOf, withoutExtension } from './entry.ts';

/** The note that contains a link. */
export type Origin = Pick<Entry, 'space' | 'file' | 'path'>;

const lastName = (name: string) => fold(stemOf(name));
const namesOf = ({ file, title, aliases }: Entry) =>
  new Set([file, title, ...aliases].filter(Boolean).map(lastName));

const isBeside = (a: Address, b: Address) => a.space === b.space && vaultOf(a) === vaultOf(b);

/**
 * A shared note links only within its space, so that every member sees the same. A private one
 * links within its vault, and to shared notes.
 */
export const canLink = (from: Address, to: Address) =>
  from.space ? to.space === from.space : Boolean(to.space) || isBeside(from, to);

export class LinkIndex {
  #entries = new Map<string, Entry>();
  #byName = new Map<string, Entry[]>();

  get entries() {
    return [...this.#entries.values()];
  }

  get(address: Address) {
    return this.#entries.get(keyOf(address));
  }

  put(entry: Entry) {
    this.remove(entry);
    this.#entries.set(keyOf(entry), entry);
    for (const name of namesOf(entry)) this.#byName.set(name, this.#named(name).concat(entry));
  }

  remove(address: Address) {
    const old = this.get(address);
    this.#entries.delete(keyOf(address));
    for (const name of old ? namesOf(old) : []) {
      this.#byName.set(name, this.#named(name).filter((entry) => entry !== old));
    }
  }

  /** Whether another note in the same vault has this file. */
  isTaken(file: string, note: Address) {
    return this.#named(lastName(file)).some(
      (it) => isBeside(note, it) && it.path !== note.path && fold(it.file) === fold(file),
    );
  }

  /**
   * Looks beside the linking note, from the top folder, then by file name, title and alias.
   * The note's own vault comes first.
   */
  resolve(from: Origin, name: string): Entry | undefined {
    const wanted = fold(withoutExtension(name));
    const beside = join(fold(folderOf(from.file)), wanted);
    const file = (entry: Entry) => fold(withoutExtension(entry.file));
    const tests: ((entry: Entry) => boolean)[] = [
      (entry) => file(entry) === beside,
      (entry) => file(entry) === join('', wanted),
      (entry) => file(entry).endsWith(`/${join('', wanted)}`),
      (entry) => fold(withoutExtension(entry.title)) === wanted,
      (entry) => entry.aliases.some((alias) => fold(alias) === wanted),
    ];
    const all = this.#named(lastName(name)).toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
    const best = (entries: Entry[]) => tests.map((test) => entries.find(test)).find(Boolean);
    const reachable = all.filter((entry) => canLink(from, entry));
    return best(reachable.filter((entry) => isBeside(from, entry))) ?? best(reachable);
  }

  /** The notes that link to a note, each with the names that it uses. */
  backlinks(address: Address) {
    const target = this.get(address);
    if (!target) return [];
    const own = namesOf(target);
    return this.entries.flatMap((entry) => {
      const names = entry.links.filter(
        (name) => own.has(lastName(name)) && this.resolve(entry, name) === target,
      );
      return names.length > 0 ? [{ entry, names }] : [];
    });
  }

  /** The shortest name for a link. Other Markdown editors know file names, so those come first. */
  nameFor(from: Origin, target: Entry) {
    const names = target.file ? [stemOf(target.file), withoutExtension(target.file)] : [];
    const fits = (name: string) => this.resolve(from, name)?.path === target.path;
    return names.find(fits) ?? names.at(-1) ?? target.title;
  }

  /** Points the links with the given names at `target`. Labels and headings stay. */
  retarget(from: Origin, text: string, names: string[], target: Entry): Replacement[] {
    const wiki = this.nameFor(from, target);
    const url = encode(target.file ? relative(folderOf(from.file), target.file) : wiki);
    return linksIn(text)
      .filter(({ name }) => names.includes(name) && this.resolve(from, name)?.path !== target.path)
      .map(({ from, to, isWiki }) => ({ from, to, insert: isWiki ? wiki : url }));
  }

  #named(name: string) {
    return this.#byName.get(name) ?? [];
  }
}

/** Keeps the relative links to `files` valid when their note moves between two folders. */
export function rebaseLinks(text: string, files: string[], before: string, after: string) {
  return linksIn(text).flatMap(({ from, to, name, isWiki }): Replacement[] => {
    const file = files.find((it) => fold(it) === fold(join(before, name)));
    if (!file || fold(file) === fold(isWiki ? name : join(after, name))) return [];
    return [{ from, to, insert: isWiki ? file : encode(relative(after, file)) }];
  });
}

export const encode = (path: string) =>
  path.replace(/[ %()<>#"]/g, (character) => `%${character.charCodeAt(0).toString(16)}`);

export function join(folder: string, path: string) {
  const parts: string[] = [];
  for (const part of (path.startsWith('/') ? path : `${folder}/${path}`).split('/')) {
    if (part === '..') parts.pop();
    else if (part && part !== '.') parts.push(part);
  }
  return parts.join('/');
}

export function relative(folder: string, file: string): string {
  if (!folder) return file;
  if (file.startsWith(`${folder}/`)) return file.slice(folder.length + 1);
  return `../${relative(folderOf(folder), file)}`;
}

// Resolves links between notes. No IO.

import { type Address, keyOf, vaultInId } from '../address.ts';
import { type Replacement, linksIn } from '../markdown/scan.ts';
import { type Entry, fold, folderOf, sidesOf, stemOf, withoutExtension } from './entry.ts';

/** The note that contains a link. */
export type Origin = Pick<Entry, 'space' | 'file' | 'path'>;

/** A private note that is shared in place, and its copy in a space. */
export type Pair = { original: Address; copy: Address };

type Located = Address & Pick<Entry, 'vault'>;

const lastName = (name: string) => fold(stemOf(name));
const namesOf = (entry: Entry) => {
  const names = sidesOf(entry).flatMap(({ file, title, aliases }) => [file, title, ...aliases]);
  return new Set(names.filter(Boolean).map(lastName));
};

const isBeside = (a: Located, b: Located) => a.space === b.space && a.vault === b.vault;

/**
 * A shared note links within its space, so that every member sees the same. A private one links to
 * every note except those of another vault.
 */
function reaches(from: Located, to: Located) {
  if (from.space) return to.space === from.space;
  return Boolean(to.space) || !from.vault || !to.vault || from.vault === to.vault;
}

/** A note that is shared in place is one entry: its copy, with the original attached. */
export class LinkIndex {
  #stored = new Map<string, Entry>();
  #entries = new Map<string, Entry>();
  #byName = new Map<string, Entry[]>();
  /** By the key of either note. */
  #pairs = new Map<string, Pair[]>();

  /** The notes that lists show. */
  get entries() {
    return [...this.#entries.values()].filter(({ isTrashed }) => !isTrashed);
  }

  /** Every document, with originals and their copies apart. */
  get allStored() {
    return [...this.#stored.values()];
  }

  /** For an original, the entry of its copy. */
  get(address: Address) {
    const keys = [address, ...this.#pairsOf(address).map(({ copy }) => copy)].map(keyOf);
    return keys.map((key) => this.#entries.get(key)).find(Boolean);
  }

  stored(address: Address) {
    return this.#stored.get(keyOf(address));
  }

  isPaired(address: Address) {
    return this.#pairs.has(keyOf(address));
  }

  put(entry: Entry) {
    this.#stored.set(keyOf(entry), entry);
    this.#changed(entry);
  }

  remove(address: Address) {
    if (this.#stored.delete(keyOf(address))) this.#changed(address);
  }

  setPairs(pairs: Pair[]) {
    const affected = [...[...this.#pairs.values()].flat(), ...pairs];
    this.#pairs.clear();
    for (const pair of pairs) {
      for (const side of [pair.original, pair.copy]) {
        this.#pairs.set(keyOf(side), [...this.#pairsOf(side), pair]);
      }
    }
    for (const { original, copy } of affected) [original, copy].forEach((it) => this.#list(it));
  }

  /** Whether another note in the same vault has this file. */
  isTaken(file: string, note: Address | Located) {
    const located = this.#locate(note);
    return this.#named(lastName(file))
      .flatMap(sidesOf)
      .some((it) => isBeside(located, it) && it.path !== note.path && fold(it.file) === fold(file));
  }

  /** Whether every reader of `from` could follow a link to `to`. */
  canLink(from: Origin, to: Entry) {
    return sidesOf(to).some((side) => reaches(this.#locate(from), side));
  }

  /** A shared copy also links to what its original does, but only the owner has those notes. */
  resolve(from: Origin, name: string): Entry | undefined {
    const original = this.#entries.get(keyOf(from))?.original;
    return this.#find(this.#locate(from), name) ?? (original && this.#find(original, name));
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
    const [, { file, title }] = this.#facing(from, target);
    const names = file ? [stemOf(file), withoutExtension(file)] : [];
    const fits = (name: string) => this.resolve(from, name)?.path === target.path;
    return names.find(fits) ?? names.at(-1) ?? title;
  }

  /** Points the links with the given names at `target`. Labels and headings stay. */
  retarget(from: Origin, text: string, names: string[], target: Entry): Replacement[] {
    const [wiki, [origin, { file }]] = [this.nameFor(from, target), this.#facing(from, target)];
    const url = encode(file ? relative(folderOf(origin.file), file) : wiki);
    return linksIn(text)
      .filter(({ name }) => names.includes(name) && this.resolve(from, name)?.path !== target.path)
      .map(({ from, to, isWiki }) => ({ from, to, insert: isWiki ? wiki : url }));
  }

  /**
   * Looks beside the linking note, from the top folder, then by file name, title and alias.
   * The note's own vault comes first.
   */
  #find(from: Origin & Located, name: string) {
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
    const sides = all.filter(({ isTrashed }) => !isTrashed).flatMap(sidesOf);
    const reachable = sides.filter((side) => reaches(from, side));
    const found = best(reachable.filter((side) => isBeside(from, side))) ?? best(reachable);
    return found && this.get(found);
  }

  /** The sides of two notes that are in one place, where their paths relate to each other. */
  #facing(from: Origin, target: Entry): [Origin, Entry] {
    for (const origin of [from, this.#entries.get(keyOf(from))?.original ?? from]) {
      const side = sidesOf(target).find(({ space }) => space === origin.space);
      if (side) return [origin, side];
    }
    return [from, target];
  }

  #locate<T extends Address>(note: T): T & Located {
    if ('vault' in note) return note as T & Located;
    const stored = this.stored(note);
    return { ...note, vault: stored ? stored.vault : vaultInId(note) };
  }

  #changed(address: Address) {
    const partners = this.#pairsOf(address).flatMap(({ original, copy }) => [original, copy]);
    for (const one of [address, ...partners]) this.#list(one);
  }

  #list(address: Address) {
    const [key, entry] = [keyOf(address), this.#combined(address)];
    const old = this.#entries.get(key);
    this.#entries.delete(key);
    for (const name of old ? namesOf(old) : []) {
      this.#byName.set(name, this.#named(name).filter((it) => it !== old));
    }
    if (!entry) return;
    this.#entries.set(key, entry);
    for (const name of namesOf(entry)) this.#byName.set(name, this.#named(name).concat(entry));
  }

  #combined(address: Address): Entry | undefined {
    const [entry, pairs] = [this.stored(address), this.#pairsOf(address)];
    if (!address.space) return pairs.some(({ copy }) => this.stored(copy)) ? undefined : entry;
    const original = pairs.map((pair) => this.stored(pair.original)).find(Boolean);
    if (!entry || !original) return entry;
    const both = (name: 'tags' | 'links') => [...new Set([...entry[name], ...original[name]])];
    return { ...entry, original, tags: both('tags'), links: both('links') };
  }

  #pairsOf(address: Address) {
    return this.#pairs.get(keyOf(address)) ?? [];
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

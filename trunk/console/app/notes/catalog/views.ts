// The orders and groups of the list. No IO.

import { type Entry, fold, folderOf, homeOf } from './entry.ts';

/** With neither field, the recent notes. An empty string is the top of the folders or tags. */
export interface View {
  folder?: string;
  tag?: string;
  /** The vault that contains `folder`, if any. */
  vault?: string;
}

const { compare } = new Intl.Collator(undefined, { numeric: true });
const pinnedFirst = (a: Entry, b: Entry) => Number(b.isPinned) - Number(a.isPinned);
const byTitle = (a: Entry, b: Entry) => pinnedFirst(a, b) || compare(a.title, b.title);
const byTime = (a: Entry, b: Entry) => pinnedFirst(a, b) || b.editedMs - a.editedMs;

export const folderShown = (entry: Entry) => folderOf(homeOf(entry).file);

export const isWithin = (name: string, parent: string) => `${name}/`.startsWith(`${parent}/`);

/** The subfolders or nested tags of a view, with their sizes, and its notes. */
export function contentsOf(entries: Entry[], { folder, tag }: View) {
  if (folder !== undefined) {
    return {
      groups: childrenOf(folder, entries.map((it) => [folderShown(it)])),
      notes: entries.filter((it) => folderShown(it) === folder).sort(byTitle),
    };
  }
  if (tag === undefined) return { groups: [], notes: entries.toSorted(byTime) };
  const wanted = fold(tag);
  return {
    groups: childrenOf(wanted, entries.map(({ tags }) => tags)),
    notes: entries.filter(({ tags }) => tags.some((it) => isWithin(it, wanted))).sort(byTitle),
  };
}

/** The notes that a view draws on, and the vaults that it lists. */
export function splitVaults(entries: Entry[], view: View, known: Map<string, { name: string }>) {
  if (view.folder === undefined) return { entries, vaults: [] };
  const idOf = (entry: Entry) => homeOf(entry).vault;
  const isTop = !view.folder && !view.vault;
  const sizes = new Map<string | undefined, number>();
  for (const id of isTop ? entries.map(idOf) : []) {
    sizes.set(id, (sizes.get(id) ?? 0) + 1);
  }
  const vaults = [...known].map(([id, { name }]) => ({ id, name, size: sizes.get(id) ?? 0 }));
  return {
    entries: entries.filter((entry) => idOf(entry) === view.vault),
    vaults: isTop ? vaults.sort((a, b) => compare(a.name, b.name)) : [],
  };
}

function childrenOf(parent: string, namesByNote: string[][]) {
  const prefix = parent && `${parent}/`;
  const sizes = new Map<string, number>();
  for (const names of namesByNote) {
    const below = names.filter((name) => name.startsWith(prefix));
    for (const child of new Set(below.map((name) => name.slice(prefix.length).split('/')[0]))) {
      if (child) sizes.set(prefix + child, (sizes.get(prefix + child) ?? 0) + 1);
    }
  }
  return [...sizes].map(([name, size]) => ({ name, size })).sort((a, b) => compare(a.name, b.name));
}

// Renames, moves and pins notes, and updates the links to them.

import { ChangeSet } from '@codemirror/state';
import { findDocument } from '../../model/documents.js';
import { baseName } from '../../model/format.js';
import { fieldsOf } from '../../model/values.js';
import { inSpace } from '../../model/spaces.js';
import type { Backend, Fields } from '../../types.js';
import { type Address, refOf } from '../address.ts';
import { normalize, toSplices } from '../editing/changes.ts';
import { type Replacement, decode, linksIn } from '../markdown/scan.ts';
import { propertiesOf } from '../properties/front-matter.ts';
import { saveProperty } from '../properties/save.ts';
import type { Catalog } from './catalog.ts';
import { type Entry, asText, entryOf, folderOf, freeFile, homeOf, safeName, sidesOf, stemOf } from './entry.ts';
import type { FileMove } from './file-links.ts';
import { rebaseLinks } from './links.ts';
import { changeVault } from './membership.ts';

export class Organizer {
  #root: Backend;
  #catalog: Catalog;

  constructor(root: Backend, catalog: Catalog) {
    this.#root = root;
    this.#catalog = catalog;
  }

  /** Renames a note and its file. Resolves with the notes whose links could not be updated. */
  async rename(address: Address, title: string) {
    const { index } = this.#catalog;
    const { document } = await this.#backend(address).call('data.get', refOf(address));
    const read = entryOf(document, address.space, this.#catalog.vaultsIn(address.space));
    if (read.title) await this.#catalog.current();
    this.#catalog.record(address, document);
    const old = index.get(address) ?? read;
    // Links need a file name if the title cannot be written in one, or names another note.
    const isLinkable = title && !/[#^|[\]]/.test(title) && !index.resolve(old, title);
    const needsFile = !isLinkable && index.backlinks(old).length > 0;
    const failed = await this.#relocate(old, (side) => {
      if (!side.file && !needsFile) return { title };
      return { title, path: this.freeFile(side, folderOf(side.file), safeName(title)) };
    });
    if (!title || !old.title) return failed;
    await this.#edit(old, 'body', (text) => {
      const [line, marker, heading] = /^(\s*# +)(.*)/.exec(text) ?? ['', '', ''];
      const isTitle = heading.trim() === old.title;
      return isTitle ? [{ from: marker.length, to: line.length, insert: title }] : [];
    });
    const home = homeOf(old);
    const fields = await this.#read(home);
    if (fields.frontMatter && propertiesOf(fields).values.title === old.title) {
      await saveProperty(this.#backend(home), refOf(home), 'title', title);
    }
    return failed;
  }

  /** Without `into`, each note stays in its vault. Resolves like `rename`. */
  async move(notes: Address[], folder: string, into?: Pick<Entry, 'vault'>) {
    await this.#catalog.current();
    const failed: Entry[] = [];
    for (const address of notes) {
      const note = this.#catalog.index.get(address);
      if (note) failed.push(...(await this.#moveOne(note, folder, (into ?? homeOf(note)).vault)));
    }
    return failed;
  }

  /**
   * Runs `move`, points the links of `notes` at the moved files, and takes along the notes that
   * are in a moved directory. Resolves like `rename`.
   */
  async followFiles(notes: Entry[], plan: FileMove, move: () => Promise<unknown>) {
    // After the move, a vault drops the attachments of broken links.
    const entries = [];
    for (const note of notes) entries.push(movedAttachments(note, await this.#read(note), plan));
    await move();
    const failed: Entry[] = [];
    for (const [at, note] of notes.entries()) {
      try {
        for (const field of ['body', 'frontMatter']) {
          await this.#edit(note, field, (text) => plan.rewrite(note.file, text));
        }
        // A vault does this too, but a phone must show the picture while no computer runs.
        const { before, after } = entries[at];
        if (before.length === 0) continue;
        await this.#update(note, { attachments: { $arrayUnion: after } });
        await this.#update(note, { attachments: { $arrayRemove: before } });
      } catch {
        failed.push(note);
      }
    }
    for (const { path, space, file } of notes.filter((it) => plan.moved(it.file) !== it.file)) {
      const [note, folder] = [this.#catalog.index.get({ path, space }), folderOf(plan.moved(file))];
      const changes = (side: Entry) => ({ path: this.freeFile(side, folder, stemOf(file)) });
      if (note) failed.push(...(await this.#relocate(note, changes)));
    }
    return failed;
  }

  async pin(notes: Address[], pinned: boolean) {
    for (const note of notes) await this.#update(note, { pinned });
  }

  async delete(notes: Address[]) {
    for (const note of notes) {
      await this.#backend(note).call('data.delete', refOf(note));
      this.#catalog.record(note, null);
    }
  }

  freeFile(note: Address, folder: string, stem: string) {
    return freeFile(folder, stem, (file) => this.#catalog.index.isTaken(file, note));
  }

  async #moveOne(note: Entry, folder: string, vault?: string) {
    const home = homeOf(note);
    const isSameFolder = folderOf(home.file) === folder;
    if (isSameFolder && home.vault === vault) return [];
    const fields = await this.#read(home);
    const transfer = home.vault !== vault && (await changeVault(this.#backend(home), home, fields, vault));
    const pathIn = (side: Entry) => this.freeFile(side, folder, stemOf(side.file) || safeName(side.title));
    const failed = await this.#relocate(note, (side) => {
      if (side !== home) return isSameFolder ? {} : { path: pathIn(side) };
      if (!transfer) return { path: pathIn(side) };
      // A vault names the file of a note without a path after its title.
      const hasPath = folder || (vault && side.file);
      return { ...transfer, path: hasPath ? pathIn({ ...side, vault }) : { $delete: true } };
    });
    const plan = (text: string) => rebaseLinks(text, vaultFiles(fields), folderOf(home.file), folder);
    // Outside a vault, an attachment is found by the link that it has now.
    if (vault) await this.#edit(home, 'body', plan).catch(() => failed.push(note));
    return failed;
  }

  /** `plan` gives the changes of the note, and of its original if it is shared in place. */
  async #relocate(note: Entry, plan: (side: Entry) => Fields) {
    const { index } = this.#catalog;
    const incoming = index.backlinks(note).map((link) => ({ ...link, target: note }));
    const outgoing = note.links.flatMap((name) => {
      const target = index.resolve(note, name);
      return target ? [{ entry: note, names: [name], target }] : [];
    });
    for (const side of sidesOf(note)) {
      const [changes, { vault }] = [plan(side), await this.#read(side)];
      if (Object.keys(changes).length === 0) continue;
      // A vault would otherwise move a file that follows its title back to the top folder.
      await this.#update(side, typeof vault === 'string' ? { vault: true, ...changes } : changes);
    }
    const failed = new Set<Entry>();
    for (const { entry, names, target } of [...incoming, ...outgoing]) {
      const [from, to] = [index.get(entry) ?? entry, index.get(target) ?? target];
      if (names.every((name) => index.resolve(from, name) === to)) continue;
      if (!sidesOf(from).some((side) => index.canLink(side, to))) continue;
      await this.#relink(from, names, to).catch(() => failed.add(entry));
    }
    return [...failed];
  }

  async #relink(from: Entry, names: string[], to: Entry) {
    const plan = (text: string) => this.#catalog.index.retarget(from, text, names, to);
    await this.#edit(from, 'body', plan);
    // A copy has front matter only if its owner shares it, and then gets this edit by the merge.
    await this.#edit(homeOf(from), 'frontMatter', plan);
  }

  async #edit(note: Address, field: string, plan: (text: string) => Replacement[]) {
    if (plan(normalize(asText((await this.#read(note))[field]))).length === 0) return;
    const [backend, target] = [this.#backend(note), { ...refOf(note), field }];
    const { text, version } = await backend.call('text.read', target);
    const shown = normalize(text);
    const { splices } = toSplices(text, ChangeSet.of(plan(shown), shown.length));
    await backend.call('text.edit', { ...target, version, changes: splices });
    await this.#read(note);
  }

  async #update(note: Address, fields: Fields) {
    await this.#backend(note).call('data.update', { ...refOf(note), fields });
    await this.#read(note);
  }

  async #read(note: Address) {
    const document = await findDocument(this.#backend(note), refOf(note));
    this.#catalog.record(note, document);
    return fieldsOf(document?.fields);
  }

  #backend({ space }: Address) {
    return space ? inSpace(this.#root, space) : this.#root;
  }
}

/** The attachments that are files of a vault. They stay in place when their note moves. */
function vaultFiles({ attachments }: Fields) {
  const entries = [attachments].flat().map(fieldsOf);
  return entries.filter(({ version }) => version).map(({ path }) => asText(path));
}

/** The entries of a note's `attachments` whose links a move changes, and their replacements. */
function movedAttachments({ file }: Entry, fields: Fields, plan: FileMove) {
  const links = [fields.frontMatter, fields.body].map(asText).flatMap(linksIn);
  const pairs = [fields.attachments].flat().map(fieldsOf).flatMap((before) => {
    const link = links.find(({ name }) => name === decode(asText(before.target)));
    const [path, target] = link ? [plan.target(file, link.name), plan.name(file, link)] : [];
    if (!path || target === before.target) return [];
    // The path of an entry without a version identifies the file that the vault made of it.
    const moved = before.version ? { path } : {};
    return [{ before, after: { ...before, ...moved, name: baseName(path), target } }];
  });
  return { before: pairs.map(({ before }) => before), after: pairs.map(({ after }) => after) };
}

export const brokenLinks = (notes: Entry[]) =>
  `Links could not be updated in: ${notes.map(({ title }) => title || 'Untitled').join(', ')}.`;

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
import { type Entry, asText, entryOf, folderOf, freeFile, safeName, stemOf } from './entry.ts';
import type { FileMove } from './file-links.ts';
import { rebaseLinks } from './links.ts';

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
    const [old, fields] = [entryOf(document, address.space), fieldsOf(document.fields)];
    if (old.title) await this.#catalog.current();
    const changes: Fields = { title };
    // Links need a file name if the title cannot be written in one, or names another note.
    const isLinkable = title && !/[#^|[\]]/.test(title) && !index.resolve(old, title);
    if (old.file || (!isLinkable && index.backlinks(old).length > 0)) {
      changes.path = this.freeFile(old, folderOf(old.file), safeName(title));
    }
    const failed = await this.#relocate(old, changes);
    if (!title || !old.title) return failed;
    await this.#edit(old, 'body', (text) => {
      const [line, marker, heading] = /^(\s*# +)(.*)/.exec(text) ?? ['', '', ''];
      const isTitle = heading.trim() === old.title;
      return isTitle ? [{ from: marker.length, to: line.length, insert: title }] : [];
    });
    if (fields.frontMatter && propertiesOf(fields).values.title === old.title) {
      await saveProperty(this.#backend(old), refOf(old), 'title', title);
    }
    return failed;
  }

  /** Resolves like `rename`. */
  async move(notes: Address[], folder: string) {
    await this.#catalog.current();
    const failed: Entry[] = [];
    for (const note of notes.flatMap((it) => this.#catalog.index.get(it) ?? [])) {
      if (folderOf(note.file) === folder) continue;
      const path = this.freeFile(note, folder, stemOf(note.file) || safeName(note.title));
      const files = vaultFiles(await this.#read(note));
      failed.push(...(await this.#relocate(note, { path })));
      const plan = (text: string) => rebaseLinks(text, files, folderOf(note.file), folder);
      await this.#edit(note, 'body', plan).catch(() => failed.push(note));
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
      const note = this.#catalog.index.get({ path, space });
      const free = this.freeFile({ path, space }, folderOf(plan.moved(file)), stemOf(file));
      if (note) failed.push(...(await this.#relocate(note, { path: free })));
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

  async #relocate(note: Entry, changes: Fields) {
    const { index } = this.#catalog;
    const incoming = index.backlinks(note).map((link) => ({ ...link, target: note }));
    const outgoing = note.links.flatMap((name) => {
      const target = index.resolve(note, name);
      return target ? [{ entry: note, names: [name], target }] : [];
    });
    const { vault } = await this.#read(note);
    // A vault would otherwise move a file that follows its title back to the top folder.
    await this.#update(note, typeof vault === 'string' ? { ...changes, vault: true } : changes);
    const failed = new Set<Entry>();
    for (const { entry, names, target } of [...incoming, ...outgoing]) {
      const [from, to] = [index.get(entry) ?? entry, index.get(target) ?? target];
      if (names.every((name) => index.resolve(from, name) === to)) continue;
      await this.#relink(from, names, to).catch(() => failed.add(entry));
    }
    return [...failed];
  }

  async #relink(from: Entry, names: string[], to: Entry) {
    const plan = (text: string) => this.#catalog.index.retarget(from, text, names, to);
    for (const field of ['body', 'frontMatter']) await this.#edit(from, field, plan);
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

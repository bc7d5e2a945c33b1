// What the list and the links need to know about a note.

import { baseName } from '../../model/format.js';
import { fieldsOf, titleOf } from '../../model/values.js';
import type { Api, Fields } from '../../types.js';
import type { Address } from '../address.ts';
import { EXCERPT_SOURCE_MAX } from '../markdown/plain.ts';
import { linksIn, tagsIn } from '../markdown/scan.ts';
import { type Vault, vaultOf } from '../vault.ts';

/** File systems allow 255 bytes, and a character has up to four. */
const STEM_CHARACTERS_MAX = 60;

export interface Entry extends Address {
  title: string;
  /** The note's `path` field, such as `kitchen/Soup.md`. Empty if it has none. */
  file: string;
  /** The folder id of the vault that holds it. */
  vault: string | undefined;
  /** The user's private note, if this is its shared copy. */
  original?: Entry;
  aliases: string[];
  tags: string[];
  links: string[];
  start: string;
  isPinned: boolean;
  /** Whether it came from another app's trash. Trash lists it, and Notes does not. */
  isTrashed: boolean;
  editedMs: number;
}

/** The note that decides where the user sees an entry: its folder and its vault. */
export const homeOf = (entry: Entry) => entry.original ?? entry;

export const sidesOf = (entry: Entry) => (entry.original ? [entry, entry.original] : [entry]);

export const asText = (value: unknown) => (typeof value === 'string' ? value : '');
export const asTexts = (value: unknown) => [value].flat().map(asText).filter(Boolean);
export const folderOf = (file: string) => file.slice(0, Math.max(file.lastIndexOf('/'), 0));
export const withoutExtension = (file: string) => file.replace(/\.(md|markdown|txt)$/i, '');
export const stemOf = (file: string) => withoutExtension(baseName(file));

/** Names are compared without case. */
export const fold = (name: string) => name.normalize().toLowerCase();

/** An empty title stays empty, because a vault names the file of such a note after its id. */
export const noteTitle = (fields: Fields) =>
  titleOf(fields, fields.title === '' ? '' : stemOf(asText(fields.path)));

export function entryOf(document: Api['Document'], space?: string, vaults: Vault[] = []): Entry {
  const fields = fieldsOf(document.fields);
  const { aliases, alias } = fieldsOf(fields.properties);
  const body = asText(fields.body);
  const links = [asText(fields.frontMatter), body].flatMap(linksIn);
  const isUnedited = document.updated_ms === document.created_ms;
  const importedMs = isUnedited && Date.parse(asText(fieldsOf(fields.modifiedAt).$timestamp));
  // Without the clone, each substring would keep the whole text in memory.
  return structuredClone({
    path: document.path,
    space,
    title: noteTitle(fields),
    file: asText(fields.path),
    vault: vaultOf(document.path, fields, vaults)?.id,
    aliases: asTexts(aliases ?? alias),
    tags: [...new Set([...asTexts(fields.tags), ...tagsIn(body)].map(fold))],
    links: [...new Set(links.map(({ name }) => name))],
    start: body.slice(0, EXCERPT_SOURCE_MAX),
    isPinned: fields.pinned === true,
    isTrashed: fields.trashed === true,
    editedMs: importedMs || document.updated_ms || 0,
  });
}

/** A name that works in a wiki link and on every file system. */
export function safeName(title: string) {
  const plain = title.replace(/[\p{Cc}\s/\\:*?"<>|#^[\]]+/gu, ' ');
  return [...plain].slice(0, STEM_CHARACTERS_MAX).join('').replace(/^[. ]+|[. ]+$/g, '');
}

export function freeFile(folder: string, stem: string, isTaken: (file: string) => boolean) {
  const start = `${folder && `${folder}/`}${stem || 'Untitled'}`;
  let file = `${start}.md`;
  for (let number = 2; isTaken(file); number += 1) file = `${start} (${number}).md`;
  return file;
}

export const safeFolder = (path: string) => path.split('/').map(safeName).filter(Boolean).join('/');

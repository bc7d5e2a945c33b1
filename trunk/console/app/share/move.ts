// Copies and moves documents between places. The original is deleted last, so an interruption
// leaves two copies, never none.

import { readAttachments, storeAttachment } from '../data/attachments.js';
import { OWN_APP, findDocument, newId } from '../model/documents.js';
import { attachmentsOf, fieldsOf, parseExact, titleOf } from '../model/values.js';
import { vaultInId } from '../notes/address.ts';
import { VAULT_FIELDS } from '../notes/vault.ts';
import type { Api, Fields } from '../types.js';
import type { Place } from './places.js';

/** Set just before the original is deleted, so that the trash can tell a move from a deletion. */
const MOVED = 'rhizomeMovedTo';

/** A later deletion is that of a restored document, which still has the mark. */
const MARK_VALID_MS = 60_000;

/** The fields in which contacts and events keep their lines. */
const LINES = ['vcard', 'icalendar'];

/**
 * The fields to copy. A DAV upload stays behind, because it can hold removed values. Refuses a
 * document with conflicts, because a copy would lack the other versions.
 */
export async function readFields({ backend }: Place, path: string): Promise<Fields> {
  const { document } = await backend.call('data.get', { path });
  const hasUpload = isRecord(path) && 'etag' in fieldsOf(fieldsOf(document.fields).original);
  if (document.conflicts) {
    const title = titleOf(document.fields, 'Untitled');
    throw new Error(`“${title}” has conflicting edits. Resolve them under Conflicts first.`);
  }
  // An earlier release stored the upload, and changes alarms without the field `reminders`.
  const isCopied = (name: string) =>
    name !== MOVED && !(hasUpload && ['original', 'reminders'].includes(name));
  return Object.fromEntries(Object.entries(fieldsOf(document.fields)).filter(([k]) => isCopied(k)));
}

const isRecord = (path: string) => /^(contacts|events)\/[^/]+$/.test(path);

/**
 * Returns the path in `to`, which differs only if the original path is unsuitable there.
 * `onCopied` runs while both documents exist.
 */
export async function moveDocument(from: Place, to: Place, path: string, onCopied?: (target: string) => Promise<unknown>) {
  const original = await readFields(from, path);
  const target = await createCopy(to, path, await copyAttachments(from, to, path, original));
  await onCopied?.(target);
  await deleteMoved(from, to, path, original);
  return target;
}

/** Creates a document with fields whose attachments `to` has, and returns its path. */
export async function createCopy(to: Place, path: string, copied: Fields) {
  const fields = path.startsWith('notes/') ? outsideVaults(copied) : copied;
  const isUnsuitable = vaultInId({ path }) ?? (await findDocument(to.backend, { app: OWN_APP, path }));
  const target = isUnsuitable ? path.replace(/[^/]+$/, newId()) : path;
  await to.backend.call('data.batch', { ops: [{ op: 'create', path: target, fields }] });
  return target;
}

/** A note is in a vault only if the user puts it there, and its attachments are no vault's files. */
function outsideVaults(note: Fields) {
  const fields = Object.fromEntries(Object.entries(note).filter(([name]) => !VAULT_FIELDS.includes(name)));
  const own = (entry: unknown) => (fieldsOf(entry).version ? { ...fieldsOf(entry), version: undefined } : entry);
  return Array.isArray(fields.attachments) ? { ...fields, attachments: fields.attachments.map(own) } : fields;
}

/** Deletes a document whose fields `to` has now, unless it was edited since they were read. */
export async function deleteMoved(from: Place, to: Place, path: string, original: Fields) {
  if (JSON.stringify(await readFields(from, path)) !== JSON.stringify(original)) {
    const title = titleOf(original, 'Untitled');
    throw new Error(`“${title}” was edited while it was copied, so both versions were kept.`);
  }
  const mark = { space: to.space?.id ?? null, member: from.space?.member ?? null, at: Date.now() };
  await from.backend.call('data.update', { path, fields: { [MOVED]: mark } });
  await from.backend.call('data.delete', { path });
}

/** Whether the user moved this document from `place` to one of `places`. */
export function wasMoved(deleted: Api['Deleted'], place: Place, places: Place[]) {
  const { space, member, at } = fieldsOf(fieldsOf(deleted.fields)[MOVED]);
  return (
    typeof at === 'number' &&
    Math.abs(deleted.deleted_ms - at) < MARK_VALID_MS &&
    member === (place.space?.member ?? null) &&
    places.some((one) => (one.space?.id ?? null) === space)
  );
}

/** Each place encrypts with its own keys, so a reference works only where it was stored. */
export async function copyAttachments(from: Place, to: Place, path: string, fields: Fields) {
  const files = attachmentsOf(fields);
  if (files.length === 0) return fields;
  const contents = await readAttachments(from.backend, { app: OWN_APP, path }, files);
  const copies = new Map<unknown, unknown>();
  for (const [at, { name, type, field, reference }] of files.entries()) {
    const content = contents[at];
    if (!content) throw new Error(`${name} is not on this device. Connect a device that has it.`);
    // The pod takes removed values out of lines only if it receives them as text.
    if (to.space && isRecord(path) && LINES.includes(field)) {
      copies.set(reference, await content.text());
      continue;
    }
    const stored = await storeAttachment(to.backend, new File([content], name, { type }));
    copies.set(reference, stored.reference);
  }
  return fieldsOf(parseExact(JSON.stringify(fields, (_, it: unknown) => copies.get(it) ?? it)));
}

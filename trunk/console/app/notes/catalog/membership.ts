// The writes that move a note into or out of a vault. See docs/format/vault.md.

import { hasCode } from '../../model/error.js';
import { fieldsOf } from '../../model/values.js';
import type { Backend, Fields } from '../../types.js';
import type { Address } from '../address.ts';
import { asText } from './entry.ts';

/** The update that puts a note into `vault`, or into none. It lacks the note's new `path`. */
export async function changeVault(backend: Backend, note: Address, fields: Fields, vault?: string) {
  const changes: Fields = { inVault: vault ?? false, vault: { $delete: true } };
  if (!vault || !Array.isArray(fields.attachments)) return changes;
  const source = { kind: 'note', note: note.path } as const;
  const { files } = await backend.call('files.outgoing', { source, include: ['comments', 'properties'] });
  const attachments = [];
  for (const entry of fields.attachments.map(fieldsOf)) {
    // A vault writes only the attachments that stand for no file. One that links and shares
    // withhold keeps standing for its file, so that it stays withheld.
    const { version, ...own } = entry;
    const comesAlong = !version || files.some((it) => it.version === version && it.folder !== vault);
    if (comesAlong) await checkFree(backend, vault, entry);
    attachments.push(comesAlong ? own : entry);
  }
  return { ...changes, attachments };
}

async function checkFree(backend: Backend, folder: string, { path, bytes }: Fields) {
  if (!asText(path)) return;
  const existing = await backend.call('files.stat', { folder, path: asText(path) }).catch((error) => {
    if (!hasCode(error, 'not-found')) throw error;
  });
  if (existing && existing.bytes !== bytes) {
    throw new Error(`The vault already has another file “${asText(path)}”. Rename that one first.`);
  }
}

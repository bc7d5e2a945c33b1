// Connects notes with the folders that hold them. See docs/format/vault.md.

import { FILES_APP } from '../model/documents.js';
import { fieldsOf } from '../model/values.js';
import type { Backend, Fields } from '../types.js';
import { vaultInId } from './address.ts';

export interface Vault {
  id: string;
  name: string;
  /** Whether it is a first vault of 0.2.0 or earlier, whose notes do not name it. */
  isFirst: boolean;
}

/** The fields that place a note in a vault, or record that vault's state. A copy has none. */
export const VAULT_FIELDS = [
  'inVault',
  'vault',
  'private',
  'fileModifiedMs',
  'receivedTargets',
  'receivedFiles',
  'lostAttachments',
];

export async function listVaults(backend: Backend): Promise<Vault[]> {
  const { folders } = await backend.call('files.folders', {});
  const describe = async ({ id, name }: (typeof folders)[number]) => {
    const { document } = await backend.call('data.get', { app: FILES_APP, path: `folders/${id}` });
    return { id, name, isFirst: fieldsOf(document.fields).separate_notes !== true };
  };
  return Promise.all(folders.filter(({ notes }) => notes).map(describe));
}

/** The vault that a note was put into, among those of its place. */
export function vaultOf(path: string, fields: Fields, vaults: Vault[]) {
  if (!path.startsWith('notes/')) return undefined;
  const named = 'inVault' in fields ? fields.inVault : vaultInId({ path });
  if (named !== undefined) return vaults.find(({ id }) => id === named);
  return 'vault' in fields ? vaults.find(({ isFirst }) => isFirst) : undefined;
}

import { OWN_APP, newId } from '../model/documents.js';
import type { Ref } from '../types.js';
import { href } from '../ui/route.js';

/** A note's document path, and the id of its space if it is shared. */
export interface Address {
  path: string;
  space?: string;
}

export const keyOf = ({ space = '', path }: Address) => `${space}/${path}`;

/** The folder id of the vault that a note was created in. It may have moved since. */
export const vaultInId = ({ path }: Partial<Address>) =>
  /^notes\/vault-([\da-f]{32})-/.exec(path ?? '')?.[1];

export const newNoteId = (vault?: string | null) => `${vault ? `vault-${vault}-` : ''}${newId()}`;

export const refOf = ({ path }: Address): Ref => ({ app: OWN_APP, path });

export function noteHref({ path, space }: Address, params?: Record<string, string>) {
  const [collection, id] = path.split('/');
  const elsewhere = collection !== 'notes' && { collection };
  return href('notes', { id, ...(space && { space }), ...elsewhere, ...params });
}

export function addressIn(params: URLSearchParams): Address | undefined {
  const [id, space] = [params.get('id'), params.get('space') || undefined];
  const collection = params.get('collection') === RESCUE_COLLECTION ? RESCUE_COLLECTION : 'notes';
  return id ? { path: `${collection}/${id}`, space } : undefined;
}

/** Takes copies of unsaved text when all of `notes` is shared and cannot be written. */
export const RESCUE_COLLECTION = 'unsaved-notes';

// Synced folders, private and in spaces, and their addresses.

import { link } from '../records/items.ts';
import type { Place } from '../share/places.ts';
import type { FolderRef } from './contents.ts';

export interface Folder extends FolderRef {
  name: string;
  notes: boolean;
  keep_days: number;
  place: Place;
}

export async function foldersIn(place: Place): Promise<Folder[]> {
  const { backend, space } = place;
  const { folders } = await backend.call('files.folders', {});
  return folders.map((folder) => ({ ...folder, backend, place, space: space?.id }));
}

type Target = { path?: string; file?: string; version?: string };

export const folderLink = ({ id, space }: Omit<FolderRef, 'backend'>, target: Target = {}) =>
  link('files', { folder: id, space, ...target });

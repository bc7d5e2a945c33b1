// The space that synced folders take, and which device has run out of it.

import type { Api, Backend, Device, Methods, Status } from '../types.js';

export type FolderStatus = Methods['folder.pause']['answer'];

/** As the pod names a folder in warnings. */
export const labelOf = ({ space_name: space, name }: FolderStatus) =>
  space ? `${space}/${name}` : name;

export const keyOf = ({ space, id }: FolderStatus) => `${space ?? ''}/${id}`;

/** Deletes the trash, or all old versions including the trash. */
export const expire = (
  backend: Backend,
  folder: FolderStatus,
  options: { trash: boolean; dry_run?: boolean },
) =>
  backend.call('console.folder.expire', {
    folder: folder.dir ?? folder.id,
    space: folder.space ?? undefined,
    ...options,
  });

export const isOutOfSpace = ({ is, reason }: Status['state']) =>
  is === 'needs-attention' && /is out of storage space/.test(reason ?? '');

export const isAboutFullHost = ({ action }: Api['Finding']) =>
  /^ask for a larger quota, or: /.test(action ?? '');

export const isFull = ({ state, warnings = [] }: Status, { name }: Device) =>
  (isOutOfSpace(state) && Boolean(state.reason?.startsWith(`${name} is out of`))) ||
  warnings.some((it) => isAboutFullHost(it) && it.detail?.includes(`: ${name} is full`));

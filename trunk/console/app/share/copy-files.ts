// Copies approved files to another place. The pod or the browser's replica cleans and stores them.

import type { Backend, Methods } from '../types.js';

type Request = Methods['files.copy']['request'];
export type Source = Request['source'];
export type Include = NonNullable<Request['include']>[number];
export type List = Methods['files.outgoing']['answer'];
export type Copied = Methods['files.copy']['answer']['copies'][number];

/** A source, with the backend of its place. */
export interface Part {
  backend: Backend;
  source: Source;
}

/** Without a digest, the source is copied as it is now. */
export interface Approval extends Part {
  include: Include[];
  digest?: string;
}

/** Without `space` the copies are private, and without `folder` they are attachments. */
export interface Destination {
  space?: string;
  folder?: string;
}

/** For a copy that stays with its owner. */
export const EVERYTHING: Include[] = [
  'private',
  'ignored',
  'archived',
  'comments',
  'properties',
  'locations',
];

/** Every request lists the source again, but only its end reports progress. */
export const ITEMS_PER_REQUEST = 20;

/** Returns one result for each item. Repeating a copy resumes it. */
export async function copyItems(
  { backend, source, include, digest }: Approval,
  to: Destination,
  items: Request['items'],
  onProgress?: (done: number) => void,
) {
  const request = { source, include, digest, to_space: to.space, to_folder: to.folder };
  const copies: Copied[] = [];
  while (copies.length < items.length) {
    onProgress?.(copies.length);
    const batch = items.slice(copies.length, copies.length + ITEMS_PER_REQUEST);
    copies.push(...(await backend.call('files.copy', { ...request, items: batch })).copies);
  }
  return copies;
}

/** Creates a folder that never merges with another one, and returns its id. */
export async function createTarget(approval: Approval, space: string | undefined, name: string) {
  const { backend, source, include, digest } = approval;
  const target = { to_space: space, to_folder: name, new_folder: true, items: [] };
  const { folder } = await backend.call('files.copy', { source, include, digest, ...target });
  if (!folder) throw new Error(`The folder “${name}” could not be created.`);
  return folder.id;
}

/** A file that was approved, and could not be copied. */
export type Omitted = { path: string; reason: string };

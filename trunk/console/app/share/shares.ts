// The records of files and notes that are shared in place. A pod acts on them; see
// docs/format/shares.md.

import { FILES_APP } from '../model/documents.js';
import type { Backend } from '../types.js';
import type { Include } from './copy-files.ts';

export type Source =
  | { kind: 'files'; folder: string; path: string; target: string }
  | { kind: 'note'; note: string; copy: string };

export interface Share {
  /** The document path of the record. */
  path: string;
  title: string;
  space: string;
  source: Source;
  include?: Include[];
  state?: 'copying' | 'active' | 'stalled';
  problem?: string | null;
}

type Stored = Partial<Share> & { v?: number; stopped?: boolean };

/** The shares that are not stopped. */
export async function listShares(backend: Backend) {
  const shares: Share[] = [];
  let after: string | null | undefined;
  do {
    const page = await backend.call('data.ls', { app: FILES_APP, collection: 'shares', after });
    for (const { path, fields } of page.documents ?? []) {
      const stored = fields as Stored;
      if ([1, 2].includes(stored.v ?? 0) && stored.source && !stored.stopped) shares.push({ ...(stored as Share), path });
    }
    after = page.next;
  } while (after);
  return shares;
}

/** `texts` has a note's text fields as they were copied. */
export async function startShare(
  backend: Backend,
  share: Pick<Share, 'title' | 'space' | 'source' | 'include'>,
  texts: Record<string, string> = {},
) {
  const path = `shares/${crypto.randomUUID().replaceAll('-', '')}`;
  const bases = Object.entries(texts).map(([name, base]) => ({
    op: 'create' as const,
    path: `${path}/texts/${name}`,
    fields: { base },
  }));
  const record = { op: 'create' as const, path, fields: { v: 1, ...share } };
  await backend.call('data.batch', { app: FILES_APP, ops: [record, ...bases] });
}

export async function stopShares(backend: Backend, shares: Share[]) {
  for (const { path } of shares) {
    await backend.call('data.update', { app: FILES_APP, path, fields: { stopped: true } });
  }
}

/** Whether a running share copies files into this folder of a space. */
export const feedsFolder = async (backend: Backend, space: string, folder: string) =>
  (await listShares(backend)).some(
    ({ source, space: id }) => id === space && source.kind === 'files' && source.target === folder,
  );

export const isOfNote = ({ source }: Share, path: string) =>
  source.kind === 'note' && source.note === path;

export const isOfCopy = (share: Share, space: string, path: string) =>
  share.space === space && share.source.kind === 'note' && share.source.copy === path;

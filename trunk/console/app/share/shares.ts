// The records of files and notes that are shared in place. A pod acts on them; see
// docs/format/shares.md.

import { FILES_APP } from '../model/documents.js';
import type { Backend } from '../types.js';

export type Source =
  | { kind: 'files'; folder: string; path: string; target: string }
  | { kind: 'note'; note: string; copy: string };

export interface Share {
  /** The document path of the record. */
  path: string;
  title: string;
  space: string;
  source: Source;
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
      if (stored.v === 1 && stored.source && !stored.stopped) shares.push({ ...(stored as Share), path });
    }
    after = page.next;
  } while (after);
  return shares;
}

/** `texts` has a note's text fields as they were copied. */
export async function startShare(
  backend: Backend,
  share: Pick<Share, 'title' | 'space' | 'source'>,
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

export const isOfFiles = ({ source }: Share, folder: string, path: string) =>
  source.kind === 'files' && source.folder === folder && source.path === path;

export const isOfNote = ({ source }: Share, path: string) =>
  source.kind === 'note' && source.note === path;

export const isOfCopy = (share: Share, space: string, path: string) =>
  share.space === space && share.source.kind === 'note' && share.source.copy === path;

// Shares a folder, directory or file: in place on a computer, and as a one-time copy on a phone.

import { useRef } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { openDialog } from '../components/dialog.tsx';
import { listEntries } from '../files/contents.ts';
import { usePod } from '../hooks/pod.ts';
import { baseName } from '../model/format.js';
import type { Context, Space } from '../types.js';
import { type Approval, type List, copyItems, createTarget } from './copy-files.ts';
import { FileShareStatus, listShared } from './file-shares.tsx';
import { LinkOffer } from './link.tsx';
import { type Place, placeOf } from './places.ts';
import { listParts, showOmitted, useReview } from './review.tsx';
import { ShareForm } from './share-form.tsx';
import { showPeople } from './show-people.tsx';
import { withdrawFiles } from './withdraw-files.tsx';

const FOLLOWS = `While your computer is online, files that you add, change, rename or delete here
  follow. What others add or change stays in the shared folder, and never alters your originals.`;

type Files = { folder: string; path?: string; space?: string };

/** For a shared folder, directory or file, it manages the people. */
export async function shareFiles(context: Context, { folder, path = '', space: id }: Files) {
  const { backend, space, writable } = await placeOf(context.backend, id);
  const source = { kind: 'path', folder, path } as const;
  const isDirectory =
    !path || (await backend.call('files.stat', { folder, path })).kind === 'directory';
  const target = { title: path || 'this folder', source, space: id, isDirectory };
  if (space) {
    const stop = (close: () => void) => withdrawFiles(context, { space, folder, path }, close);
    const mayStop = writable && space.role === 'owner';
    const shared = { title: path || 'folder', space, target };
    return showPeople(context, { ...shared, stop: mayStop ? stop : undefined });
  }
  const [{ spaces }, { folders }] = await Promise.all([
    backend.call('space.list', {}),
    backend.call('files.folders', {}),
  ]);
  const title = baseName(path) || (folders.find((it) => it.id === folder)?.name ?? 'folder');
  openDialog(context, `Share ${path || title}`, (close) => (
    <>
      <LinkOffer {...{ context, target, close }} />
      <FileShareStatus {...{ folder, path }} />
      <ShareFiles {...{ title, folder, path, spaces, close }} />
    </>
  ));
}

type Props = { title: string; folder: string; path: string; spaces: Space[]; close(): void };

function ShareFiles({ folder, path, ...form }: Props) {
  const context = usePod();
  const { backend } = context;
  const source = { kind: 'path', folder, path } as const;
  /** The folders that earlier attempts have created, by space. */
  const targets = useRef(new Map<string, string>()).current;
  // Only a pod can follow the originals, and a phone may have none.
  const follows = backend.methods.has('share.create');
  const review = useReview((include) =>
    follows ? listShared({ backend, source }, include) : listParts([{ backend, source }], include),
  );
  const send = (to: Place, onProgress: (done: number, total: number) => void) =>
    review.approve(async ([approval]) => {
      const [{ include, digest, list }, space] = [approval, to.space?.id ?? ''];
      if (follows) return backend.call('share.create', { space, source, include, digest });
      if (list.count === 0) throw new Error(`${form.title} has no files to share.`);
      const target = targets.get(space) ?? (await createTarget(approval, space, form.title));
      targets.set(space, target);
      const paths = await listedPaths(approval, folder, path);
      const items = paths.map((it) => ({ path: it }));
      const report = (done: number) => onProgress(done, items.length);
      const copies = await copyItems(approval, { space, folder: target }, items, report);
      if (copies.filter(({ entry }) => entry).length >= list.count) return;
      const omitted = copies.flatMap(({ refused: reason }, at) =>
        reason ? { path: paths[at], reason } : [],
      );
      showOmitted(context, omitted);
    });
  return (
    <ShareForm {...form} {...{ review, send }}>
      <Notice tone="plain">
        Your originals stay here. You all see a copy in Files, in a shared folder.{' '}
        {follows ? FOLLOWS : 'Later changes stay private. To send those too, share on a computer.'}
      </Notice>
    </ShareForm>
  );
}

/** A list names only its first files. Of the others, the copy refuses those that it withholds. */
async function listedPaths(approval: Approval & { list: List }, folder: string, path: string) {
  const { backend, list } = approval;
  const paths = list.files.map((it) => it.path);
  if (paths.length === list.count) return paths;
  const entries = await listEntries({ backend, id: folder }, path, true);
  const below = entries.filter(({ kind }) => kind === 'file');
  return [...new Set([...paths, ...below.map((it) => it.path.slice(path ? path.length + 1 : 0))])];
}

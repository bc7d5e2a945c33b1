// The Share action of notes and files.

import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { OWN_APP } from '../model/documents.js';
import { baseName, size } from '../model/format.js';
import { attachmentsOf, titleOf } from '../model/values.js';
import { folderOfNote } from '../notes/vault.ts';
import { unbind } from '../spaces/bindings.tsx';
import { Members, revokeInvites } from '../spaces/members.tsx';
import type { Context, Fields, Space } from '../types.js';
import { confirmAction } from './confirm.tsx';
import { copyFile, mayHaveLocation, selectFiles } from './copy-files.ts';
import { LinkOffer, type LinkTarget, openLinkDialog } from './link.tsx';
import { moveDocument, readFields } from './move.ts';
import { listText, otherReaders } from './people.ts';
import { type Place, covers, placeOf } from './places.ts';
import { ShareForm } from './share-form.tsx';
import { ShareStatus } from './share-status.tsx';
import { type Share, isOfCopy, isOfFiles, isOfNote, listShares, startShare, stopShares } from './shares.ts';
import { shareInPlace, withdrawNote } from './vault-note.ts';
import { withdrawFiles } from './withdraw-files.tsx';

interface Notes {
  title: string;
  paths: string[];
  space?: string;
  /** Receives the new place and paths. */
  onMoved?(space: string | undefined, paths: string[]): void;
}

/** Moves private documents into a space, or shares a vault's notes in place. Or manages people. */
export async function shareNotes(context: Context, notes: Notes) {
  const [{ backend }, { title, paths }] = [context, notes];
  if (paths.length === 0) throw new Error(`${title} has nothing to share.`);
  const from = await placeOf(backend, notes.space, { app: OWN_APP, path: paths[0] });
  const { space } = from;
  const isNote = paths.length === 1 && paths[0].startsWith('notes/');
  const source = { kind: 'note', note: paths[0] } as const;
  const target = isNote ? { title, source, space: notes.space } : undefined;
  if (space) {
    const stop = (close: () => void) => (
      <Button onClick={() => stopSharing(context, notes, space, close)}>Stop sharing</Button>
    );
    const mayStop = space.role === 'owner' || (await findBinding(context, paths));
    const of = (share: Share) => paths.some((path) => isOfCopy(share, space.id, path));
    return showPeople(context, { title, space, target, of }, from.writable && mayStop ? stop : undefined);
  }
  if (await findBinding(context, paths)) throw new Error(`Part of ${title} is already shared.`);
  const documents: Fields[] = [];
  for (const path of paths) documents.push(await readFields(from, path));
  const items = documents.map(describe);
  const hasPhotos = attachmentsOf(documents).some(({ name }) => mayHaveLocation(name));
  const { spaces } = await backend.call('space.list', {});
  const vault = (await folderOfNote(backend, paths[0]))?.name;
  openDialog(context, `Share ${title}`, (close) => (
    <>
      <LinkOffer {...{ context, target, close }} />
      <ShareStatus of={(share) => paths.some((path) => isOfNote(share, path))} />
      <ShareNotes {...{ notes, from, vault, hasPhotos, spaces, items, close }} />
    </>
  ));
}

const LocationNotice = () => (
  <Notice tone="warn">
    Photos and videos can contain the location where they were taken. That is shared too.
  </Notice>
);

function describe(fields: Fields) {
  const files = listText(attachmentsOf(fields).map(({ name }) => name));
  return titleOf(fields, 'Untitled') + (files && `, with ${files}`);
}

async function findBinding({ backend }: Context, paths: string[]) {
  const { bindings } = await backend.call('space.bindings', {});
  return bindings.find((binding) => paths.some((path) => covers(binding, { app: OWN_APP, path })));
}

interface NotesProps {
  notes: Notes;
  from: Place;
  vault?: string;
  hasPhotos: boolean;
  spaces: Space[];
  items: string[];
  close(): void;
}

function ShareNotes({ notes, from, vault, hasPhotos, ...form }: NotesProps) {
  const { title, paths, onMoved } = notes;
  const moved = useRef<string[]>([]).current;
  const send = async (to: Place, index: number) => {
    const isInVault = await folderOfNote(from.backend, paths[index]);
    moved.push(await (isInVault ? shareInPlace : moveDocument)(from, to, paths[index]));
  };
  return (
    <ShareForm {...form} title={title} send={send} onSent={(to) => onMoved?.(to.space?.id, moved)}>
      {hasPhotos && <LocationNotice />}
      {vault && (
        <Notice tone="plain">
          The file stays in your folder “{vault}”. While your computer is online, edits to it reach
          the others, and their edits change its text. If they delete the note, your file stays.
          Files that you link in another editor later are not sent: attach them in Notes.
        </Notice>
      )}
    </ShareForm>
  );
}

async function stopSharing(context: Context, notes: Notes, space: Space, close: () => void) {
  const [{ backend }, { title, paths, onMoved }] = [context, notes];
  const finish = (now: string[]) => {
    close();
    onMoved?.(undefined, now);
  };
  const binding = await findBinding(context, paths);
  if (binding?.space === space.id) return unbind(context, binding, () => finish(paths));
  if (binding) throw new Error(`It cannot become private while you share “${binding.path}”.`);
  const [from, to] = [await placeOf(backend, space.id), await placeOf(backend)];
  const body = `It becomes private, and is deleted for ${listText(otherReaders(space)) || 'others'}.
    What was shared so far stays in their Trash. Open invites to ${space.name} stop working.`;
  const moved: string[] = [];
  const question = { title: `Stop sharing ${title}?`, submit: 'Stop sharing', body };
  confirmAction(context, question, async () => {
    await revokeInvites(context, space.id);
    const shares = await listShares(backend);
    for (const path of paths.slice(moved.length)) {
      const share = shares.find((it) => isOfCopy(it, space.id, path));
      moved.push(await (share ? withdrawNote(from, to, share, path) : moveDocument(from, to, path)));
    }
    finish(moved);
  });
}

type Actions = (close: () => void) => ComponentChildren;

type Shared = { title: string; space: Space; target?: LinkTarget; of?(share: Share): boolean };

function showPeople(context: Context, { title, space, target, of }: Shared, actions?: Actions) {
  openDialog(context, `Share ${title}`, (close) => (
    <div class="stack">
      <LinkOffer {...{ context, target, close }} />
      <p>Shared with everyone in the space “{space.name}”.</p>
      {of && <ShareStatus of={of} />}
      <Members id={space.id} />
      <div class="actions end">
        {actions?.(close)}
        <Button onClick={close}>Done</Button>
      </div>
    </div>
  ));
}

const FOLLOWS = ` While your computer is online, files that you add, change, rename or delete here
  follow. What others add or change stays in the shared folder, and never alters your originals.`;

type Files = { folder: string; path?: string; space?: string };

/** Shares a private folder, directory or file in place. For a shared one, manages people. */
export async function shareFiles(context: Context, { folder, path, space: id }: Files) {
  const { backend, space, writable } = await placeOf(context.backend, id);
  const source = { kind: 'path', folder, path: path ?? '' } as const;
  const link = { title: path || 'this folder', source, space: id };
  if (space) {
    const stop = (close: () => void) => (
      <Button onClick={() => withdrawFiles(context, { space, folder, path }, close)}>
        Stop sharing
      </Button>
    );
    const mayStop = writable && space.role === 'owner';
    return showPeople(context, { title: path || 'folder', space, target: link }, mayStop ? stop : undefined);
  }
  const selection = await selectFiles(backend, folder, path);
  const { target, files, omitted, hasNotes } = selection;
  // A link can include a vault's notes.
  if (files.length === 0 && hasNotes) return openLinkDialog(context, link);
  if (files.length === 0) throw new Error(`${target} has no files to share.`);
  const { spaces } = await backend.call('space.list', {});
  const items = files.map((file) => `${file.path} (${size(file.entry.bytes)})`);
  const of = (share: Share) => isOfFiles(share, selection.folder, path ?? '');
  // Only a pod can follow the originals, and a phone may have none.
  const follows = backend.methods.has('folder.list');
  const send = async (to: Place, index: number) => {
    const created = index === 0 && (await to.backend.call('files.create', { name: target }));
    if (!follows) return copyFile(backend, to.backend, selection, files[index]);
    if (!created || !to.space) return;
    const source = { kind: 'files', folder: selection.folder, path: path ?? '', target: created.id } as const;
    const share = { title: baseName(path ?? '') || target, space: to.space.id, source };
    const earlier = (await listShares(backend)).filter((it) => of(it) && it.space === share.space);
    // A stalled share may be pinned to an earlier directory of this name, or to a deleted folder.
    if (earlier.some((it) => it.state !== 'stalled')) return;
    await stopShares(backend, earlier);
    await startShare(backend, share);
  };
  openDialog(context, `Share ${path || target}`, (close) => (
    <>
      <LinkOffer {...{ context, target: link, close }} />
      <ShareStatus of={of} />
      <ShareForm title={target} {...{ spaces, items, send, close }}>
        <Notice tone="plain">
          Your originals stay here. You all see a copy in Files, in the shared folder “{target}”.
          {follows ? FOLLOWS : ' Later changes stay private. To send those too, share on a computer.'}
          {omitted > 0 && ' Hidden files and links are left out.'}
          {hasNotes && ' Share this folder’s notes from Notes.'}
        </Notice>
        {files.some((file) => mayHaveLocation(file.path)) && <LocationNotice />}
      </ShareForm>
    </>
  ));
}

// The Share action of notes, contacts, events and bookmarks.

import { useRef } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { openDialog } from '../components/dialog.tsx';
import { OWN_APP } from '../model/documents.js';
import { attachmentsOf, titleOf } from '../model/values.js';
import { NoteShareForm } from '../notes/sharing/form.tsx';
import { LinkMover, linksTo } from '../notes/sharing/links.ts';
import { unbind } from '../spaces/bindings.tsx';
import { revokeInvites } from '../spaces/members.tsx';
import type { Context, Fields, Space } from '../types.js';
import { confirmAction } from './confirm.tsx';
import { LinkOffer, type LinkTarget } from './link.tsx';
import { moveDocument, readFields } from './move.ts';
import { listText, otherReaders } from './people.ts';
import { type Place, covers, placeOf } from './places.ts';
import { ShareForm } from './share-form.tsx';
import { ShareStatus } from './share-status.tsx';
import { type Share, isOfCopy, isOfNote } from './shares.ts';
import { showPeople } from './show-people.tsx';
import { withdrawNote } from './vault-note.ts';

interface Notes {
  title: string;
  paths: string[];
  space?: string;
  /** What Get a link shows. */
  link?: LinkTarget;
  /** Receives the new place and paths. */
  onMoved?(space: string | undefined, paths: string[]): void;
}

/** Moves private documents into a space, or shares a vault's notes in place. Or manages people. */
export async function shareNotes(context: Context, notes: Notes) {
  const [{ backend }, { title, paths }] = [context, notes];
  if (paths.length === 0) throw new Error(`${title} has nothing to share.`);
  const from = await placeOf(backend, notes.space, { app: OWN_APP, path: paths[0] });
  const { space } = from;
  const target = notes.link;
  if (space) {
    const stop = (close: () => void) => stopSharing(context, notes, space, close);
    const mayStop = space.role === 'owner' || (await findBinding(context, paths));
    const of = (share: Share) => paths.some((path) => isOfCopy(share, space.id, path));
    const shared = { title, space, target, status: <ShareStatus of={of} /> };
    return showPeople(context, { ...shared, stop: from.writable && mayStop ? stop : undefined });
  }
  if (await findBinding(context, paths)) throw new Error(`Part of ${title} is already shared.`);
  const { spaces } = await backend.call('space.list', {});
  const areNotes = paths.every((path) => path.startsWith('notes/'));
  const documents: Fields[] = [];
  for (const path of areNotes ? [] : paths) documents.push(await readFields(from, path));
  const Form = areNotes ? NoteShareForm : RecordShareForm;
  openDialog(context, `Share ${title}`, (close) => (
    <>
      <LinkOffer {...{ context, target, close }} />
      <ShareStatus of={(share) => paths.some((path) => isOfNote(share, path))} />
      <Form {...{ title, paths, from, documents, spaces, close }} onMoved={notes.onMoved} />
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

interface RecordsProps extends Pick<Notes, 'title' | 'paths' | 'onMoved'> {
  from: Place;
  documents: Fields[];
  spaces: Space[];
  close(): void;
}

function RecordShareForm({ paths, from, documents, onMoved, ...form }: RecordsProps) {
  const moved = useRef<string[]>([]).current;
  const send = async (to: Place, onProgress: (done: number, total: number) => void) => {
    for (const path of paths.slice(moved.length)) {
      onProgress(moved.length, paths.length);
      moved.push(await moveDocument(from, to, path));
    }
  };
  const hasPhotos = attachmentsOf(documents).some(({ type }) => /^(image|video)\//i.test(type));
  return (
    <ShareForm {...form} items={documents.map(describe)} send={send} onSent={(to) => onMoved?.(to.space?.id, moved)}>
      {hasPhotos && <LocationNotice />}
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
  const addresses = paths.filter((path) => path.startsWith('notes/')).map((path) => ({ path, space: space.id }));
  const links = addresses.length > 0 ? await linksTo(backend, addresses) : [];
  const body = `It becomes private, and is deleted for ${listText(otherReaders(space)) || 'others'}.
    What was shared so far stays in their Trash, also for anyone who joins later.
    Open invites to ${space.name} stop working.
    ${links.length > 0 ? 'Your link keeps working. Revoke it under Links.' : ''}
    ${addresses.length > 0 && !backend.methods.has('link.list') ? 'A link to it from a computer stops showing it.' : ''}`;
  const [moved, mover] = [[] as string[], new LinkMover(context, links)];
  const question = { title: `Stop sharing ${title}?`, submit: 'Stop sharing', body };
  confirmAction(context, question, async () => {
    await revokeInvites(context, space.id);
    for (const path of paths.slice(moved.length)) moved.push(await withdrawNote(from, to, path, mover));
    finish(moved);
    mover.askAboutRest();
  });
}

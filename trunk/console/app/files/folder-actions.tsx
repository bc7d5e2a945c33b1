// Renaming and deleting a whole folder. Only a pod serves these methods.

import { Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { usePod } from '../hooks/pod.ts';
import { count } from '../model/format.js';
import { findCopies, sharedBelow, spacesOf } from '../photos/copies.ts';
import { confirmAction } from '../share/confirm.tsx';
import { listText } from '../share/people.ts';
import { href } from '../ui/route.js';
import { askName } from './actions.tsx';
import { type Folder, folderLink } from './folder.ts';
import { useSyncStatus } from './sync-status.tsx';

export function FolderActions({ folder }: { folder: Folder }) {
  const context = usePod();
  const { folders, statusOf } = useSyncStatus();
  const { backend, id, name, place } = folder;
  const status = statusOf(folder);
  // The pod would prefer a synced folder that has this id and name in a space.
  const isShadowed = !status?.dir && !place.space &&
    folders?.some((it) => it.id === id && it.name === name && it.dir);
  if (!status || isShadowed || !place.writable) return null;
  const key = status.dir ?? id;
  const rename = () =>
    askName(context, { title: `Rename ${name}`, submit: 'Rename', name }, async (next) => {
      await backend.call('folder.rename', { folder: key, name: next });
      return folderLink(folder);
    });
  const remove = async () => {
    const planned = await backend.call('folder.delete', { folder: key, dry_run: true });
    const { copies } = await findCopies(context.backend, await sharedBelow(folder, ''));
    const body = (
      <>
        {copies.length > 0 && (
          <Notice tone="warn">
            Everyone in {listText(spacesOf(copies))} can still see {count(copies.length, 'photo')} from
            it in shared albums. To withdraw those, remove them from their albums first.
          </Notice>
        )}
        {planned.files_not_here > 0 && (
          <Notice tone="warn">
            This computer has no ordinary copy of {count(planned.files_not_here, 'file')}.
          </Notice>
        )}
        <p>
          It is deleted {place.space ? 'for everyone' : 'on all your devices'}. Files on disks stay
          {folder.notes && ', and so do your notes'}. You can restore it from Files for{' '}
          {count(folder.keep_days, 'day')}.
        </p>
      </>
    );
    const question = { title: `Delete ${name}?`, submit: 'Delete', kind: 'danger' as const, body };
    confirmAction(context, question, async () => {
      await backend.call('folder.delete', { folder: key });
      location.replace(href('files'));
    });
  };
  const isOwner = !place.space || place.space.role === 'owner';
  return (
    <>
      <Button icon="edit" label="Rename folder" onClick={rename} />
      {isOwner && <Button icon="trash" label="Delete folder" onClick={remove} />}
    </>
  );
}

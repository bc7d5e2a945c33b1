// What the user can do with a selection, or with the photo in the viewer.

import { useState } from 'preact/hooks';
import { Button } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { baseName, count } from '../model/format.js';
import { confirmDelete } from '../share/delete.tsx';
import { openLinkDialog } from '../share/link.tsx';
import type { Context } from '../types.js';
import { button } from '../ui/controls.js';
import { toast } from '../ui/dialog.js';
import type { IconName } from '../ui/icons.js';
import { addToAlbum } from './album-dialogs.tsx';
import { type Album, removeMembers, unneededCopies } from './albums.ts';
import { sourceOf } from './copies.ts';
import { type Change, byPlace, changeDetails } from './details.ts';
import { deletionOf, download, withCopies } from './files.ts';
import { timelineFilter } from './folders.tsx';
import { changeDates } from './info.tsx';
import { type Photo, withMotion } from './photo.ts';
import { ownCopies, removalOf, withSharedCopies } from './withdraw.ts';

interface Props {
  photos: Photo[];
  album?: Album;
  /** Called after any action. */
  onDone?(): void;
  /** Called when the photos leave the grid, before Undo is offered. A dialog would cover that. */
  onRemoved?(): void;
}

const titleOf = (photos: Photo[]) =>
  photos.length === 1 ? baseName(photos[0].entry.path) : count(photos.length, 'item');

export function Actions({ photos, album, onDone, onRemoved = onDone }: Props) {
  const context = usePod();
  const [downloaded, setDownloaded] = useState<number>();
  const files = withMotion(photos);
  const isWritable = photos.every(({ folder }) => folder.place.writable);
  const [isFavorite, isArchived] = [
    photos.every((it) => it.isFavorite),
    photos.every((it) => it.isArchived),
  ];
  const mark = async (change: Change) => {
    await changeDetails(files, () => change);
    await context.monitor.refresh();
    onDone?.();
  };
  const save = () => download(files, setDownloaded).finally(() => setDownloaded(undefined));
  const others: [IconName, string, () => unknown][] = [
    ['links', 'Get a link', () => linkTo(context, photos)],
    ['calendar', 'Change date', () => changeDates(context, photos, onDone)],
    ['archive', isArchived ? 'Unarchive' : 'Archive', () => mark({ archived: !isArchived })],
  ];
  if (album && !album.place.space)
    others.push(['trash', 'Delete', () => remove(context, photos, onRemoved)]);
  const more = () =>
    openDialog(context, titleOf(photos), (close) =>
      others.map(([icon, text, run]) => (
        <Button key={text} icon={icon} onClick={async () => Promise.resolve(run()).then(close)}>
          {text}
        </Button>
      )),
    );
  return (
    <div class={isFavorite ? 'actions photo-favorite' : 'actions'}>
      {downloaded !== undefined && (
        <progress aria-label="Download" value={downloaded} max={files.length} />
      )}
      {isWritable && (
        <Button
          icon="heart"
          label={isFavorite ? 'Remove from favourites' : 'Add to favourites'}
          onClick={() => mark({ favorite: !isFavorite })}
        />
      )}
      <Button
        icon="album"
        label="Add to album"
        onClick={() => addToAlbum(context, photos, onDone)}
      />
      <Button icon="download" label="Download" onClick={save} />
      {isWritable && album && (
        <Button
          icon="remove"
          label="Remove from album"
          onClick={() => takeOut(context, album, photos, onRemoved)}
        />
      )}
      {isWritable && !album && (
        <Button icon="trash" label="Delete" onClick={() => remove(context, photos, onRemoved)} />
      )}
      {isWritable && <Button icon="more" label="More actions" onClick={more} />}
    </div>
  );
}

function linkTo(context: Context, photos: Photo[]) {
  if (byPlace(photos).length > 1) {
    throw new Error(
      'These are in several spaces, or partly private. Add them to one album, and link to that.',
    );
  }
  openLinkDialog(context, {
    title: titleOf(photos),
    source: sourceOf(withMotion(photos)).source,
    space: photos[0].folder.space,
  });
}

async function remove(context: Context, photos: Photo[], onDeleted?: () => void) {
  const spaces = byPlace(photos).flatMap(([{ folder }]) => folder.space ?? []);
  if (spaces.length > 1)
    throw new Error('These are in several spaces. Delete those of one space at a time.');
  const files = await withCopies(withMotion(photos), timelineFilter());
  const copies = files.length - withMotion(photos).length;
  const title =
    titleOf(photos) +
    (copies > 0 ? ` and ${count(copies, 'identical copy', 'identical copies')}` : '');
  const deletion = await withSharedCopies(context, files, deletionOf(files));
  await confirmDelete(context, { title, space: spaces[0], ...deletion, onDeleted });
}

/** A shared album's copy goes with its entry, or the other members could still open it in Files. */
async function takeOut(context: Context, album: Album, photos: Photo[], onDeleted?: () => void) {
  const files = withMotion(photos);
  const copies = await unneededCopies(album, files);
  const { effect, warning, ...removal } = await removalOf(context.backend, copies);
  const originals = (await ownCopies(context.backend, album.original ? files : [])).map(
    ({ original }) => original,
  );
  const additions: (() => Promise<void>)[] = [];
  const remove = async () => {
    await removal.remove();
    additions.push(await removeMembers(album, files));
    if (album.original) additions.push(await removeMembers(album.original, [...files, ...originals]));
  };
  const undo = async () => {
    for (const addAgain of additions) await addAgain();
    await removal.undo();
  };
  if (copies.length > 0) {
    const title = `the shared ${photos.length === 1 ? 'copy' : 'copies'} of ${titleOf(photos)}`;
    const space = album.place.space?.id;
    return confirmDelete(context, { title, space, warning, effect, remove, undo, onDeleted });
  }
  await remove();
  onDeleted?.();
  await context.monitor.refresh();
  toast(
    'Removed from the album',
    button('Undo', () => undo().then(() => context.monitor.refresh())),
  );
}

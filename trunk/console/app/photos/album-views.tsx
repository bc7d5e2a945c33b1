// The list of albums, and one album.

import { useMemo, useRef } from 'preact/hooks';
import { Empty, Icon, Loaded, Page } from '../components/blocks.tsx';
import { Button, LinkButton } from '../components/controls.tsx';
import { foldersIn } from '../files/folder.ts';
import { useDrop } from '../files/upload.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { useVisible } from '../records/parts.tsx';
import { compareText } from '../records/text.ts';
import { SharedMark, Warnings } from '../share/mark.tsx';
import { type Picked, pickFiles } from '../ui/files.js';
import { albumLink, viewLink } from './address.ts';
import { deleteAlbum, editAlbum, shareAlbum } from './album-dialogs.tsx';
import { type Album, loadAlbums, membersOf } from './albums.ts';
import { DetailsIndex } from './details.ts';
import { uploadPhotos } from './files.ts';
import { Gallery } from './gallery.tsx';
import { libraryOf, photosOf } from './library.ts';
import { type Photo, arrange, feedOf } from './photo.ts';
import { usePaced } from './reload.ts';
import { Tile } from './tile.tsx';

/** How many members are tried for a cover. Some may be deleted. */
const COVER_MEMBERS = 10;

export function AlbumList() {
  const context = usePod();
  const state = usePaced(() => loadAlbums(context.backend), []);
  return (
    <Loaded state={state}>
      {({ albums, warnings }) => (
        <>
          <Warnings of={warnings} />
          <div class="file-grid">
            {albums
              .toSorted((a, b) => compareText(a.title, b.title))
              .map((it) => (
                <Cover key={albumLink(it)} album={it} />
              ))}
          </div>
          {albums.length === 0 && (
            <Empty
              icon="album"
              title="No albums yet"
              detail="Select photos and add them to an album. Share it, and your family can add theirs."
            />
          )}
        </>
      )}
    </Loaded>
  );
}

function Cover({ album }: { album: Album }) {
  const [ref, visible] = useVisible<HTMLAnchorElement>();
  const { place } = album;
  const members = membersOf(album).slice(0, COVER_MEMBERS);
  const { value: photo } = useLoad(async () => {
    if (!visible) return undefined;
    const library = { place, folders: await foldersIn(place), details: new DetailsIndex([]) };
    return arrange(await photosOf(library, members)).at(-1);
  }, [visible, JSON.stringify(members)]);
  return (
    <a ref={ref} class="file-cell" href={albumLink(album)}>
      <span class="tile photo-tile" aria-hidden="true">
        {photo ? <Tile photo={photo} /> : <Icon name="album" />}
      </span>
      <strong class="clip">{album.title}</strong>
      <SharedMark space={place.space} />
    </a>
  );
}

export function AlbumPage({ id, space }: { id: string; space?: string }) {
  const { backend } = usePod();
  const state = usePaced(async () => {
    const named = (await loadAlbums(backend)).albums.filter((it) => it.id === id);
    const album = named.find(({ place }) => place.space?.id === space) ?? named.at(0);
    if (!album) return undefined;
    return {
      album,
      photos: arrange(await photosOf(await libraryOf(album.place), membersOf(album))).reverse(),
    };
  }, []);
  return (
    <Loaded state={state}>
      {(found) =>
        found ? (
          <AlbumContents key={albumLink(found.album)} {...found} />
        ) : (
          <Empty icon="album" title="This album was deleted, or is no longer shared with you">
            <LinkButton href={viewLink('albums')}>All albums</LinkButton>
          </Empty>
        )
      }
    </Loaded>
  );
}

function AlbumContents({ album, photos }: { album: Album; photos: Photo[] }) {
  const context = usePod();
  const { place, title, description } = album;
  const feed = useMemo(() => feedOf(photos), [photos]);
  const take = async (picked: Picked[]) => {
    if (!place.writable) throw new Error('You can only view this album.');
    await uploadPhotos(context, { place, folders: await foldersIn(place), album }, picked);
  };
  const latest = useRef(take);
  latest.current = take;
  useDrop((picked) => latest.current(picked));
  const actions = (
    <>
      {place.writable && (
        <Button kind="primary" onClick={async () => take(await pickFiles('files'))}>
          Upload
        </Button>
      )}
      <Button icon="spaces" onClick={() => shareAlbum(context, album, photos)}>
        Share
      </Button>
      {place.writable && (
        <Button icon="edit" label="Edit album" onClick={() => editAlbum(context, album)} />
      )}
      {place.writable && (
        <Button icon="trash" label="Delete album" onClick={() => deleteAlbum(context, album)} />
      )}
    </>
  );
  const empty = (
    <Empty
      icon="album"
      title="No photos in this album"
      detail="Upload some, or select some in the timeline and add them."
    />
  );
  return (
    <Page title={title} subtitle={description} actions={actions}>
      <nav class="actions file-crumbs" aria-label="Location">
        <a href={viewLink('albums')}>All albums</a>
        <SharedMark space={place.space} />
      </nav>
      <Gallery {...{ feed, album, empty }} isComplete />
    </Page>
  );
}

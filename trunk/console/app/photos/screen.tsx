// Photos: the timeline, favourites, albums and the archive.

import { useMemo, useState } from 'preact/hooks';
import { Empty, ErrorNotice, Loaded, Loading, Page } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { foldersIn } from '../files/folder.ts';
import { useDrop } from '../files/upload.tsx';
import { useAbortable, usePod, useRoute } from '../hooks/pod.ts';
import { useObserved } from '../notes/observable.ts';
import { Warnings } from '../share/mark.tsx';
import { placeOf } from '../share/places.ts';
import { type Picked, pickFiles } from '../ui/files.js';
import { viewLink } from './address.ts';
import { editAlbum } from './album-dialogs.tsx';
import { AlbumList, AlbumPage } from './album-views.tsx';
import { uploadPhotos } from './files.ts';
import { chooseFolders, timelineFilter } from './folders.tsx';
import { Gallery } from './gallery.tsx';
import { loadLibraries, photosOf } from './library.ts';
import { type Photo, arrange, feedOf } from './photo.ts';
import { useChanges, usePaced } from './reload.ts';
import { Timeline } from './timeline.ts';
import './photos.css';

const VIEWS = { '': 'All', albums: 'Albums', favorites: 'Favourites', archive: 'Archive' };

const NO_BACKUP = 'Upload new photos here. Automatic camera backup needs a native app.';

export function Photos() {
  const { params } = useRoute();
  const [id, space] = [params.get('album'), params.get('space') ?? undefined];
  return (
    <div class="photos">
      {id ? (
        <AlbumPage key={`${space}/${id}`} {...{ id, space }} />
      ) : (
        <Overview view={params.get('view') ?? ''} />
      )}
    </div>
  );
}

function Overview({ view }: { view: string }) {
  const context = usePod();
  const [choices, setChoices] = useState(0);
  const take = async (picked: Picked[]) => {
    const place = await placeOf(context.backend);
    await uploadPhotos(
      context,
      { place, folders: (await foldersIn(place)).filter(timelineFilter()) },
      picked,
    );
  };
  useDrop(take);
  const actions = (
    <>
      <Button kind="primary" icon="import" onClick={async () => take(await pickFiles('files'))}>
        Upload
      </Button>
      {view === 'albums' && <Button onClick={() => editAlbum(context)}>New album</Button>}
      {!view && (
        <Button
          icon="folder"
          label="Choose folders"
          onClick={() => chooseFolders(context, () => setChoices(choices + 1))}
        />
      )}
    </>
  );
  const tab = ([name, text]: [string, string]) => (
    <button key={name} aria-pressed={name === view} onClick={() => location.assign(viewLink(name))}>
      {text}
    </button>
  );
  const isMarked = view === 'favorites' || view === 'archive';
  return (
    <Page title="Photos" actions={actions}>
      <div class="tabs">{Object.entries(VIEWS).map(tab)}</div>
      {view === 'albums' ? (
        <AlbumList />
      ) : isMarked ? (
        <Marked key={view} view={view} />
      ) : (
        <AllPhotos key={choices} />
      )}
    </Page>
  );
}

function AllPhotos() {
  const { backend } = usePod();
  const visit = useMemo(() => new AbortController(), []);
  const timeline = useObserved(
    useMemo(() => new Timeline(backend, timelineFilter(), visit.signal), []),
  );
  useAbortable((signal) => {
    signal.addEventListener('abort', () => visit.abort());
    timeline.refresh();
  }, []);
  useChanges(timeline.refresh);
  const { error, warnings, isComplete, sections } = timeline;
  const empty = (
    <Empty
      icon="photos"
      title="No photos yet"
      detail="Upload some, or sync a folder with photos in Files."
    />
  );
  return (
    <>
      {backend.offline && <small>{NO_BACKUP}</small>}
      <Warnings of={warnings} />
      {error !== undefined && <ErrorNotice error={error} retry={timeline.refresh} />}
      <Gallery feed={timeline} isComplete={isComplete && error === undefined} empty={empty} />
      {!isComplete && error === undefined && sections.length === 0 && <Loading />}
    </>
  );
}

function Marked({ view }: { view: 'favorites' | 'archive' }) {
  const { backend } = usePod();
  const state = usePaced(async () => {
    const { items, warnings } = await loadLibraries(backend);
    const photos: Photo[][] = [];
    for (const library of items) {
      const marked = library.details.all.filter((it) =>
        view === 'archive' ? it.archived : it.favorite,
      );
      photos.push(await photosOf(library, marked));
    }
    return { warnings, feed: feedOf(arrange(photos.flat())) };
  }, []);
  const empty =
    view === 'archive' ? (
      <Empty
        icon="archive"
        title="Nothing is archived"
        detail="Archived photos leave the timeline, and stay in their albums."
      />
    ) : (
      <Empty icon="heart" title="No favourites yet" detail="Choose the heart on a photo." />
    );
  return (
    <Loaded state={state}>
      {({ feed, warnings }) => (
        <>
          <Warnings of={warnings} />
          <Gallery {...{ feed, empty }} isComplete />
        </>
      )}
    </Loaded>
  );
}

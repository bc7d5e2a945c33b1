// The dialogs that create, fill, rename, share and delete albums.

import { useRef, useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Done, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { OWN_APP } from '../model/documents.js';
import { count } from '../model/format.js';
import { Input, Select } from '../records/editor.tsx';
import { compareText } from '../records/text.ts';
import { EVERYTHING, type List, type Omitted } from '../share/copy-files.ts';
import { confirmDelete } from '../share/delete.tsx';
import { LinkOffer } from '../share/link.tsx';
import { everyoneIn } from '../share/people.ts';
import { type Place, placeOf } from '../share/places.ts';
import { Leaving, Staying, listParts, showOmitted, useReview } from '../share/review.tsx';
import { ShareForm } from '../share/share-form.tsx';
import { Members } from '../spaces/members.tsx';
import { undeleteDocuments } from '../trash/undo.ts';
import type { Context, Space } from '../types.js';
import { toast } from '../ui/dialog.js';
import { albumLink, viewLink } from './address.ts';
import { type Album, addFiles, addPhotos, createAlbum, loadAlbums } from './albums.ts';
import { renameAlbum, unneededCopies } from './albums.ts';
import { copyTo, filesOf, selectionsOf } from './copies.ts';
import type { Photo } from './photo.ts';
import { removalOf } from './withdraw.ts';

const COPY_NOTICE = `Each photo is copied with its caption and date. Your originals stay where they
  are.`;

/** The dialog has named the withheld files already. */
function unexpected(omitted: Omitted[], lists: { list: List }[]) {
  const named = new Set(lists.flatMap(({ list }) => list.withheld.map(({ path }) => path)));
  return omitted.filter(({ path }) => !named.has(path));
}

function required(title: string) {
  if (!title.trim()) throw new Error('Enter a title.');
  return title.trim();
}

/** Creates a private album, or changes the texts of `album`. */
export function editAlbum(context: Context, album?: Album) {
  openDialog(context, album ? 'Edit album' : 'New album', (close) => (
    <AlbumForm {...{ album, close }} />
  ));
}

function AlbumForm({ album, close }: { album?: Album; close(): void }) {
  const { backend, monitor } = usePod();
  const [title, setTitle] = useState(album?.title ?? '');
  const [description, setDescription] = useState(album?.description ?? '');
  const save = async () => {
    const texts = { title: required(title), description: description.trim() };
    if (album) await renameAlbum(album, texts.title, texts.description);
    else location.assign(albumLink(await createAlbum(await placeOf(backend), texts)));
    await monitor.refresh();
    close();
  };
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <Input label="Title" required value={title} set={setTitle} />
      <Input label="Description" type="lines" value={description} set={setDescription} />
    </Form>
  );
}

export async function addToAlbum(context: Context, photos: Photo[], onDone?: () => void) {
  const all = (await loadAlbums(context.backend)).albums;
  const albums = all
    .filter(({ place }) => place.writable)
    .sort((a, b) => compareText(a.title, b.title));
  openDialog(context, 'Add to album', (close) => (
    <AddForm {...{ albums, photos, close, onDone }} />
  ));
}

type AddProps = { albums: Album[]; photos: Photo[]; close(): void; onDone?(): void };

function AddForm({ albums, photos, close, onDone }: AddProps) {
  const context = usePod();
  const { backend, monitor, signal } = context;
  const [index, setIndex] = useState(-1);
  const [title, setTitle] = useState('');
  const [done, setDone] = useState<number>();
  const created = useRef<Album | undefined>(undefined);
  const space = albums[index]?.place.space;
  const options = albums.map(({ title: text, place }, at): [string, string] => [
    String(at),
    place.space ? `${text} (shared with ${place.space.name})` : text,
  ]);
  const selections = selectionsOf(filesOf(photos.filter(({ folder }) => folder.space !== space?.id)));
  const review = useReview(
    async (include) => {
      const lists = await listParts(selections, space ? include : EVERYTHING);
      return lists.map((it, at) => ({ ...it, files: selections[at].files }));
    },
    [],
    [space?.id],
  );
  const add = () =>
    review.approve(async (lists) => {
      const album =
        albums[index] ??
        (created.current ??= await createAlbum(await placeOf(backend), { title: required(title) }));
      const omitted = await addPhotos(album, photos, lists, (at) => {
        signal.throwIfAborted();
        setDone(at);
      });
      await monitor.refresh();
      close();
      onDone?.();
      toast(`Added ${omitted.length > 0 ? 'the others' : count(photos.length, 'item')} to ${album.title}`);
      showOmitted(context, unexpected(omitted, lists));
    });
  const isCopied = space && selections.length > 0;
  return (
    <Form submit="Add" isWaiting={!review.isReady} onSubmit={add} onCancel={close}>
      <Select
        label="Album"
        options={[['-1', 'A new album'], ...options]}
        value={String(index)}
        set={(it) => setIndex(Number(it))}
      />
      {index < 0 && <Input label="Title" required value={title} set={setTitle} />}
      {space && (
        <Notice tone="warn">{`This album is visible to ${everyoneIn(space)}. ${COPY_NOTICE}`}</Notice>
      )}
      {(isCopied || review.error !== undefined) && (
        <div class="share-summary">
          <Leaving review={review} />
        </div>
      )}
      {isCopied && <Staying review={review} disabled={Boolean(done)} />}
      {done !== undefined && <progress aria-label="Copying" value={done} max={photos.length} />}
    </Form>
  );
}

/** Copies a private album into a space. For a shared one, it manages the people. */
export async function shareAlbum(context: Context, album: Album, photos: Photo[]) {
  const { title, id, place } = album;
  const { space } = place;
  const target = { title, source: { kind: 'album', album: id } as const, space: space?.id };
  if (space) {
    return openDialog(context, `Share ${title}`, (close) => (
      <Done close={close}>
        <LinkOffer {...{ context, target, close }} />
        <p>Shared with everyone in the space “{space.name}”. Those who can edit can add photos.</p>
        <Members id={space.id} />
      </Done>
    ));
  }
  const { spaces } = await context.backend.call('space.list', {});
  openDialog(context, `Share ${title}`, (close) => (
    <>
      <LinkOffer {...{ context, target, close }} />
      <ShareAlbum {...{ album, photos, spaces, close }} />
    </>
  ));
}

type ShareProps = { album: Album; photos: Photo[]; spaces: Space[]; close(): void };

function ShareAlbum({ album: { id, title, description, place }, photos, ...form }: ShareProps) {
  const context = usePod();
  const part = { backend: place.backend, source: { kind: 'album', album: id } as const };
  const review = useReview((include) => listParts([part], include));
  const send = (to: Place, onProgress: (done: number, total: number) => void) =>
    review.approve(async ([approval]) => {
      const files = filesOf(photos);
      const report = (done: number) => onProgress(done, files.length);
      const { copies, omitted } = await copyTo(to, { ...approval, files }, report);
      // The album comes last, so that an interruption leaves the private one in the list.
      await addFiles(await createAlbum(to, { id, title, description }), copies);
      showOmitted(context, unexpected(omitted, [approval]));
    });
  const onSent = (to: Place) => location.replace(albumLink({ id, place: to }));
  const items = [`The album “${title}”, and whatever is added to it`];
  return (
    <ShareForm {...form} {...{ title, items, review, send, onSent }}>
      <Notice tone="plain">{COPY_NOTICE}</Notice>
    </ShareForm>
  );
}

/** Private photos stay. A shared album takes its copies along. */
export async function deleteAlbum(context: Context, album: Album) {
  const { backend, space } = album.place;
  const copies = await unneededCopies(album);
  const { warning, effect, ...removal } = await removalOf(context.backend, copies);
  const paths = album.parts.map(({ path }) => path);
  const name = `the ${space ? 'shared ' : ''}album ${album.title}`;
  await confirmDelete(context, {
    title:
      copies.length > 0
        ? `${name} and its ${count(copies.length, 'shared file')}`
        : `${name}, but not its photos`,
    space: space?.id,
    warning,
    effect,
    async remove() {
      await removal.remove();
      await backend.call('data.batch', {
        ops: paths.map((path) => ({ op: 'delete' as const, path })),
      });
    },
    async undo() {
      await undeleteDocuments(
        context.backend,
        paths.map((path) => ({ app: OWN_APP, path })),
        space?.id,
      );
      await removal.undo();
    },
    onDeleted: () => location.replace(viewLink('albums')),
  });
}

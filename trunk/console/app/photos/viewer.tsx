// One photo over its grid. The address names it, so that Back closes it.

import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Loading } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { readResult } from '../files/derived.ts';
import { useLive } from '../hooks/load.ts';
import { usePod, useRoute } from '../hooks/pod.ts';
import { baseName } from '../model/format.js';
import { RouteDialog } from '../records/parts.tsx';
import { showError } from '../ui/controls.js';
import { currentRoute } from '../ui/route.js';
import { Actions } from './actions.tsx';
import { photoLink } from './address.ts';
import type { Album } from './albums.ts';
import { dateText } from './dates.ts';
import { DetailsIndex } from './details.ts';
import { showInfo } from './info.tsx';
import { type Feed, type Photo, keyOf } from './photo.ts';
import { Stage } from './stage.tsx';

type Props = { feed: Feed; album?: Album; isComplete: boolean };

/** The photo that is `by` after or before the one with this key, also in another month. */
async function neighbour(feed: Feed, month: string, key: string, by: number) {
  const photos = await feed.photosOf(month);
  const index = photos.findIndex((it) => keyOf(it) === key);
  if (index < 0 || photos[index + by]) return index < 0 ? undefined : photos[index + by];
  const months = feed.sections.map((it) => it.month);
  for (let at = months.indexOf(month) + by; months[at]; at += by) {
    const found = (await feed.photosOf(months[at])).at(by > 0 ? 0 : -1);
    if (found) return found;
  }
}

export function PhotoViewer({ feed, album, isComplete }: Props) {
  const context = usePod();
  const { params } = useRoute();
  const [month, key] = [params.get('month') ?? '', params.get('photo') ?? ''];
  // Shown until the feed has loaded its month.
  const [pending, setPending] = useState<Photo>();
  const photos = feed.sections.find((it) => it.month === month)?.photos ?? [];
  const index = photos.findIndex((it) => keyOf(it) === key);
  const photo = photos[index] ?? (pending && keyOf(pending) === key ? pending : undefined);
  const lastIndex = useRef(0);
  const open = (next: Photo | undefined) => {
    if (currentRoute().params.get('photo') !== key) return;
    setPending(next);
    location.replace(photoLink(next));
  };
  const step = (by: number) =>
    neighbour(feed, month, key, by).then((next) => next && open(next), showError);
  useLayoutEffect(() => {
    feed.show('viewer', [month]);
    return () => feed.show('viewer', []);
  }, [feed, month]);
  useEffect(() => {
    if (index >= 0) lastIndex.current = index;
    if (index >= 0 || !isComplete) return;
    // A photo that has left the grid gives way to the one that took its position.
    const replace = (all: Photo[]) =>
      all.some((it) => keyOf(it) === key) || open(all[lastIndex.current] ?? all.at(-1));
    feed.photosOf(month).then(replace, showError);
  }, [index, key, isComplete, feed.sections]);
  // A failure shows when the user gets there.
  const next = photos[index + 1]?.derived;
  useEffect(() => void (next && readResult(next, 'preview').catch(() => {})), [next?.sha256]);
  const close = () => location.replace(photoLink());
  return (
    <RouteDialog
      title={photo ? baseName(photo.entry.path) : 'Photo'}
      back={photoLink()}
      class="photo-viewer"
    >
      {photo ? (
        <>
          <Stage key={key} photo={photo} step={step} />
          <div class="actions photo-footer">
            <div class="toolbar">
              <Button icon="back" label="Previous photo" onClick={() => step(-1)} />
              <Button icon="forward" label="Next photo" onClick={() => step(1)} />
              <Caption photo={photo} />
            </div>
            <div class="actions">
              <Button icon="plain" label="Details" onClick={() => showInfo(context, photo)} />
              <Actions photos={[photo]} album={album} onRemoved={close} />
            </div>
          </div>
        </>
      ) : (
        <Loading />
      )}
    </RouteDialog>
  );
}

function Caption({ photo }: { photo: Photo }) {
  const { folder, entry } = photo;
  const { value } = useLive(() => DetailsIndex.of(folder.backend, [entry]), [entry.version]);
  return (
    <div class="grow">
      <p class="photo-caption">{value?.get(entry).caption}</p>
      <small>{dateText(photo.taken)}</small>
    </div>
  );
}

// A grid with its toolbar, its selection and its viewer.

import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { Icon } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { useRoute } from '../hooks/pod.ts';
import { baseName, count } from '../model/format.js';
import { Actions } from './actions.tsx';
import { photoLink } from './address.ts';
import type { Album } from './albums.ts';
import { dateText, durationText, monthText } from './dates.ts';
import { Grid, type ScrollToMonth } from './grid.tsx';
import { type Feed, type Photo, keyOf } from './photo.ts';
import { Tile } from './tile.tsx';
import { PhotoViewer } from './viewer.tsx';

interface Props {
  feed: Feed;
  album?: Album;
  /** False while photos may still be found. */
  isComplete: boolean;
  empty: ComponentChildren;
}

function labelOf({ entry, taken, isFavorite, motion, derived }: Photo) {
  const duration = derived?.durationMs !== undefined && durationText(derived.durationMs);
  const marks = [duration, motion && 'Live Photo', isFavorite && 'favourite'];
  return [baseName(entry.path), dateText(taken), ...marks].filter(Boolean).join(', ');
}

export function Gallery({ feed, album, isComplete, empty }: Props) {
  const { params } = useRoute();
  const scroller = useRef<ScrollToMonth>(undefined);
  const selection = useSelection(feed);
  const { chosen } = selection;
  const months = feed.sections.filter((it) => it.count > 0);
  const tile = (photo: Photo) =>
    chosen ? (
      <button
        class="photo-tile"
        role="checkbox"
        aria-checked={chosen.has(keyOf(photo))}
        aria-label={labelOf(photo)}
        onClick={(event) => selection.toggle(photo, event.shiftKey)}
      >
        <Tile photo={photo} />
        <span class="photo-check">{chosen.has(keyOf(photo)) && <Icon name="good" />}</span>
      </button>
    ) : (
      <a class="photo-tile" href={photoLink(photo)} aria-label={labelOf(photo)}>
        <Tile photo={photo} />
      </a>
    );
  const selectMonth = (month: string) =>
    chosen && (
      <Button
        kind="quiet"
        label={`Select all of ${monthText(month)}`}
        onClick={() => selection.addMonth(month)}
      >
        Select all
      </Button>
    );
  const jump = ({ currentTarget }: { currentTarget: HTMLSelectElement }) => {
    scroller.current?.(currentTarget.value);
    currentTarget.value = '';
  };
  return (
    <div class="photo-gallery" data-complete={isComplete || undefined}>
      <div class="actions photo-tools" hidden={months.length === 0 && !chosen}>
        {chosen ? (
          <>
            <Button icon="close" label="End selection" onClick={selection.end} />
            <strong class="grow" role="status">
              {chosen.size.toLocaleString()}
              <span> selected</span>
            </strong>
            {chosen.size > 0 && (
              <Actions photos={[...chosen.values()]} album={album} onDone={selection.end} />
            )}
          </>
        ) : (
          <>
            <select aria-label="Go to month" onChange={jump}>
              <option value="">Go to month</option>
              {months.map(({ month }) => (
                <option key={month} value={month}>
                  {monthText(month)}
                </option>
              ))}
            </select>
            <small class="grow">
              {album &&
                count(
                  months.reduce((sum, it) => sum + it.count, 0),
                  'item',
                )}
            </small>
            <Button onClick={selection.start}>Select</Button>
          </>
        )}
      </div>
      <Grid {...{ feed, tile, scroller }} action={selectMonth} />
      {months.length === 0 && isComplete && empty}
      {params.has('photo') && <PhotoViewer {...{ feed, album, isComplete }} />}
    </div>
  );
}

function useSelection(feed: Feed) {
  const [chosen, setChosen] = useState<Map<string, Photo>>();
  const last = useRef('');
  const add = (photos: Photo[]) =>
    setChosen((old) => old && new Map([...old, ...photos.map((it) => [keyOf(it), it] as const)]));
  return {
    chosen,
    start: () => setChosen(new Map()),
    end: () => setChosen(undefined),
    addMonth: async (month: string) => add(await feed.photosOf(month)),
    /** With `isRange`, it selects everything between the last click and this one. */
    toggle(photo: Photo, isRange: boolean) {
      const all = feed.sections.flatMap(({ photos }) => photos);
      const ends = [last.current, keyOf(photo)].map((key) =>
        all.findIndex((it) => keyOf(it) === key),
      );
      last.current = keyOf(photo);
      if (isRange && ends[0] >= 0) return add(all.slice(Math.min(...ends), Math.max(...ends) + 1));
      if (!chosen?.has(keyOf(photo))) return add([photo]);
      setChosen(new Map([...chosen].filter(([key]) => key !== keyOf(photo))));
    },
  };
}

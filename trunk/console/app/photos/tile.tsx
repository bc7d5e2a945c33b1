// A photo's thumbnail, with its marks.

import { Icon } from '../components/blocks.tsx';
import { thumbnail } from '../files/thumbnails.ts';
import { useLoad, useRetry } from '../hooks/load.ts';
import { durationText } from './dates.ts';
import { type Photo, isVideo, keyOf } from './photo.ts';

/** A tile that scrolls past in less time downloads nothing. */
const SETTLE_MS = 40;

export function useThumbnail(photo: Photo) {
  const load = async (signal: AbortSignal) => {
    await new Promise((resolve) => setTimeout(resolve, SETTLE_MS));
    signal.throwIfAborted();
    return thumbnail(photo, signal);
  };
  return useRetry(useLoad(load, [keyOf(photo), photo.derived?.state]));
}

export function Tile({ photo }: { photo: Photo }) {
  const { value, loading } = useThumbnail(photo);
  const ms = photo.derived?.durationMs;
  return (
    <>
      {value ? <img src={value} alt="" draggable={false} /> : !loading && <Icon name="picture" />}
      <span class="photo-marks">
        {photo.isFavorite && <Icon name="heart" />}
        {photo.motion && <Icon name="live" />}
        {isVideo(photo) && <Icon name="play" />}
        {isVideo(photo) && ms !== undefined && durationText(ms)}
      </span>
    </>
  );
}

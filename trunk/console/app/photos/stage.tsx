// The picture or video in the viewer. A thumbnail shows at once, then the preview, and the original
// only when the user zooms in.

import { useLayoutEffect, useState } from 'preact/hooks';
import { Empty, ErrorNotice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { openFile } from '../files/contents.ts';
import { mediaOf, needsPreview } from '../files/names.ts';
import { PICTURE_BYTES_MAX, derivedPicture } from '../files/thumbnails.ts';
import { Video } from '../files/video.tsx';
import { useLoad } from '../hooks/load.ts';
import { useAbortable } from '../hooks/pod.ts';
import { baseName } from '../model/format.js';
import { dataUrl } from '../ui/files.js';
import { type Photo, isVideo } from './photo.ts';
import { useThumbnail } from './tile.tsx';
import { useZoom } from './zoom.ts';

const ZOOM_KEYS = new Map(Object.entries({ '+': 1.5, '=': 1.5, '-': 1 / 1.5, '0': 0 }));

/** Calls `handle` for the keys that are meant for the viewer that contains `element`. */
function onKeys(element: Element | null, signal: AbortSignal, handle: (key: string) => unknown) {
  const listener = ({ key, altKey, ctrlKey, metaKey, target }: KeyboardEvent) => {
    const isOnTop = [...document.querySelectorAll('dialog[open]')].at(-1)?.contains(element);
    if (isOnTop && !altKey && !ctrlKey && !metaKey && !(target instanceof HTMLMediaElement))
      handle(key);
  };
  addEventListener('keydown', listener, { signal });
}

type Props = { photo: Photo; step(by: number): unknown };

export function Stage({ photo, step }: Props) {
  const { ref, handlers, transform, zoomBy, isZoomed } = useZoom(!isVideo(photo), step);
  const [isLive, setLive] = useState(false);
  const preview = useLoad(() => derivedPicture(photo.derived, 'preview'), [photo.derived?.state]);
  const handleKey = (key: string) => {
    if (key === 'ArrowLeft' || key === 'ArrowRight') return step(key === 'ArrowLeft' ? -1 : 1);
    return zoomBy(ZOOM_KEYS.get(key) ?? 1);
  };
  useAbortable((signal) => onKeys(ref.current, signal, handleKey), [step]);
  const video = isVideo(photo) ? photo : isLive && photo.motion;
  return (
    <div ref={ref} class="photo-stage" {...handlers}>
      <div class="photo-content" style={{ transform }}>
        {video ? (
          <Video
            {...video}
            poster={preview.value || undefined}
            onEnded={isLive ? () => setLive(false) : undefined}
          />
        ) : (
          <Picture {...{ photo, preview, isZoomed }} />
        )}
      </div>
      {photo.motion && (
        <div class="photo-live">
          <Button icon="live" onClick={() => setLive(!isLive)}>
            {isLive ? 'Stop' : 'Live'}
          </Button>
        </div>
      )}
    </div>
  );
}

type PictureProps = {
  photo: Photo;
  preview: ReturnType<typeof useLoad<string>>;
  isZoomed: boolean;
};

function Picture({ photo, preview, isZoomed }: PictureProps) {
  const { folder, entry } = photo;
  const type = mediaOf(entry.path)?.type ?? '';
  const small = useThumbnail(photo);
  const [wasZoomed, setZoomed] = useState(false);
  const [broken, setBroken] = useState<string[]>([]);
  useLayoutEffect(() => setZoomed(wasZoomed || isZoomed), [isZoomed]);
  const addsDetail = (wasZoomed && !needsPreview(entry.path)) || type === 'image/gif';
  const isDecodable = type !== '' && entry.bytes <= PICTURE_BYTES_MAX;
  const wantsOriginal = isDecodable && !preview.loading && (!preview.value || addsDetail);
  const original = useLoad(
    async (signal) => (wantsOriginal ? dataUrl(await openFile(folder, entry, signal), type) : ''),
    [wantsOriginal],
  );
  const [best, src] = [
    [original, preview],
    [original, preview, small],
  ].map((states) =>
    states.map(({ value }) => value).find((value) => value && !broken.includes(value)),
  );
  const isLoading = !best && (preview.loading || original.loading);
  const error = !best && !isLoading && (original.error ?? preview.error);
  return (
    <>
      {src && (
        <img
          src={src}
          alt={baseName(entry.path)}
          draggable={false}
          aria-busy={isLoading || undefined}
          onError={() => setBroken([...broken, src])}
        />
      )}
      {error ? (
        <ErrorNotice
          error={error}
          retry={() => Promise.all([preview.reload(), original.reload()])}
        />
      ) : (
        !src &&
        !isLoading && (
          <Empty
            icon="picture"
            title="No preview"
            detail={`${causeOf(photo)} Download it to open it.`}
          />
        )
      )}
    </>
  );
}

function causeOf({ entry, derived }: Photo) {
  if (!mediaOf(entry.path)) return 'Photos cannot show this format.';
  if (!derived)
    return 'This browser cannot show it, and no computer with Rhizome has made a preview yet.';
  if (derived.state === 'missing-program') {
    return `To get one, install ${derived.program ?? 'a decoder'} on a computer with Rhizome.`;
  }
  return derived.state === 'too-large'
    ? 'The picture is too large.'
    : 'The file is damaged, or its format is unknown.';
}

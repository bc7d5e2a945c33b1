// Thumbnails and previews: those that a pod derived, or else made in the browser and cached there.

import { dataUrl } from '../ui/files.js';
import { cacheSlot } from './cache-slot.ts';
import { type Entry, type FolderRef, contentKey, fetchFile } from './contents.ts';
import { type Derived, readResult } from './derived.ts';
import { mediaOf } from './names.ts';

export const PICTURE_BYTES_MAX = 50e6;

/** An SVG picture is its own thumbnail. */
const SVG_BYTES_MAX = 200e3;
const SVG = 'image/svg+xml';
const SIDE_PIXELS = 320;

/** A decoded photo takes about 50 MB, so two are made at a time. */
const queues: Promise<unknown>[] = [Promise.resolve(), Promise.resolve()];

export function hasThumbnail({ kind, path, bytes }: Entry) {
  const media = kind === 'file' ? mediaOf(path) : undefined;
  return media?.type === SVG ? bytes <= SVG_BYTES_MAX : Boolean(media && media.kind !== 'audio');
}

/** A derived picture as a data URL, or an empty string if there is none. */
export async function derivedPicture(derived: Derived | undefined, name: 'thumbnail' | 'preview') {
  const bytes = derived && (await readResult(derived, name));
  return bytes ? dataUrl(bytes, 'image/jpeg') : '';
}

/** A data URL, or an empty string if neither a pod nor this browser can decode the file. */
export async function thumbnail(
  { folder, entry, derived }: { folder: FolderRef; entry: Entry; derived?: Derived },
  signal: AbortSignal,
) {
  if (derived && derived.state !== 'missing-program') {
    return derivedPicture(derived, 'thumbnail').catch(async (error: unknown) => {
      // This browser may have made one before a pod did.
      const own = await (await slotOf(folder, entry)).read().catch(console.warn);
      if (!own?.byteLength) throw error;
      return dataUrl(own, 'image/jpeg');
    });
  }
  const isPicture = mediaOf(entry.path)?.kind === 'image' && entry.bytes <= PICTURE_BYTES_MAX;
  return isPicture ? ownThumbnail(folder, entry, signal) : '';
}

const slotOf = (folder: FolderRef, entry: Entry) =>
  cacheSlot(`thumbnail 1 ${contentKey(folder, entry)}`);

async function ownThumbnail(folder: FolderRef, entry: Entry, signal: AbortSignal) {
  const [key, isSvg] = [contentKey(folder, entry), mediaOf(entry.path)?.type === SVG];
  const slot = await slotOf(folder, entry);
  const make = async () => {
    signal.throwIfAborted();
    const saved = await folder.backend.offline?.saved(key);
    const picture = saved ?? (await fetchFile(folder, entry, signal));
    const small = await (isSvg ? picture : await shrink(picture)).arrayBuffer();
    await slot.write(small).catch(console.warn);
    return small;
  };
  const bytes = (await slot.read().catch(console.warn)) ?? (await enqueue(make));
  return bytes.byteLength > 0 ? dataUrl(bytes, isSvg ? SVG : 'image/jpeg') : '';
}

function enqueue<T>(job: () => Promise<T>) {
  const result = Promise.allSettled([queues.shift()]).then(job);
  queues.push(result);
  return result;
}

/** An empty result is cached too, so that an unsupported picture is fetched only once. */
async function shrink(picture: Blob) {
  const bitmap = await createImageBitmap(picture).catch(() => undefined);
  if (!bitmap) return new Blob();
  const canvas = document.createElement('canvas');
  canvas.width = canvas.height = SIDE_PIXELS;
  const pen = canvas.getContext('2d');
  if (!pen) throw new Error('cannot draw a thumbnail: the browser has no canvas');
  const side = Math.min(bitmap.width, bitmap.height);
  const [left, top] = [(bitmap.width - side) / 2, (bitmap.height - side) / 2];
  pen.fillStyle = 'white';
  pen.fillRect(0, 0, SIDE_PIXELS, SIDE_PIXELS);
  pen.imageSmoothingQuality = 'medium';
  pen.drawImage(bitmap, left, top, side, side, 0, 0, SIDE_PIXELS, SIDE_PIXELS);
  bitmap.close();
  // The asynchronous encoders wait for idle time, which can stall the queue for seconds.
  return new Blob([Uint8Array.fromBase64(canvas.toDataURL('image/jpeg', 0.75).split(',')[1])]);
}

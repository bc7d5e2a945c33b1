// Makes thumbnails in the browser, and caches them there.
//
// Another program can later serve the console's origin and read its storage. Each thumbnail is
// therefore encrypted with a key derived from the hash of its picture.

import { fromBase64 } from '../../../../sdk/js/src/attachments.js';
import { base64 } from '../../../../sdk/js/src/values.js';
import { dataUrl } from '../ui/files.js';
import { BlobCache } from './blob-cache.ts';
import { type Entry, type FolderRef, contentKey, fetchFile } from './contents.ts';
import { mediaOf } from './names.ts';

export const PICTURE_BYTES_MAX = 50e6;

/** An SVG picture is its own thumbnail. */
const SVG_BYTES_MAX = 200e3;
const SVG = 'image/svg+xml';
const SIDE_PIXELS = 320;
const NONCE_BYTES = 12;

export const thumbnailCache = new BlobCache('rhizome-thumbnails', 50e6);

/** A decoded photo takes about 50 MB, so two are made at a time. */
const queues: Promise<unknown>[] = [Promise.resolve(), Promise.resolve()];

export function hasThumbnail({ kind, path, bytes }: Entry) {
  const media = kind === 'file' ? mediaOf(path) : undefined;
  const bytesMax = media?.type === SVG ? SVG_BYTES_MAX : PICTURE_BYTES_MAX;
  return media?.kind === 'image' && bytes <= bytesMax;
}

/** A data URL, or an empty string if the browser cannot decode the picture. */
export async function thumbnail(folder: FolderRef, entry: Entry, signal: AbortSignal) {
  const [key, isSvg] = [contentKey(folder, entry), mediaOf(entry.path)?.type === SVG];
  const slot = await cacheSlot(key);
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
  return new Blob([fromBase64(canvas.toDataURL('image/jpeg', 0.75).split(',')[1])]);
}

async function cacheSlot(content: string) {
  const { subtle } = crypto;
  const digest = await subtle.digest('SHA-512', new TextEncoder().encode(`thumbnail 1 ${content}`));
  const [id, name] = [base64(new Uint8Array(digest, 32)), 'AES-GCM'];
  const key = await subtle.importKey('raw', digest.slice(0, 32), name, false, [
    'encrypt',
    'decrypt',
  ]);
  return {
    async read() {
      const stored = await (await thumbnailCache.get(id))?.arrayBuffer();
      if (!stored) return undefined;
      const iv = stored.slice(0, NONCE_BYTES);
      return subtle.decrypt({ name, iv }, key, stored.slice(NONCE_BYTES));
    },
    async write(bytes: ArrayBuffer) {
      const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
      await thumbnailCache.put(id, new Blob([iv, await subtle.encrypt({ name, iv }, key, bytes)]));
    },
  };
}

// Encrypted entries in the browser's cache of thumbnails.
//
// Another program can later serve the console's origin and read its storage. Each entry is
// therefore encrypted with a key derived from a secret that only readers of its source know.

import { BlobCache } from './blob-cache.ts';

const NONCE_BYTES = 12;

export const thumbnailCache = new BlobCache('rhizome-thumbnails', 50e6);

export async function cacheSlot(secret: string) {
  const { subtle } = crypto;
  const digest = await subtle.digest('SHA-512', new TextEncoder().encode(secret));
  const [id, name] = [new Uint8Array(digest, 32).toBase64(), 'AES-GCM'];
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

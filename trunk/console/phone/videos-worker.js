// The service worker's part of videos.js. The build appends it to the SDK's worker.
// Only a page has the keys, so the worker forwards each range of `videos/ID` to it.

/**
 * @typedef {{ postMessage(message: unknown, transfer: Transferable[]): void }} Page
 * @typedef {{ claim(): Promise<void>, get(id: string): Promise<Page | undefined>, matchAll(): Promise<Page[]> }} Pages
 * @typedef {Event & { request: Request, clientId: string, respondWith(response: Promise<Response>): void }} FetchEvent
 * @typedef {{ bytes: Uint8Array<ArrayBuffer>, size: number, type: string }} Chunk
 */

const VIDEOS = new URL('videos/', location.href).href;

const { clients: pages } = /** @type {{ clients: Pages }} */ (/** @type {unknown} */ (globalThis));

addEventListener('message', ({ data }) => data?.type === 'rhizome:claim' && pages.claim());

addEventListener('fetch', (event) => {
  const fetching = /** @type {FetchEvent} */ (event);
  const { url, mode } = fetching.request;
  if (url.startsWith(VIDEOS) && mode !== 'navigate') fetching.respondWith(videoRange(fetching));
});

/**
 * Responds with one chunk at most. The browser then requests the rest.
 * @param {FetchEvent} event
 */
async function videoRange({ request, clientId }) {
  const range = /^bytes=(\d+)-(\d*)$/.exec(request.headers.get('range') ?? 'bytes=0-');
  if (!range) return new Response(null, { status: 416 });
  const offset = Number(range[1]);
  const length = range[2] ? Number(range[2]) - offset + 1 : undefined;
  const message = { type: 'rhizome:video', id: request.url.slice(VIDEOS.length), offset, length };
  const page = await pages.get(clientId);
  const chunks = (page ? [page] : await pages.matchAll()).map((one) => videoChunk(one, message));
  const chunk = await Promise.any(chunks).catch(() => undefined);
  if (!chunk) return new Response(null, { status: 503 });
  const { bytes, size, type } = chunk;
  if (bytes.length === 0) return new Response(null, { status: 416 });
  const headers = {
    'accept-ranges': 'bytes',
    'content-length': String(bytes.length),
    'content-range': `bytes ${offset}-${offset + bytes.length - 1}/${size}`,
    'content-type': type,
    'x-content-type-options': 'nosniff',
  };
  return new Response(bytes, { status: 206, headers });
}

/** @type {(page: Page, message: object) => Promise<Chunk>} */
const videoChunk = (page, message) =>
  new Promise((resolve, reject) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = ({ data }) => {
      port1.close();
      if (data) resolve(data);
      else reject(new Error('the page cannot read this video'));
    };
    page.postMessage(message, [port2]);
  });

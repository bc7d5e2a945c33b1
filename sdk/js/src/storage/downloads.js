// Chooses the form of a download URL, and makes short URLs load in this program.

import { instanceOf } from '../firestore/instance.js';
import { isNode } from '../platform.js';
import { servePage } from '../platform/file-urls.js';
import { storageError } from './error.js';
import { Files } from './files.js';
import { readFile } from './lookup.js';
import { respond } from './response.js';
import { URL_PREFIX, dataUrl, parseShortUrl, shortUrl } from './url.js';

const FORMS = ['short', 'data'];

/** The `data:` URL of a larger file does not fit a document. */
const INLINE_BYTES_MAX = 750 << 10;

/** How long after start-up to wait for a service worker. One without our handler never replies. */
const WORKER_WAIT_MS = { small: 1_000, large: 10_000 };

/** @type {{ fetch?: typeof fetch, hasWorker?: ReturnType<typeof servePage> }} */
const installed = (Object(globalThis)[Symbol.for('@rhizome/sdk/storage downloads')] ??= {});

// On import, because many apps show saved URLs but call `getStorage` only to upload.
if (!isNode) {
  wrapFetch();
  installed.hasWorker ??= servePage((request) => respond(request, readFile));
}

/** Makes the global `fetch` load short URLs. A proxy keeps the properties that frameworks add. */
export function wrapFetch() {
  if (!globalThis.fetch || globalThis.fetch === installed.fetch) return;
  installed.fetch = new Proxy(globalThis.fetch, {
    apply(original, receiver, args) {
      const [input, options] = args;
      const isFile = String(input?.url ?? input).startsWith(URL_PREFIX);
      return isFile ? fetchFile(input, options) : Reflect.apply(original, receiver, args);
    },
  });
  Reflect.set(globalThis, 'fetch', installed.fetch);
}

/** @param {RequestInfo} input @param {RequestInit} [options] */
async function fetchFile(input, options) {
  const request = new Request(input, options);
  const { url, method, headers, signal } = request;
  signal.throwIfAborted();
  const { body, ...init } = await new Promise((resolve, reject) => {
    signal.addEventListener('abort', () => reject(request.signal.reason));
    respond({ url, method, range: headers.get('range') }, readFile).then(resolve, reject);
  });
  return new Response(body, init);
}

/** @param {import('./index.js').StorageReference} ref */
export async function downloadUrl(ref) {
  const files = new Files(ref);
  const { size, generation } = await files.awaitMetadata();
  const form = instanceOf(ref.storage.app)._settings.downloadUrls ?? (await defaultForm(size));
  if (!FORMS.includes(form)) {
    throw storageError('invalid-argument', `the downloadUrls setting must be one of ${FORMS.join(', ')}`);
  }
  const url = shortUrl(await files.address(), generation);
  // URL parsers remove the names `.` and `..`.
  if (form === 'short' && parseShortUrl(url)) return url;
  // The final `#` turns any appended text into a fragment.
  return `${await dataUrl(await files.read(), String(ref))}#`;
}

/** @param {number} size */
async function defaultForm(size) {
  const isLarge = size > INLINE_BYTES_MAX;
  const waitMs = WORKER_WAIT_MS[isLarge ? 'large' : 'small'];
  return (isNode ? isLarge : await installed.hasWorker?.(waitMs)) ? 'short' : 'data';
}

// The page's side of short download URLs: it answers `storage/worker.js` and handles link clicks.

import { BINARY, URL_PREFIX, parseShortUrl } from '../storage/url.js';

/** @import { FileRequest, Reply } from '../storage/response.js' */

/** The browser must have started a download before its `blob:` URL is revoked. */
const REVOKE_MS = 60_000;

/**
 * @param {(request: FileRequest) => Promise<Reply>} respond
 * @returns {((waitMs: number) => Promise<boolean>) | undefined} tells whether the worker serves
 *   this page, waiting for it until `waitMs` after start-up
 */
export function servePage(respond) {
  if (typeof document !== 'object') return undefined;
  handleLinks();
  const workers = serviceWorkers();
  if (!workers) return undefined;
  const startedAt = performance.now();
  /** @type {Promise<boolean>} */
  const claimed = new Promise((resolve) => {
    workers.addEventListener('message', async ({ data, ports: [port] }) => {
      if (data?.type === 'rhizome:files:ping') port.postMessage(true);
      if (data?.type === 'rhizome:files:read') port.postMessage(await respond(data));
      if (data?.type !== 'rhizome:files:claimed') return;
      retryImages();
      resolve(true);
    });
  });
  workers.startMessages();
  // No worker controls the page after a first visit or a hard reload.
  workers.ready.then(({ active }) => active?.postMessage({ type: 'rhizome:files:claim' }));
  const registering = registerDevWorker(workers).catch(console.warn);
  return async (waitMs) => {
    await registering;
    // This rejects where the browser forbids service workers.
    if (!(await workers.getRegistration().catch(() => undefined))) return false;
    const leftMs = Math.max(0, startedAt + waitMs - performance.now());
    return Promise.race([claimed, new Promise((resolve) => setTimeout(resolve, leftMs, false))]);
  };
}

function serviceWorkers() {
  try {
    return navigator.serviceWorker;
  } catch {
    // The page is in a sandboxed frame.
    return undefined;
  }
}

/** @param {ServiceWorkerContainer} workers */
async function registerDevWorker(workers) {
  const script = Reflect.get(globalThis, Symbol.for('@rhizome/sdk/dev'))?.fileWorker;
  if (script && !(await workers.getRegistration())) await workers.register(script);
}

/** Reloads the images that were requested before the worker controlled the page. */
function retryImages() {
  for (const image of document.images) {
    if (!image.src.startsWith(URL_PREFIX)) continue;
    const retry = () => image.setAttribute('src', image.src);
    if (!image.complete) image.addEventListener('error', retry, { once: true });
    else if (image.naturalWidth === 0) retry();
  }
}

/** A navigation to another origin bypasses the service worker. */
function handleLinks() {
  addEventListener('click', onClick);
  // Apps often click a link that is not in the document. That event does not reach the window.
  const { click } = HTMLAnchorElement.prototype;
  HTMLAnchorElement.prototype.click = function () {
    if (!this.isConnected) this.addEventListener('click', onClick, { once: true });
    click.call(this);
  };
}

/** @param {Event} event */
function onClick(event) {
  const link = event.composedPath().find((node) => node instanceof HTMLAnchorElement);
  if (event.defaultPrevented || !link?.href.startsWith(URL_PREFIX)) return;
  event.preventDefault();
  save(link).catch(reportError);
}

/** @param {HTMLAnchorElement} link */
async function save({ href, download }) {
  const response = await fetch(href);
  if (!response.ok) throw new Error(`cannot download the file: ${await response.text()}`);
  const link = document.createElement('a');
  // A `blob:` URL has the app's origin, so it must never have the type of uploaded HTML or SVG.
  link.href = URL.createObjectURL(new Blob([await response.blob()], { type: BINARY }));
  link.download = download || parseShortUrl(href)?.path.split('/').at(-1) || 'file';
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), REVOKE_MS);
}

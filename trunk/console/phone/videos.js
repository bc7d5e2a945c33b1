// Gives videos an address, whose ranges the service worker requests from this page.
// The worker's part is videos-worker.js.

/** @import { Backend, Methods } from '../app/types.js' */

/** Older addresses stop working. A page plays one video at a time. */
const OPEN_MAX = 16;

/** How long the worker gets to take over a page that was loaded before it was installed. */
const CLAIM_MS = 2000;

/** @typedef {Methods['console.video']['request']} Request */

/**
 * Returns the handler of `console.video`. Without a service worker, a video gets no address.
 * @type {(backend: () => Backend) => (request: Request) => Promise<{ url: string | null }>}
 */
export function videoServer(backend) {
  /** @type {Map<string, { request: Request, size: number, type: string }>} */
  const open = new Map();
  navigator.serviceWorker?.addEventListener('message', async ({ data, ports: [port] }) => {
    if (data?.type !== 'rhizome:video') return;
    const video = open.get(data.id);
    if (!video) return port.postMessage(null);
    const { request, size, type } = video;
    try {
      const range = { offset: data.offset, length: data.length };
      const bytes = Uint8Array.fromBase64((await backend().call('files.read', { ...request, ...range })).data);
      port.postMessage({ bytes, size, type }, [bytes.buffer]);
    } catch (error) {
      console.warn('Rhizome: cannot read a video', error);
      port.postMessage(null);
    }
  });
  navigator.serviceWorker?.startMessages();
  return async (request) => {
    if (!(await isControlled())) return { url: null };
    const [id, { bytes, path }] = [
      crypto.randomUUID(),
      await backend().call('files.stat', request),
    ];
    open.set(id, {
      request,
      size: bytes,
      type: /\.(webm|mkv)$/i.test(path) ? 'video/webm' : 'video/mp4',
    });
    for (const old of [...open.keys()].slice(0, -OPEN_MAX)) open.delete(old);
    return { url: `videos/${id}` };
  };
}

async function isControlled() {
  const { serviceWorker } = navigator;
  if (!serviceWorker || serviceWorker.controller) return Boolean(serviceWorker);
  const worker = (await serviceWorker.getRegistration())?.active;
  if (!worker) return false;
  await new Promise((resolve) => {
    serviceWorker.addEventListener('controllerchange', resolve, { once: true });
    setTimeout(resolve, CLAIM_MS);
    worker.postMessage({ type: 'rhizome:claim' });
  });
  return Boolean(serviceWorker.controller);
}

// Service worker handler for short download URLs. It holds no keys or data: the requesting page
// reads the file. With no imports or top-level names, it runs alone or inside another worker.

{
  const URL_PREFIX = 'https://files.rhizome.invalid/';

  /** A page may load `storage` late, or never. It has ten seconds. */
  const [PINGS_MAX, PING_MS] = [20, 500];

  /** @typedef {{ postMessage(message: object, ports?: MessagePort[]): void }} Client */
  /** @type {{ claim(): Promise<void>, get(id: string): Promise<Client | undefined> }} */
  const pages = Reflect.get(globalThis, 'clients');

  /** @param {Client} page @param {object} message */
  const call = (page, message) => new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = ({ data }) => {
      port1.close();
      resolve(data);
    };
    page.postMessage(message, [port2]);
  });

  /** @param {Client} page */
  const isListening = async (page) => {
    const pings = [];
    while (pings.length < PINGS_MAX) {
      pings.push(call(page, { type: 'rhizome:files:ping' }));
      const timeout = new Promise((resolve) => setTimeout(resolve, PING_MS));
      if (await Promise.race([...pings, timeout])) return true;
    }
    return false;
  };

  /** @param {Request} request @param {string} clientId */
  const load = async ({ url, method, headers }, clientId) => {
    const page = await pages.get(clientId);
    if (!page || !(await isListening(page))) {
      return new Response('the page has not imported firebase/storage', { status: 503 });
    }
    const message = { type: 'rhizome:files:read', url, method, range: headers.get('range') };
    const { body, ...init } = await call(page, message);
    return new Response(body, init);
  };

  addEventListener('fetch', (event) => {
    const { request, clientId } = Object(event);
    if (request.url.startsWith(URL_PREFIX)) Object(event).respondWith(load(request, clientId));
  });

  addEventListener('message', (event) => {
    if (event.data?.type !== 'rhizome:files:claim') return;
    const confirm = () => event.source?.postMessage({ type: 'rhizome:files:claimed' });
    Object(event).waitUntil(pages.claim().then(confirm));
  });
}

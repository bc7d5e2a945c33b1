// Keeps this app on the device, so that it opens without a network. `@rhizome/sdk/vite` wrote it when
// the app was built.

/** Each file of the app, and the SHA-256 of what was built. */
const FILES = __FILES__;

/** Whether a framework renders the pages. They are then not among the files. The plugin sets it. */
const IS_RENDERED = false;

/** Rendered pages that one version caches. An update fetches all of them again. */
const PAGES_MAX = 100;

const SCOPE = new URL('./', location.href);

/** The files by where pages look for them: an `index.html` also at its folder. */
const PLACES = new Map(Object.keys(FILES).map((file) => [placeOf(urlOf(file)), file]));
for (const [place, file] of [...PLACES]) PLACES.set(place.replace(/\/index\.html$/, '/'), file);

const PREFIX = `rhizome-app ${SCOPE.pathname} `;

/** Where the files of a version are: those of two never mix. */
const version = hashOf(new TextEncoder().encode(JSON.stringify(FILES))).then((hash) => PREFIX + hash);

addEventListener('install', (event) => event.waitUntil(keep()));
addEventListener('activate', (event) => event.waitUntil(forget()));
addEventListener('fetch', (event) => {
  const { request } = event;
  const url = new URL(request.url);
  if (request.method !== 'GET' || url.origin !== SCOPE.origin) return;
  const file = PLACES.get(placeOf(url));
  if (file) event.respondWith(kept(file).then((found) => found ?? keepAgain(file, request)));
  // A place within the app, which it shows itself.
  else if (request.mode === 'navigate') event.respondWith(IS_RENDERED ? renderedPage(request) : page(request));
});
addEventListener('message', (event) => {
  if (IS_RENDERED && event.data?.type === 'rhizome:offline:page') event.waitUntil(keepPage(event.data.url).catch(() => {}));
});

/** Where a file is fetched. No more is escaped than must be: not every server reads `%40` as `@`. */
function urlOf(path) {
  return new URL(`./${encodeURI(path).replace(/[#?]/g, encodeURIComponent)}`, SCOPE);
}

/** The path of an address, however it was escaped. */
function placeOf({ pathname }) {
  try {
    return decodeURIComponent(pathname);
  } catch {
    return pathname;
  }
}

async function page(request) {
  const found = await fetch(request).catch(() => {});
  return found && found.status !== 404 ? found : ((await kept('index.html')) ?? found ?? Response.error());
}

/** The server's page; without a network, the cached one, or else the start page. */
async function renderedPage(request) {
  try {
    return await fetch(request);
  } catch {
    const cache = await caches.open(await version);
    const find = (url) => cache.match(url, { ignoreVary: true, ignoreSearch: true });
    // A rendered page works only at its own address.
    return (await find(request.url)) ?? ((await find(SCOPE)) ? Response.redirect(SCOPE) : Response.error());
  }
}

/** By address, the pages that this worker has requested. */
const requestedPages = new Map();

/** Caches a rendered page once. Rejects if the server cannot be reached. */
async function keepPage(address) {
  const url = Object.assign(new URL(address), { search: '', hash: '' }).href;
  if (!url.startsWith(SCOPE.href)) return;
  if (!requestedPages.has(url)) requestedPages.set(url, fetchPage(url));
  await requestedPages.get(url).catch((error) => {
    requestedPages.delete(url);
    throw error;
  });
}

async function fetchPage(url) {
  const cache = await caches.open(await version);
  if ((await cache.match(url, { ignoreVary: true })) || (await pagesIn(cache)).length >= PAGES_MAX) return;
  // Without cookies, so that nothing of one user outlasts their session.
  const request = new Request(url, { credentials: 'omit', cache: 'no-cache', redirect: 'manual', headers: { accept: 'text/html' } });
  const response = await fetch(request);
  const isPage = response.status === 200 && response.headers.get('content-type')?.startsWith('text/html');
  if (isPage && !response.headers.get('cache-control')?.includes('no-store')) await cache.put(request, response);
}

/** The addresses of the rendered pages in a cache. Files are stored without request headers. */
async function pagesIn(cache) {
  return (await cache.keys()).filter(({ headers }) => headers.has('accept')).map(({ url }) => url);
}

/** The start page, and the pages that the earlier versions have. */
async function keepPages() {
  await keepPage(SCOPE);
  for (const name of await caches.keys()) {
    if (!name.startsWith(PREFIX)) continue;
    for (const url of await pagesIn(await caches.open(name))) await keepPage(url);
  }
}

/** Takes every file, or none: then the version before stays. */
async function keep() {
  const cache = await caches.open(await version);
  await Promise.all(Object.entries(FILES).map(async ([path, hash]) => {
    const url = urlOf(path);
    // Most files of a new version are those of the last one.
    const known = await caches.match(url, { ignoreVary: true });
    const file = (known && (await checked(known, hash))) ?? (await checked(await fetch(url, { cache: 'no-cache' }), hash));
    if (!file) throw new Error(`cannot cache ${path}: it does not match the build`);
    await cache.put(url, file);
  }));
  if (IS_RENDERED) await keepPages();
}

/** A page may clear all caches of its site, also this one. */
async function keepAgain(path, request) {
  const response = await fetch(request);
  const file = await checked(response.clone(), FILES[path]);
  if (file) await caches.open(await version).then((cache) => cache.put(urlOf(path), file)).catch(() => {});
  return response;
}

/** The response to keep, if it is what was built. */
async function checked(response, hash) {
  const bytes = await response.arrayBuffer();
  if ((await hashOf(bytes)) !== hash) return undefined;
  const headers = new Headers(response.headers);
  // They are about how it came here.
  for (const name of ['content-encoding', 'content-length']) headers.delete(name);
  return new Response(bytes, { headers });
}

async function hashOf(bytes) {
  return new Uint8Array(await crypto.subtle.digest('SHA-256', bytes)).toHex();
}

async function kept(path) {
  const cache = await caches.open(await version);
  return cache.match(urlOf(path), { ignoreVary: true });
}

/** Nobody uses the version before any more. */
async function forget() {
  const current = await version;
  // The cache of a later one that is on its way looks like an old one; that one forgets for both.
  if (registration.installing || registration.waiting) return;
  const old = (await caches.keys()).filter((name) => name.startsWith(PREFIX) && name !== current);
  await Promise.all(old.map((name) => caches.delete(name)));
}

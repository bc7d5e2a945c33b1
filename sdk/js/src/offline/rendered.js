// For pages that a framework renders, whose HTML the build cannot change.

/**
 * Links the web app manifest, and has the worker cache each page that the user opens. The plugin
 * inlines this function's source, so it must not refer to this module.
 * @param {ServiceWorkerRegistration | undefined} app Undefined if the app has its own worker.
 * @param {string} manifest
 */
export function attachPage(app, manifest) {
  if (!app) return;
  if (!document.querySelector('link[rel~=manifest]')) {
    const link = { rel: 'manifest', href: new URL(manifest, app.scope).href };
    document.head.append(Object.assign(document.createElement('link'), link));
  }
  const report = () => {
    // The server renders pages for the newest version.
    const worker = app.installing ?? app.waiting ?? app.active;
    worker?.postMessage({ type: 'rhizome:offline:page', url: location.href });
  };
  report();
  // A router changes the address without a request. Not every browser has the Navigation API.
  Reflect.get(globalThis, 'navigation')?.addEventListener('currententrychange', report);
  document.addEventListener('visibilitychange', report);
}

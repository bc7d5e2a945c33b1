// Has the worker keep the app. `@rhizome/sdk/vite` put this into the page when the app was built.
const script = new URL(__WORKER__, document.baseURI);
const scope = new URL('./', script).href;
const warn = (why) => console.warn(`Rhizome: cannot cache this version of the app for offline use: ${why}`);

async function keep(workers) {
  const known = await workers.getRegistration(scope);
  const newest = known?.scope === scope && (known.installing ?? known.waiting ?? known.active);
  // There is one worker for a scope, and the app's own comes first.
  if (newest && newest.scriptURL !== script.href) return warn(`${newest.scriptURL} is already registered as its service worker`);
  const app = newest ? known : await workers.register(script);
  const watch = () => app.installing?.addEventListener('statechange', tell, { once: true });
  app.addEventListener('updatefound', watch);
  watch();
  // Browsers ask for a new version a while after a page was loaded, and not at all if it was left before.
  if (app.active) await app.update().catch(() => {});
  return app;
}

function tell({ target }) {
  if (target.state === 'redundant') warn('a file failed to download or does not match the build');
}

if (navigator.serviceWorker) keep(navigator.serviceWorker).then(__REGISTERED__).catch(({ message }) => warn(message));

// Takes the place of the worker that kept an earlier version of this app: clears what that kept, and leaves.
// `@rhizome/sdk/vite` wrote it when the app was built with `offline: false`. No page asks for it.

const PREFIX = `rhizome-app ${new URL('./', location.href).pathname} `;

addEventListener('activate', (event) => event.waitUntil(leave()));

async function leave() {
  const kept = (await caches.keys()).filter((name) => name.startsWith(PREFIX));
  await Promise.all(kept.map((name) => caches.delete(name)));
  await registration.unregister();
}

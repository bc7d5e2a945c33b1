// Where devices of an app under development come from: the dev server (`@rhizome/sdk/vite`) puts
// itself here before the app begins. Elsewhere there is nothing.

/**
 * The dev server, as a page knows it: `address`, `reaches(address)`, `dial(address)`, `admission()`, `nameOf(name)`. It is told which
 * replica a page has `opened`, which one it `serves` to all tabs, and what a pod has `granted`.
 * `undefined` outside of development.
 */
export function devServer() {
  return globalThis[Symbol.for('@rhizome/sdk/dev')];
}

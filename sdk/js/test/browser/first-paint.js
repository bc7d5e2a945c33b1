// Loads a page while its request for the WebAssembly module stays unanswered.

import { TIMEOUT_MS } from '../support/wait.js';
import { site } from './chromium.js';

/**
 * Serves `folder`, and resolves once its page has both requested the module and painted content.
 * `prepare` runs first in a blank page of the same origin.
 * `click` names the button of a page that loads the module on demand.
 * The returned `release` lets the module through.
 */
export async function paintWithoutWasm(t, browser, folder, { prepare, click }) {
  const { origin, close } = await site(folder);
  t.after(close);
  // A service worker's requests would bypass the route.
  const page = await browser.newPage({ serviceWorkers: 'block' });
  t.after(() => page.close());
  page.setDefaultTimeout(TIMEOUT_MS);
  await page.route('**/blank', (route) => route.fulfill({ contentType: 'text/html', body: '' }));
  await page.goto(`${origin}/blank`);
  await page.evaluate(prepare);

  let release;
  const released = new Promise((resolve) => (release = resolve));
  await page.route('**/*.wasm', (route) => released.then(() => route.continue()));
  await Promise.all([
    page.waitForRequest('**/*.wasm'),
    page.goto(origin, { waitUntil: 'commit' }),
    click && page.getByRole('button', { name: click }).click(),
  ]);
  await page.waitForFunction(() => performance.getEntriesByName('first-contentful-paint').length > 0);
  return { page, release };
}

// The phone app's start on a slow connection.

import { test } from 'node:test';
import { paintWithoutWasm } from '../../../sdk/js/test/browser/first-paint.js';
import { launch, skip } from './browser.js';
import { buildApp } from './host.js';

/** The app loads the module at start only if its database exists. */
const createDatabase = () =>
  new Promise((resolve) => {
    indexedDB.open('rhizome/console').onsuccess = ({ target }) => resolve(target.result.close());
  });

test('the phone app paints before the WebAssembly module arrives', { skip }, async (t) => {
  const { page } = await paintWithoutWasm(t, await launch(t), await buildApp(), { prepare: createDatabase });
  await page.getByText('Opening Rhizome…').waitFor();
});

// The same in a page of Chromium, each store in a browser of its own. What the package is tested with
// packs the others: npm ci --prefix sdk/js --ignore-scripts

import { fileURLToPath } from 'node:url';
import { build } from '../../../sdk/js/node_modules/esbuild/lib/main.js';
import { Browser } from '../../../sdk/js/test/browser/chromium.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const HERE = '/tests/bench/others';

/** Where the others lie once they are packed for browsers. */
const PACKED = 'node_modules/.browser';

/** automerge-repo is left out: it took minutes in Node. */
export const STORES = ['rhizome', 'firestore', 'pouchdb', 'rxdb'];

async function pack(name) {
  await build({
    absWorkingDir: `${ROOT}${HERE}`,
    entryPoints: [`stores/${name}.mjs`],
    outdir: PACKED,
    bundle: true,
    format: 'esm',
    define: { global: 'globalThis' },
    logLevel: 'error',
  });
  return `${HERE}/${PACKED}/${name}.js`;
}

/** What is measured of one store. */
export async function measure(name, documents) {
  const ends = [];
  // The package is loaded as it lies here, with nothing packed.
  const store = name === 'rhizome' ? `${HERE}/stores/${name}.mjs` : await pack(name);
  const browser = await Browser.withProfile({ after: (end) => ends.push(end) }, ROOT, { isFull: true });
  const ask = async (what, ...more) => {
    // Each question has a page that has loaded nothing yet.
    const page = await browser.context.newPage();
    await page.goto(browser.site.origin);
    const asked = { url: `${HERE}/measure.mjs`, what, store, more };
    const answer = await page.evaluate(async ({ url, what, store, more }) => {
      const measures = await import(url);
      return measures[what](await import(store), 'bench', ...more);
    }, asked);
    await page.close();
    return answer;
  };
  try {
    return { ...(await ask('measure', documents)), open: await ask('reopened') };
  } finally {
    for (const end of ends) await end();
  }
}

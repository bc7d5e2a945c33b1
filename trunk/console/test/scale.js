// Measures how long screens take with 1,000 and 100,000 documents: node trunk/console/test/scale.js

import { join } from 'node:path';
import { Tab, launch } from './browser.js';
import { Pod, folderWith } from './pod.js';

const RUNS = 7;

const SCREENS = {
  'Status, headline': ['#/status', '.verdict'],
  'Status, collection sizes': ['#/status', 'a.share'],
  'Data, first page': ['#/data?collection=items', 'tbody tr'],
  // The pod caches its totals until the next change.
  'Status, headline after a write': ['#/status', '.verdict', (pod) => pod.run('data', 'set', 'items/0', 'n=0')],
};

const cleanups = [];
const scope = { after: (cleanup) => cleanups.push(cleanup) };
const browser = await launch(scope);
const tabs = new Map();
for (const length of [1000, 100_000]) {
  const pod = await Pod.withIdentity(scope);
  const lines = Array.from({ length }, (_, n) =>
    JSON.stringify({ path: `items/${n}`, fields: { title: `Item ${n}`, n } }),
  );
  await pod.run(
    'data',
    'import',
    join(await folderWith('data', { 'items.jsonl': lines.join('\n') }), 'items.jsonl'),
  );
  const { page } = await Tab.open(browser, pod);
  tabs.set(length, { pod, page, origin: new URL(page.url()).origin });
  await page.goto('about:blank');
}

for (const [name, [route, selector, prepare]] of Object.entries(SCREENS)) {
  const times = new Map([...tabs.keys()].map((size) => [size, []]));
  // The sizes alternate, so that other load on the machine affects both alike.
  for (let run = 0; run < RUNS; run += 1) {
    for (const [size, { pod, page, origin }] of tabs) {
      await prepare?.(pod);
      await page.goto(`${origin}/${route}`, { waitUntil: 'commit' });
      times.get(size).push(
        await page.evaluate(async (selector) => {
          while (!document.querySelector(selector)) await new Promise(requestAnimationFrame);
          return performance.now();
        }, selector),
      );
      await page.locator('[aria-busy]').first().waitFor({ state: 'detached' });
      await page.goto('about:blank');
    }
  }
  for (const [size, all] of times)
    console.log(`${name}, ${size} documents: ${Math.round(all.sort((a, b) => a - b)[RUNS >> 1])} ms`);
}
await Promise.all(cleanups.map((cleanup) => cleanup()));

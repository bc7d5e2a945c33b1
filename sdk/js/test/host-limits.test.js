// A host's limits also apply to the browser channel.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePort } from '../../../trunk/console/test/host.js';
import { Rhizome } from '../src/index.js';
import { NativePod, skip, until } from './native.js';

const APP = 'org.example.limits';

test('a throttled browser channel loses nothing in either direction', { skip }, async (t) => {
  const [host, pod] = [await NativePod.host(t), await NativePod.start(t)];
  await host.stop();
  const metrics = `127.0.0.1:${await freePort()}`;
  const settings = `[pod]\nmetrics = '${metrics}'\ntenant_bandwidth = '64KiB'\ntenant_burst_s = 1\n`;
  await writeFile(join(host.folder, 'config.toml'), settings);
  await host.run();
  await pod.addHost(host);
  const link = async (as) => {
    const device = await pod.link((options) => Rhizome.join(undefined, { as, ...options }));
    t.after(() => device.close());
    return device.connect(APP).doc('notes/large');
  };
  const [phone, tablet] = [await link('phone'), await link('tablet')];
  await pod.stop();
  const delays = async () => {
    const page = await (await fetch(`http://${metrics}/metrics`)).text();
    return Number(/throttled_total\{limit="tenant_bandwidth"\} (\d+)/.exec(page)?.[1] ?? 0);
  };

  const [before, text] = [await delays(), randomBytes(180_000).toString('base64')];
  await phone.set({ text });
  await until('the tablet has the note', async () => Boolean(await tablet.get()));
  assert.ok((await tablet.get()).data.text === text);
  assert.ok((await delays()) > before);
});

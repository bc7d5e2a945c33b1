// Measures what a tenant's files cost a host on a bucket, for docs/decision/hosting.md.
// Usage: node capacity-bench.js FILES BYTES_PER_FILE. The second size has ten times as many files.

import { readFileSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Album, PHOTO_BYTES } from './album.js';
import { Fleet, move } from './fleet.js';
import { Minio, proxy } from './servers.js';

const [FILES = 30, BYTES = PHOTO_BYTES] = process.argv.slice(2).map(Number);
const BUCKET_DELAY_MS = 30;

/** Exiting ends the servers. */
const scope = { after() {} };

const size = (dir, pattern) => readdirSync(dir, { recursive: true })
  .filter((name) => pattern.test(name))
  .map((name) => statSync(join(dir, name), { throwIfNoEntry: false }))
  .reduce((sum, entry) => sum + (entry?.isFile() ? Math.min(entry.size, entry.blocks * 512) : 0), 0);
const memory = (pod) => 1024 * /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pod.process.pid}/status`, 'utf8'))[1];

const minio = new Minio();
await minio.start();
const front = await proxy(scope, minio);
front.fault = () => sleep(BUCKET_DELAY_MS);
const fleet = Object.assign(await Fleet.create(scope, front.url), { heartbeatMs: 10_000 });
await fleet.migrate(await fleet.host());
let node = await fleet.node();
const [laptop, album] = [await fleet.tenant('Ana', node), new Album()];

async function measure(action) {
  front.take();
  const start = performance.now();
  await action();
  return { ...front.take(), ms: Math.round(performance.now() - start) };
}

for (const added of [FILES, 9 * FILES]) {
  album.add(added, BYTES);
  const upload = await measure(() => album.upload(laptop));
  await laptop.stop();
  await node.stop();
  node = await fleet.node();
  const takeover = await measure(() => move(laptop, node).then(() => laptop.confirm()));
  const memoryBytes = memory(node);
  await laptop.stop();
  await node.stop();
  const disk = { journal: size(node.folder, /segments/), all: size(node.folder, /./) };
  await move(laptop, await node.run());
  console.log(JSON.stringify({ files: album.digests.size, bytes: album.bytes, upload, takeover, memoryBytes, disk }));
}
process.exit(0);

// Steps in which a command reports that data has arrived, or status names files with one copy.

import { until } from '../../../console/test/pod.js';
import { AREAS, RECORDS } from './areas.js';
import { verify } from './claims.js';
import { BRIEF_WAIT_MS, attempt, run, scan } from './commands.js';
import { create, newMarker } from './edits.js';
import { offDisk } from './heal.js';
import { PHOTO_BYTES } from './oracle.js';
import { isHostConnected } from './status.js';

const TIMEOUT = `--timeout ${BRIEF_WAIT_MS}ms`;

export const sync = (pod) => attempt(pod, `sync ${TIMEOUT}`);

export const otherOf = ({ pods }, pod) => (pod === pods.laptop ? pods.desktop : pods.laptop);

/** Kills a computer as soon as its write is confirmed. Ana's other one must still get it. */
export async function confirm(world, { pod }) {
  const [path, other] = [`${RECORDS}/${world.uniqueName('record')}`, otherOf(world, pod)];
  const marker = newMarker(world, pod, RECORDS, path);
  await pod.ask('data.set', { path, fields: { value: marker } });
  const { code } = await attempt(pod, `data settle --level confirmed ${TIMEOUT}`);
  if (code !== 0) return `${path}, exit ${code}`;
  await world.stop(pod, 'SIGKILL');
  const wasHostUp = world.pods.host.isUp;
  await world.start(world.pods.host, other);
  await verify(world, 'confirmed', { pod: other, area: RECORDS, markers: [marker] });
  world.oracle.secure([marker]);
  if (!wasHostUp) await world.stop(world.pods.host);
  await world.start(pod);
  return path;
}

/** Ana writes on one computer, and syncs it and then the other. The write must be there at once. */
export async function handOver(world, { pod, area }) {
  const pods = [pod, otherOf(world, pod)];
  const isWhole = pods.every((it) => !it.paused.has(area) && !it.only.has(area));
  if (!world.hasWorkingHost || AREAS[area].isShared || !isWhole) return undefined;
  await world.start(...pods);
  for (const it of pods) await until(`${it.role} reaches the host`, () => isHostConnected(it));
  const path = await create(world, pod, area, 'keep');
  for (const it of pods) {
    const { code } = await sync(it);
    if (code !== 0) return `${path}, exit ${code} on ${it.role}`;
  }
  await verify(world, 'synced', { pod: pods[1], area, markers: world.oracle.writtenTo(path) });
  return path;
}

/** Empties the cache, which leaves the pod's files to the host and to its directories. */
export async function evict(world, { pod }) {
  if (!world.hasWorkingHost) return undefined;
  await run(pod, 'folder cache 0');
  pod.hasCache = true;
  await scan(pod);
  // The cache keeps last copies, so it may never be empty.
  const endMs = performance.now() + 2 * BRIEF_WAIT_MS;
  const { isEmpty } = await until('the cache is empty', async () => {
    const cache = await pod.ask('folder.cache');
    const state = { isEmpty: cache.cached_bytes === 0 && cache.kept_bytes < PHOTO_BYTES };
    return (state.isEmpty || performance.now() > endMs) && state;
  });
  return isEmpty ? 'evicted' : undefined;
}

/** Status must name the photos that are on no disk and in no cache. */
export async function nameSingleCopies(world) {
  const [{ oracle }, pods] = [world, world.holdersOf('Photos')];
  const markers = offDisk(world).filter((marker) => oracle.isPhoto(marker));
  if (markers.length === 0 || pods.some(({ pin }) => pin)) return undefined;
  await verify(world, 'amber', { pods, markers });
  return `${markers.length} photos have one copy`;
}

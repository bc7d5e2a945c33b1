// Faults in stored data: a corrupt pack, an emptied backup disk, and an older pod folder.

import { closeSync, cpSync, openSync, readFileSync, readdirSync, rmSync, writeSync } from 'node:fs';
import { basename, join } from 'node:path';
import { folderWith } from '../../../console/test/pod.js';
import { unlessGone } from './areas.js';
import { attempt, run } from './commands.js';
import { copy } from './copies.js';
import { heal, offDisk, removePins } from './heal.js';
import { PHOTO_BYTES } from './oracle.js';

export const COPY_OPTIONS = { recursive: true, preserveTimestamps: true };

/** The middle of each block that is large enough to be a photo. See `docs/format/segment.md`. */
function* photoOffsets(pack) {
  for (let offset = 0; offset < pack.length; ) {
    let length = 0;
    for (let shift = 0, byte = 0x80; byte & 0x80; shift += 7) {
      byte = pack[offset++];
      length += (byte & 0x7f) * 2 ** shift;
    }
    if (length === 0 || offset + length > pack.length) return;
    if (length >= PHOTO_BYTES) yield offset + (length >> 1);
    offset += length;
  }
}

/** Flips a byte in every photo of a pack, and returns their number. */
function corruptPack(path) {
  const file = openSync(path, 'r+');
  const pack = readFileSync(file);
  const offsets = [...photoOffsets(pack)];
  for (const offset of offsets) writeSync(file, Buffer.of(pack[offset] ^ 1), 0, 1, offset);
  closeSync(file);
  return offsets.length;
}

/** Corrupts a machine's photos, and has it check its disk before any second fault. */
export async function corrupt(world, { machine }) {
  await world.start(machine);
  const packs = readdirSync(machine.dir, { recursive: true }).filter((it) => it.endsWith('.pack'));
  const counts = packs.map((path) => unlessGone(() => corruptPack(join(machine.dir, path))) ?? 0);
  const count = counts.reduce((sum, it) => sum + it, 0);
  if (count === 0) return undefined;
  world.hasLoss = true;
  world.atRisk = offDisk(world).filter((marker) => world.oracle.isPhoto(marker));
  if (world.atRisk.length > 0) await removePins(world);
  const { code } = await attempt(machine, 'log verify');
  await heal(world);
  return `${count} blocks, exit ${code}`;
}

/** Empties a pin's disk. The next run must refill it or fail. The user then removes the pin. */
export async function losePin(world, { pod }) {
  if (!pod.pin) return undefined;
  for (const name of readdirSync(pod.pin)) {
    rmSync(join(pod.pin, name), { recursive: true, force: true, maxRetries: 5 });
  }
  const note = await copy(world, pod, 'pin');
  await run(pod, 'pin remove disk');
  pod.pin = undefined;
  return note;
}

/** The pod's folder has its settings, so an older one would also change those. */
const hasSettings = (pod) => pod.paused.size > 0 || pod.only.size > 0 || pod.pin !== undefined;

/** Copies a stopped pod's folder, as a system backup does. */
export async function copyPod(world, { pod }) {
  if (hasSettings(pod)) return undefined;
  const path = await folderWith('copy');
  await world.stop(pod);
  cpSync(pod.dir, path, { ...COPY_OPTIONS, filter: (it) => !basename(it).endsWith('.sock') });
  await world.start(pod);
  world.podCopies.set(pod, path);
  return 'copied';
}

/** Puts the copy back on a green pod, and lets it sync first, as `docs/guide/lost.md` says. */
export async function putBackPod(world, { pod }) {
  const path = world.podCopies.get(pod);
  if (!path || pod.pin) return undefined;
  await heal(world);
  await world.stop(pod);
  for (const name of readdirSync(pod.dir)) rmSync(join(pod.dir, name), { recursive: true });
  cpSync(path, pod.dir, COPY_OPTIONS);
  world.podCopies.clear();
  world.hasLoss = true;
  await heal(world, 'green');
  return 'put back';
}

// What users do. A step returns a note for the log, or `undefined` if it does not apply.
//
// `weight` is its frequency among a seed's steps, and `args` are drawn in `script.js`. Every seed
// enables the steps with `isAlways`. The runner starts `pod` first, unless the step has
// `worksOffline` and its area is a folder. A step without weight occurs only as a sequel.

import { rmSync } from 'node:fs';
import { TIMEOUT_MS } from '../../../console/test/pod.js';
import { album, takeout } from './albums.js';
import { AREAS, SPACE, choose, directory, isSelected, readArea, readDirectory } from './areas.js';
import { deleteCalendar } from './calendars.js';
import { verify } from './claims.js';
import { attempt, isSaved, run, scan } from './commands.js';
import { copy } from './copies.js';
import { attach, create, edit, rename, renameDirectory, takeOut } from './edits.js';
import { heal, reconnect, scanAndConfirm } from './heal.js';
import { followHints } from './hints.js';
import { deleteFolder, renameFolder } from './lifecycle.js';
import { shareByLink } from './links.js';
import { receiveOnly, sendOnly, uploadOnly } from './modes.js';
import { confirm, evict, handOver, nameSingleCopies, sync } from './reports.js';
import { shareWithSpace } from './shares.js';
import { draft, revert } from './versions.js';

const FILE = ['pod', 'folder', 'file'];
const BASIC = { worksOffline: true, isAlways: true };

export const STEPS = {
  write: { weight: 8, args: ['pod', 'area', 'place', 'count'], ...BASIC, run: write },
  edit: { weight: 6, args: ['pod', 'area', 'file', 'line'], ...BASIC, run: editOne },
  apart: { weight: 2, args: ['pod', 'area', 'file', 'line', 'otherLine'], run: editApart },
  rename: { weight: 3, args: [...FILE, 'dir'], worksOffline: true, run: renameOne },
  renameDirectory: { weight: 2, args: ['pod', 'folder'], worksOffline: true, run: renameInner },
  renameFolder: { weight: 1, args: ['pod', 'folder'], run: renameFolder },
  deleteFolder: { weight: 1, args: ['pod', 'folder'], run: deleteFolder },
  deleteCalendar: { weight: 1, args: ['ana'], run: deleteCalendar },
  album: { weight: 1, args: ['ana'], run: album },
  takeout: { weight: 1, args: ['ana'], run: takeout },
  attach: { weight: 1, args: ['ana'], run: attachOne },
  delete: { weight: 3, args: FILE, worksOffline: true, run: deleteOne },
  undelete: { weight: 2, args: FILE, run: undelete },
  draft: { weight: 1, args: ['pod', 'folder'], run: draft },
  revert: { weight: 0, args: ['pod'], run: revert },
  scan: { weight: 3, args: ['pod'], run: (_, { pod }) => scan(pod).then(() => 'scanned') },
  sync: { weight: 3, args: ['pod'], run: async (_, { pod }) => `exit ${(await sync(pod)).code}` },
  handOver: { weight: 1, args: ['ana', 'area'], run: handOver },
  confirm: { weight: 1, args: ['ana'], run: confirm },
  direct: { weight: 2, args: [], run: syncDirectly },
  select: { weight: 2, args: ['pod', 'folder', 'dir', 'force'], run: select },
  sendOnly: { weight: 1, args: ['ana', 'plainFolder'], run: sendOnly },
  receiveOnly: { weight: 1, args: ['ana', 'plainFolder'], run: receiveOnly },
  uploadOnly: { weight: 1, args: ['ana', 'plainFolder'], run: uploadOnly },
  pause: { weight: 1, args: ['pod', 'folder'], run: pause },
  resume: { weight: 1, args: ['pod'], run: resume },
  cache: { weight: 1, args: ['pod'], run: emptyCache },
  evict: { weight: 1, args: ['pod'], run: evict },
  strand: { weight: 1, args: [], run: strand },
  advise: { weight: 1, args: ['pod'], run: advise },
  expire: { weight: 2, args: ['pod', 'folder'], run: expire },
  prune: { weight: 1, args: ['pod'], run: prune },
  retention: { weight: 1, args: ['pod', 'period'], run: setRetention },
  backup: { weight: 1, args: ['pod'], run: (world, { pod }) => copy(world, pod, 'backup') },
  pin: { weight: 1, args: ['pod'], run: (world, { pod }) => copy(world, pod, 'pin') },
  export: { weight: 1, args: ['pod'], run: (world, { pod }) => copy(world, pod, 'export') },
  link: { weight: 1, args: ['pod', 'folder', 'wait'], run: shareByLink },
  share: { weight: 1, args: ['pod', 'wait'], run: shareWithSpace },
  leave: { weight: 1, args: [], run: leave },
  heal: { weight: 1, args: [], run: (world) => heal(world).then(() => 'green') },
};

const exitOf = async (...command) => `exit ${(await attempt(...command)).code}`;

function emptyCache(_, { pod }) {
  pod.hasCache = true;
  return exitOf(pod, 'folder cache 0');
}

async function advise(world, { pod }) {
  await reconnect(world);
  await followHints(world, pod, ['folder resume', 'folder cache all']);
  return 'no hint is left';
}

/** Leaves the photos in `old` to the host alone. */
async function strand(world) {
  const [area, pods] = ['Photos', world.holdersOf('Photos')];
  await heal(world);
  for (const pod of pods) {
    await select(world, { pod, area, dir: 'keep', force: 1 });
    if (!pod.only.has(area) || !(await evict(world, { pod }))) return undefined;
  }
  return nameSingleCopies(world);
}

/** An attachment that only a lost computer had has no remedy, so this one is sent at once. */
async function attachOne(world, { pod }) {
  if (!world.hasWorkingHost) return undefined;
  const path = await attach(world, pod);
  await pod.ask('data.settle', { level: 'copied', timeout_ms: TIMEOUT_MS });
  return path;
}

async function write(world, { pod, area, dir = 'keep', count = 1 }) {
  const paths = [];
  while (paths.length < count) paths.push(await create(world, pod, area, dir));
  return paths.join(' ');
}

async function editOne(world, { pod, area, file, line = 0 }) {
  const path = await choose(pod, area, file);
  return path && edit(world, pod, area, path, line);
}

/** Two computers edit one path and save it, each while it is the only running pod. */
async function editApart(world, { pod, area, file, line = 0, otherLine = line }) {
  const [path, holders] = [await choose(pod, area, file), world.holdersOf(area)];
  const other = holders[(holders.indexOf(pod) + 1) % holders.length];
  if (!path || other === pod || !isSelected(other, area, path)) return undefined;
  const [running, notes] = [world.everyone.filter(({ isUp }) => isUp), []];
  for (const [editor, at] of [[pod, line], [other, otherLine]]) {
    await Promise.all(world.everyone.filter((it) => it !== editor).map((it) => world.stop(it)));
    await world.start(editor);
    notes.push(`${editor.role}: ${(await edit(world, editor, area, path, at)) ?? 'lacks it'}`);
    await scan(editor);
  }
  await world.start(...running);
  return notes.join('; ');
}

async function renameOne(world, { pod, area, file, dir = 'keep' }) {
  const path = await choose(pod, area, file);
  return path && rename(world, pod, area, path, dir);
}

function renameInner(world, { pod, area }) {
  return renameDirectory(world, pod, area);
}

async function deleteOne(world, { pod, area, file }) {
  const path = await choose(pod, area, file);
  const markers = path && takeOut(world, pod, area, path);
  world.oracle.retire(markers ?? []);
  return markers && path;
}

/** Deletes a saved file by mistake, and restores it from the trash. */
async function undelete(world, { pod, area, file }) {
  const path = (await isSaved(pod, area)) ? await choose(pod, area, file) : undefined;
  const markers = path && takeOut(world, pod, area, path);
  if (!markers) return undefined;
  world.oracle.touch(markers);
  world.oracle.restore(markers);
  await scan(pod);
  const { code } = await attempt(pod, 'folder restore', directory(pod, area, path));
  if (code === 0) await verify(world, 'restored', { pod, area, markers });
  else world.oracle.retire(markers);
  return `${path}, exit ${code}`;
}

/** Ana's computers must exchange what they have, whether the host works, is full or is stopped. */
async function syncDirectly(world) {
  const pods = [world.pods.laptop, world.pods.desktop];
  await world.start(...pods);
  // Only pods that were linked to each other are sure to know each other's address.
  const { devices } = await pods[0].ask('status');
  const isConnected = devices.some(({ name, connected }) => name === pods[1].name && connected);
  if (!isConnected && pods.some(({ name, role }) => name !== role)) return undefined;
  const isWhole = (area) => pods.every((pod) => !pod.paused.has(area) && !pod.only.has(area));
  const areas = pods[0].areas.filter((area) => !AREAS[area].isShared && isWhole(area));
  const trees = await Promise.all(pods.flatMap((pod) => areas.map((area) => readArea(pod, area))));
  const due = new Set(trees.flatMap((tree) => [...world.oracle.markersOf(tree)]));
  const [isDue, advance] = [(marker) => due.has(marker), () => scanAndConfirm(pods)];
  await verify(world, 'direct', { areas, isDue, advance });
  return areas.join(' ');
}

/** Selects one directory, and deletes the other files from this disk, as the guide allows. */
async function select(_, { pod, area, dir, force }) {
  if (pod.only.has(area)) return undefined;
  const flags = force ? ['--force'] : [];
  const { code } = await attempt(pod, 'folder only', directory(pod, area), dir, ...flags);
  if (code !== 0) return `refused with ${code}`;
  pod.only.set(area, dir);
  pod.hasCache = true;
  await scan(pod);
  const all = [...readDirectory(directory(pod, area)).keys()];
  const paths = all.filter((path) => !isSelected(pod, area, path));
  paths.forEach((path) => rmSync(directory(pod, area, path), { force: true }));
  return `deleted ${paths.length} unselected files`;
}

async function pause(_, { pod, area }) {
  await run(pod, 'folder pause', directory(pod, area));
  pod.paused.add(area);
  return 'paused';
}

async function resume(_, { pod }) {
  const [area] = pod.paused;
  if (area) await run(pod, 'folder resume', directory(pod, area));
  pod.paused.delete(area);
  return area;
}

function expire(_, { pod, area }) {
  return exitOf(pod, 'folder expire', directory(pod, area));
}

async function prune(world, { pod }) {
  if (!world.hasWorkingHost || world.everyone.some(({ isUp }) => !isUp)) return undefined;
  world.podCopies.clear();
  const created = await exitOf(pod, 'snapshot create');
  return `${created}, ${await exitOf(pod, 'snapshot prune --forget-history')}`;
}

function setRetention(_, { pod, period, space }) {
  return exitOf(pod, 'snapshot retention', period, ...(space ? ['--space', SPACE] : []));
}

/** Ben leaves the space. His directory then no longer counts as a copy. */
async function leave(world) {
  const { ben, host } = world.pods;
  if (!ben.areas.includes('Shared')) return undefined;
  await world.start(host, ben);
  const { code } = await attempt(ben, 'space leave', SPACE);
  if (code !== 0) return `refused with ${code}`;
  world.podCopies.clear();
  await attempt(ben, 'folder remove', directory(ben, 'Shared'));
  ben.areas = ben.areas.filter((area) => area !== 'Shared');
  ben.paused.delete('Shared');
  ben.only.delete('Shared');
  await heal(world, 'left');
  return 'left';
}

// What goes wrong. The rows have the form of those in `steps.js`.

import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { agreed } from '../../../../sdk/js/test/support/barrier.js';
import { folderWith, until } from '../../../console/test/pod.js';
import { SPACE, directory, isFolder } from './areas.js';
import { PARTIAL, attempt, isSaved, run, scan } from './commands.js';
import { COPY_OPTIONS, copyPod, corrupt, losePin, putBackPod } from './damage.js';
import { heal, offDisk, reconnect, removePins } from './heal.js';
import { PHOTO_BYTES } from './oracle.js';
import { sync } from './reports.js';
import { verdict } from './status.js';
import { joinFolder, link } from './world.js';

export const FAULTS = {
  stop: { weight: 2, args: ['machine'], run: stopWith('SIGTERM') },
  kill: { weight: 2, args: ['machine'], run: stopWith('SIGKILL') },
  start: { weight: 2, args: ['machine'], isAlways: true, run: start },
  quota: { weight: 1, args: [], run: tightenQuota },
  copyDirectory: { weight: 2, args: ['pod', 'folder'], run: copyDirectory },
  putBack: { weight: 0, args: ['pod'], run: putBack },
  copyPod: { weight: 1, args: ['pod'], run: copyPod },
  putBackPod: { weight: 0, args: ['pod'], run: putBackPod },
  corrupt: { weight: 1, args: ['machine'], run: corrupt },
  losePin: { weight: 0, args: ['pod'], run: losePin },
  loseDevice: { weight: 1, args: ['pod', 'wait'], run: loseDevice },
  loseHost: { weight: 1, args: ['wait'], run: loseHost },
  replaceDevice: { weight: 1, args: ['ana', 'wait'], run: replaceDevice },
  replaceHost: { weight: 1, args: ['wait'], run: (world, args) => loseHost(world, args, replaceInOneStep) },
  moveHost: { weight: 1, args: [], run: moveHost },
};

/** A host refuses to set a smaller quota. */
const QUOTA_BYTES_MIN = 2 ** 20;

function stopWith(signal) {
  return async (world, { machine }) => {
    if (!machine.isUp) return undefined;
    await world.stop(machine, signal);
    return 'stopped';
  };
}

async function start(world, { machine }) {
  if (machine.isUp) return undefined;
  await world.start(machine);
  return 'started';
}

/** Leaves Ana space for about two more photos. */
async function tightenQuota(world) {
  if (world.isQuotaTight) return undefined;
  const { host, laptop, desktop } = world.pods;
  await world.start(host);
  const { tenants } = await host.ask('admin.tenant.list');
  const used = tenants.find(({ label }) => label === 'Ana').bytes;
  const bytes = Math.max(used + 2 * PHOTO_BYTES, QUOTA_BYTES_MIN);
  await world.setQuota(bytes);
  for (const pod of [laptop, desktop].filter(({ isUp }) => isUp)) {
    await until(`${pod.role} knows its quota`, async () =>
      (await pod.ask('peer.list')).peers.some((peer) => (peer.quota_bytes ?? Infinity) <= bytes));
  }
  return `${bytes} bytes`;
}

/** Runs `action` on a stopped pod, if the pod has saved all of the directory. */
async function whileStopped(world, pod, area, action) {
  if (pod.only.has(area) || !(await isSaved(pod, area))) return undefined;
  await world.stop(pod);
  action();
  await world.start(pod);
  await scan(pod);
  return area;
}

/** Copies a directory with its `.rhizome`, as a system backup does. */
async function copyDirectory(world, { pod, area }) {
  const copy = await folderWith('copy');
  return whileStopped(world, pod, area, () => {
    cpSync(directory(pod, area), copy, COPY_OPTIONS);
    pod.copies.set(area, copy);
  });
}

/** Replaces a directory with the pod's oldest copy. */
async function putBack(world, { pod }) {
  const [area, copy] = [...pod.copies].find(([name]) => pod.areas.includes(name)) ?? [];
  return area && whileStopped(world, pod, area, () => {
    rmSync(directory(pod, area), { recursive: true });
    cpSync(copy, directory(pod, area), COPY_OPTIONS);
    pod.copies.delete(area);
  });
}

/** Whether each pod is green, right after a scan or, with `wait`, after a sync. */
async function areGreen(world, pods, wait) {
  if (pods.some(({ isUp }) => !isUp)) return false;
  for (const pod of pods) await (wait && world.hasWorkingHost ? sync(pod) : scan(pod));
  return (await Promise.all(pods.map(verdict))).every(({ isGreen }) => isGreen);
}

/** Healing at once keeps a second loss from adding to the first, which green does not cover. */
async function healAfterLoss(world, wasGreen) {
  world.hasLoss = true;
  world.podCopies.clear();
  await (wasGreen ? heal(world, 'green') : heal(world));
  return wasGreen ? 'it was green' : 'it was not green';
}

/** Destroys a computer with its directories, and restores a new one from the host. */
async function loseDevice(world, { pod: lost, wait }) {
  const wasGreen = await areGreen(world, [lost], wait);
  await world.destroy(lost);
  if (!wasGreen) world.oracle.waive(world.oracle.unsettled(lost.role));
  const pod = await world.newComputer(lost.role);
  world.pods[lost.role] = Object.assign(pod, { name: world.uniqueName('new'), areas: lost.areas });
  await reconnect(world);
  const restore = `recovery restore --incomplete --name ${pod.name} --retire ${lost.name}`;
  const flags = ['--kind', 'laptop', '--peer', world.pods.host.listen, ...world.words[pod.person]];
  const { code, report } = await attempt(pod, restore, ...flags);
  assert.ok(code === 0 || code === PARTIAL, report);
  for (const area of pod.areas.filter(isFolder)) await joinFolder(pod, area);
  return healAfterLoss(world, wasGreen);
}

/**
 * Whether a refusal names only files that the admin lacks. After a loss these are old versions, and
 * the admin cannot see that a computer to which it has no direct connection lacks them too.
 */
function lacksOnlyFiles(output) {
  const { causes = [] } = JSON.parse(output.split('\n').findLast((it) => it.startsWith('{'))).error;
  return causes.length > 0 && causes.every((it) => /^this device lacks \d+ files? of /.test(it));
}

/**
 * Ana's other computer links a successor, and replaces the old one, which is then destroyed. With
 * `wait` it is online until then, and nothing that it has saved may be lost.
 */
async function replaceDevice(world, { pod: old, wait }) {
  const admin = world.pods[old.role === 'laptop' ? 'desktop' : 'laptop'];
  const words = world.words.Ana;
  if (wait) await heal(world);
  const wasGreen = await areGreen(world, [old], wait);
  if (!wait) await world.destroy(old);
  if (!wasGreen) world.oracle.waive(world.oracle.unsettled(old.role));
  const pod = await world.newComputer(old.role);
  world.pods[old.role] = Object.assign(pod, { name: world.uniqueName('new'), areas: old.areas });
  await reconnect(world);
  await link(admin, pod);
  // A host that was full has no vote for a day, so nothing may commit without the old computer.
  const hostMustVote = !world.wasQuotaTight;
  if (hostMustVote || wait) await agreed([admin, pod], { hostMustVote, mayLackFiles: world.hasLoss });
  const replace = [admin, `device replace ${old.name} --by ${pod.name}`, ...words];
  // Green promises that no data is known to exist only there.
  const { code, output, report } = await attempt(...replace, ...(wasGreen ? [] : ['--force']));
  if (code !== 0) {
    assert.ok(wasGreen && world.hasLoss && lacksOnlyFiles(output), report);
    await run(...replace, '--force');
  }
  if (wait) await world.destroy(old);
  for (const area of pod.areas.filter(isFolder)) await joinFolder(pod, area);
  return healAfterLoss(world, wasGreen);
}

/** A pod that has not noticed the loss yet asks the user to confirm by repeating the command. */
async function removeLostHost(pod, ...args) {
  const { code, output, report } = await attempt(pod, 'peer remove', ...args);
  if (code === 0) return;
  assert.ok(output.includes('repeat the command to give those files up'), report);
  await run(pod, 'peer remove', ...args);
}

/** Destroys the host, and replaces it at the same address as `docs/guide/move.md` describes. */
async function loseHost(world, { wait }, replace = replaceByHand) {
  if (offDisk(world).length > 0) await removePins(world);
  const wasGreen = await areGreen(world, world.computers, wait);
  const lost = world.pods.host;
  await world.destroy(lost);
  if (!wasGreen) world.atRisk = offDisk(world);
  await world.newHost(lost.listen);
  world.isQuotaTight = false;
  await reconnect(world);
  await replace(world);
  if (world.pods.ben.areas.includes('Shared')) await world.inviteBen();
  return healAfterLoss(world, wasGreen);
}

async function hostIds(pod) {
  const { peers } = await pod.ask('peer.list');
  return peers.filter(({ device }) => !device.trusted).map(({ device }) => device.id);
}

/** The desktop needs no command. The `named` claim checks the files that `--force` gives up. */
async function replaceInOneStep(world) {
  const { laptop, desktop, ben } = world.pods;
  const known = await hostIds(desktop);
  for (const pod of [laptop, ben]) {
    const [old] = await hostIds(pod);
    const flags = ['--force', '--replace', old, ...world.words[pod.person]];
    await run(pod, 'peer add', await world.invitation(pod.person), ...flags);
  }
  // Unless the laptop reaches it, the desktop first waits a minute for its old connection to end.
  await until('the desktop has followed to the new host', async () =>
    (await hostIds(desktop)).some((id) => !known.includes(id)));
}

async function replaceByHand(world) {
  const { host, laptop, desktop, ben } = world.pods;
  for (const pod of [laptop, ben]) {
    const { peers: [old] } = await pod.ask('peer.list');
    await run(pod, 'peer add', await world.invitation(pod.person));
    await removeLostHost(pod, old.device.name, ...world.words[pod.person]);
  }
  // This is refused if the desktop has already learned of the new host from the laptop.
  await attempt(desktop, 'peer add', host.listen);
  await run(laptop, 'space reform --anyway', SPACE);
}

/** Both people change provider, as `docs/guide/move.md` describes. The old host is then erased. */
async function moveHost(world) {
  await heal(world);
  const { host: old, laptop, ben } = world.pods;
  const host = await world.newHost();
  for (const pod of [laptop, ben]) {
    const invitation = await world.invitation(pod.person);
    await run(pod, 'peer move --force', invitation, ...world.words[pod.person]);
  }
  // Each computer connects once for its owner's data, and once for the space.
  const expected = world.computers.length + world.holdersOf('Shared').length;
  await until('every computer has connected to the new host', async () => {
    const { tenants } = await host.ask('admin.tenant.list');
    return tenants.reduce((sum, { connected }) => sum + connected, 0) >= expected;
  });
  await world.destroy(old);
  world.podCopies.clear();
  await heal(world, 'green');
  return 'moved';
}

// What the product claims, and how the test checks each claim. A check returns its violations.

import { basename } from 'node:path';
import { until } from '../../../console/test/pod.js';
import {
  AREAS, albumIn, directory, isFolder, readAlbums, readArea, readDirectory, readFolder,
} from './areas.js';
import { pathsOf, verdict } from './status.js';

export class Violation extends Error {
  constructor(claim, problems, details = '') {
    super([`violated: ${CLAIMS[claim].says}`, ...problems.slice(0, 20)].join('\n  ') + details);
    this.claim = claim;
  }
}

/** A claim with `isEventual` is checked repeatedly, until it holds or the wait times out. */
export const CLAIMS = {
  running: { says: 'no pod exits by itself', check: crashed },
  written: { says: 'a user wrote each line', check: invented },
  converged: { says: 'without faults, pods get every write', check: diverged, isEventual: true },
  direct: { says: 'connected pods converge without the host', check: diverged, isEventual: true },
  green: { says: 'green data survives one lost machine', check: diverged, isEventual: true },
  amber: { says: 'status names the files with one copy', check: notNamed, isEventual: true },
  named: { says: 'a file survives or is named as lost', check: diverged, isEventual: true },
  red: { says: 'status is red if it names a lost file, and not without cause', check: wronglyRed },
  lost: { says: 'a file stays lost only after a loss that was not green', check: notLost },
  confirmed: { says: 'a confirmed write outlives its device', check: absent, isEventual: true },
  synced: { says: 'a write arrives when both computers report a sync', check: absent },
  left: { says: 'leaving a space sends its files first', check: diverged, isEventual: true },
  restored: { says: 'a restored file is on the disk', check: absent, isEventual: true },
  passed: { says: 'a one-way directory syncs in its direction', check: absent, isEventual: true },
  untouched: { says: 'a directory that only sends is never changed', check: changed },
  kept: { says: 'upload-only and receive-only directories spread no deletion', check: absent },
  confined: { says: 'a receive-only directory spreads no write', check: onEachArea('escaped') },
  renamed: { says: 'a new name reaches every computer', check: notRenamed, isEventual: true },
  stays: { says: 'a deleted folder leaves the lists, and no file leaves a disk', check: notKept },
  trashed: { says: 'deleting a calendar loses no event', check: notServed, isEventual: true },
  albums: { says: 'an album has what its people put in it', check: wrongAlbums, isEventual: true },
  archived: { says: 'a complete copy has the albums of its pod', check: albumsOmitted },
  newest: { says: 'no older text displaces a newer one', check: onEachArea('displaced') },
  deleted: { says: 'deleted and replaced text stays gone', check: onEachArea('returned') },
  complete: { says: 'a backup, pin or export that exits with 0 has everything', check: omitted },
  partial: { says: 'one that exits with 9 lacks exactly the paths that it names', check: misnamed },
  local: { says: 'a copy has the files of idle directories, even without a peer', check: omitted },
  linked: { says: 'a new link has exactly the selected files', check: notLinked },
  followed: { says: 'a link follows its directory', check: notLinked, isEventual: true },
  revoked: { says: 'a revoked link is not served', check: stillServed },
  withdrawn: { says: 'a pending revocation finishes', check: stillServed, isEventual: true },
  shared: { says: "a space has the selection and its members' changes", check: notLinked, isEventual: true },
  original: { says: 'sharing changes no private file', check: changed },
  active: { says: 'a new share is active only once its files are copied', check: notCopied },
  mirrored: { says: "a computer gets the other's changes and private modes", check: ownCheck, isEventual: true },
  listed: { says: 'a link has the files that its command listed', check: ownCheck },
  approved: { says: 'visitors and members get only what the owner approved', check: ownCheck },
  exported: { says: "a member's export and history have only what was approved", check: ownCheck },
  whole: { says: 'what was approved arrives whole, or the owner is asked', check: ownCheck, isEventual: true },
  gone: { says: 'what was deleted, hidden or withdrawn is no longer served', check: ownCheck, isEventual: true },
  repaired: { says: "the owner's pod repairs a damaged link", check: ownCheck, isEventual: true },
  later: { says: 'a later member gets nothing that was withdrawn', check: ownCheck },
  private: { says: 'only its readers can read a write', check: leaked },
  recovers: { says: 'when faults stop, status turns green', check: notGreen, isEventual: true },
  advised: { says: 'following the hints ends them', check: stillAdvised, isEventual: true },
  hint: { says: 'at most three hints in a row end a condition', check: tooManyHints },
};

const HINTS_MAX = 3;

/** Counts a claim as tested, and throws a `Violation` unless it holds. */
export async function verify(world, claim, subject = {}) {
  const { check, isEventual } = CLAIMS[claim];
  world.tested.set(claim, (world.tested.get(claim) ?? 0) + 1);
  let problems;
  const holds = async () => (problems = await check(world, subject)).length === 0;
  if (!isEventual) {
    if (await holds()) return;
    throw new Violation(claim, problems);
  }
  await until(claim, holds, { timeoutMs: world.timeoutMs }).catch((error) => {
    const isTimeout = error.message.startsWith(`timed out waiting until ${claim}`);
    throw isTimeout ? new Violation(claim, problems, `\n${error.message}`) : error;
  });
}

/** The claims of `sharing/` bring their own checks. */
function ownCheck(_, { problems }) {
  return problems();
}

function crashed(world) {
  const hasExited = ({ child }) => child.exitCode !== null || child.signalCode !== null;
  return world.everyone.filter((pod) => pod.isUp && hasExited(pod)).map(({ role }) => role);
}

const prefixed = (pod, area, problems) => problems.map((it) => `${pod.role}, ${area}: ${it}`);

function invented(world) {
  return world.computers.flatMap((pod) =>
    pod.areas.filter(isFolder).flatMap((area) =>
      prefixed(pod, area, world.oracle.invented(readFolder(pod, area)))));
}

/**
 * The holders of each area must have equal trees, with every live marker for which `isDue` holds.
 * `advance` does what a waiting user would do.
 */
async function diverged(world, { areas = Object.keys(AREAS), isDue = () => true, advance }) {
  await advance();
  // An invented line replaces live markers, and waiting would not bring them back.
  const inventions = invented(world);
  if (inventions.length > 0) throw new Violation('written', inventions);
  const problems = [];
  for (const area of areas) {
    const pods = world.holdersOf(area);
    const trees = await Promise.all(pods.map((pod) => readArea(pod, area)));
    for (const [index, tree] of trees.entries()) {
      const missing = world.oracle.missing(area, tree).filter(isDue);
      const paths = [...new Set([...tree.keys(), ...trees[0].keys()])];
      const differing = paths.filter((path) => !isSame(tree.get(path), trees[0].get(path)));
      problems.push(...prefixed(pods[index], area, [
        ...missing.map((marker) => `lacks ${world.oracle.describe(marker)}`),
        ...differing.map((path) => `${path} differs from ${pods[0].role}`),
      ]));
    }
  }
  return problems;
}

const isSame = (one, other) => Boolean(one && other && one.equals(other));

async function absent(world, { pod, area, markers }) {
  const missing = world.oracle.missing(area, await readArea(pod, area));
  return missing.filter((it) => markers.includes(it)).map((it) => world.oracle.describe(it));
}

/** `tree` is what the user left in the directory. */
function changed(_, { pod, area, tree }) {
  const now = readFolder(pod, area);
  const paths = [...new Set([...tree.keys(), ...now.keys()])];
  return prefixed(pod, area, paths.filter((path) => !isSame(tree.get(path), now.get(path))));
}

async function notRenamed(_, { pods, area, name }) {
  const problems = [];
  for (const pod of pods) {
    const { folders } = await pod.ask('folder.list');
    const shown = folders.find(({ dir }) => dir && basename(dir) === area)?.name;
    if (shown !== name) problems.push(`${pod.role} shows ${area} as ${shown}`);
  }
  return problems;
}

/** `trees` has each pod's directory from before the deletion. */
async function notKept(_, { area, trees }) {
  const problems = [];
  for (const [pod, before] of trees) {
    const { folders, deleted = [] } = await pod.ask('folder.list');
    const [now, isIt] = [readDirectory(directory(pod, area)), ({ name }) => name === area];
    const changed = [...before].filter(([path, bytes]) => !isSame(bytes, now.get(path)));
    problems.push(...prefixed(pod, area, changed.map(([path]) => `${path} is gone or changed`)));
    if (folders.some(isIt) || !deleted.some(isIt)) problems.push(`${pod.role} lists it wrongly`);
  }
  return problems;
}

/** `titles` returns the titles of the events that a pod serves, in order. */
async function notServed(_, { pods, titles, expected }) {
  const served = await Promise.all(pods.map(async (pod) => `${pod.role} serves ${await titles(pod)}`));
  return served.filter((it, at) => it !== `${pods[at].role} serves ${expected}`);
}

async function wrongAlbums(world, { expected }) {
  const problems = [];
  for (const { title, area, hashes } of expected) {
    for (const pod of world.holdersOf(area)) {
      const found = albumIn(await readAlbums(pod, area), title);
      if (`${found}` !== `${hashes.toSorted()}`) problems.push(`${pod.role}: ${title} has [${found}]`);
    }
  }
  return problems;
}

/** `documents` are those of the copy. */
function albumsOmitted(_, { albums, documents }) {
  const isOmitted = ({ title, hashes }) => `${albumIn(documents, title)}` !== `${hashes.toSorted()}`;
  return albums.filter(isOmitted).map(({ title }) => `it lacks photos of ${title}`);
}

/** The pod that saved a file reports it. */
async function notNamed({ oracle }, { pods, markers }) {
  const statuses = await Promise.all(pods.map(verdict));
  const paths = statuses.filter((it) => !it.isGreen).flatMap((it) => pathsOf(it, 'one-copy'));
  const unnamed = markers.filter((marker) => !paths.some((path) => oracle.isIn(marker, path)));
  const summaries = unnamed.length > 0 ? statuses.map(({ summary }) => summary) : [];
  return [...unnamed.map((marker) => oracle.describe(marker)), ...summaries];
}

function notLost({ oracle }, { paths }) {
  return paths.filter((path) => !oracle.mayBeLost(path));
}

/** After a loss, red may also ask for an action. `recovers` checks that it ends. */
function wronglyRed(world, { status }) {
  const lost = pathsOf(status, 'lost');
  if (lost.length > 0) return status.isRed && world.hasLoss ? [] : [status.summary, ...lost];
  return status.isRed && !world.hasLoss && !world.wasQuotaTight ? [status.summary] : [];
}

/** Applies a method of the oracle to the trees on which all devices agree. */
function onEachArea(method) {
  return (world, { trees }) =>
    [...trees].flatMap(([area, tree]) => world.oracle[method](tree).map((it) => `${area}: ${it}`));
}

/** `files` are those that the pod had, and `found` is the set of markers in its copy. */
const isOmitted = (found) => ({ markers }) => markers.some((marker) => !found.has(marker));

function omitted(_, { files, found }) {
  return files.filter(isOmitted(found)).map(({ area, path }) => `it lacks ${area}/${path}`);
}

/**
 * File names are unique. The name of a paused folder stands for all of its files. A pod that may
 * lack old versions may name their files.
 */
function misnamed({ hasLoss }, { pod, files, found, output }) {
  const hasHistory = !hasLoss && !pod.hasCache;
  const problems = files.flatMap((file) => {
    const [{ area, path }, isNamed] = [file, output.includes(basename(file.path))];
    if (!isOmitted(found)(file)) {
      return isNamed && hasHistory ? [`it names ${area}/${path}, but has it`] : [];
    }
    const isCovered = isNamed || (pod.paused.has(area) && output.includes(area));
    return isCovered ? [] : [`it lacks ${area}/${path}, and does not name it`];
  });
  return problems.length > 0 ? [...problems, output.slice(-2_000)] : [];
}

/** `places` are pairs of a person and a directory that this person can read. */
function leaked({ oracle }, { places }) {
  return places.flatMap(([person, root]) =>
    [...readDirectory(root)].flatMap(([path, bytes]) =>
      oracle.leaked(person, bytes).map((it) => `${person}, ${path}: ${oracle.describe(it)}`)));
}

async function notLinked(_, { expected, served }) {
  const found = await served().catch(String);
  if (typeof found === 'string') return [found];
  const wanted = expected();
  const paths = [...new Set([...wanted.keys(), ...found.keys()])];
  return paths.filter((path) => !(found.has(path) && wanted.get(path)?.equals(found.get(path))));
}

/** `lacking` has the missing copies of each of the owner's computers. One must have them all. */
function notCopied(_, { lacking }) {
  return lacking.some((paths) => paths.length === 0) ? [] : lacking.flat();
}

async function stillServed(_, { status }) {
  const code = await status();
  return code === 404 ? [] : [`the host responds with ${code}`];
}

async function notGreen(_, { advance }) {
  const { isGreen, summary } = await advance();
  return isGreen ? [] : [summary];
}

async function stillAdvised(_, { pod, commands, advance }) {
  const { remedies, summary } = await advance();
  const isAdvised = remedies.some(({ command }) => commands.includes(command));
  return isAdvised || pod.paused.size > 0 ? [summary] : [];
}

function tooManyHints(_, { hints }) {
  return hints.length > HINTS_MAX ? hints : [];
}

// A pod that had documents before it joined an identity brings them along.
//
// The earlier identity stays on its disk as it was, and the new one lives on the next disk. The pod goes
// over to it once everything is there, what others wrote and what it had: until then no app finds a
// pod without its documents, and writes the first ones anew.

import { RhizomeError, told } from './error.js';
import { become } from './linking.js';
import { Owner } from './ownership.js';
import { Pod } from './pod.js';
import { loadReplica } from './wasm.js';

/**
 * How long, in milliseconds, a device waits to catch up with those that decide, before the pod stays what it was for now:
 * out of touch with them (`awayMs`), out of touch after it has met them (`cutMs`), without a download (`quietMs`), and in all.
 */
const JOINING = { awayMs: 8_000, cutMs: 60_000, quietMs: 300_000, mostMs: 3_600_000 };
const OPENING = { awayMs: 3_000, cutMs: 3_000, quietMs: 30_000, mostMs: 30_000 };

/** So often the disk may refuse what the others send: a browser may make room after the first. */
const REFUSALS_MAX = 2;

const DAMAGED = "Rhizome: this pod's storage is damaged, so at least one change made before linking was not migrated.";

const SPLIT = 'Rhizome: linking stored these large documents in parts. Merge the parts to restore them:';

/** What a disk notes under `joins`: the pod joined an identity, and then it writes its documents there. */
const LINKED = 'linked';
const MOVING = 'moving';

/** Instead of `LINKED`, if the app allowed the data to go to another account. */
const MERGING = 'merging';

/** The disk of the identity that a pod belongs to by now. */
export async function latest(disk) {
  while (await orClose(disk, () => disk.note('joined'))) {
    const before = disk;
    disk = await orClose(before, () => before.next());
    before.close();
  }
  return disk;
}

/**
 * Opens the pod of a disk. One that joined an identity, and could not go over yet, tries to, unless
 * `isJoining` says that somebody has the next disk just now.
 */
export async function openPod(disk, isJoining = () => false) {
  const joins = await orClose(disk, () => disk.note('joins'));
  if (!joins || (joins !== MOVING && (await isJoining()))) return Pod.open(disk);
  try {
    const pod = await goOver(disk, await latest(await disk.next()), OPENING);
    if (pod) return pod;
  } catch (error) {
    // What is there in part is changed only there. Before that, whatever is wrong, its documents are here.
    if ((await disk.note('joins')) === MOVING) {
      disk.close();
      throw error;
    }
  }
  return Pod.open(disk);
}

/**
 * Makes a pod a device of an identity; resolves once all documents are there. `open` opens the disk of the
 * identity that it belongs to.
 */
export async function joinPod(open, invitation) {
  let disk = await open();
  if ((await disk.note('joins')) === MOVING) {
    await (await openPod(disk)).close();
    disk = await open();
  }
  const isNew = !(await disk.identity());
  const pod = await orClose(disk, () => (isNew ? joinHere : joinBeside)(disk, invitation));
  if (pod) return pod;
  disk.close();
  throw outOfReach();
}

/** A pod that joined an identity, and stays what it was for now. */
export function outOfReach() {
  const message = 'Rhizome.join(): this device is linked but cannot reach the other devices to download their documents';
  const hint = 'the pod keeps its current documents and retries each time it is opened';
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0003', message, hint });
}

/** Makes an empty disk a device. Resolves with its pod, or with nothing if `handOver` gave a worker. */
export async function joinHere(disk, invitation, handOver) {
  await become(disk, invitation);
  const pod = await Pod.open(disk);
  // An app that finds no documents may write the first ones over those of others.
  const outcome = await untilCurrent(pod, JOINING, handOver?.(disk));
  if (!outcome.download) return pod;
  await pod.close();
  await outcome.download(disk.name);
  return undefined;
}

/**
 * Waits for the documents of a newly linked disk, closes it, and resolves with whether they are there.
 * `handOver(disk)` may resolve with a worker, which then does the rest.
 */
export async function download(disk, handOver) {
  const pod = await Pod.open(disk);
  const outcome = await untilCurrent(pod, JOINING, handOver?.(disk));
  await pod.close();
  return outcome.download ? outcome.download(disk.name) : outcome;
}

/** Becomes a device beside what a disk has, and goes over to it if that can be. */
async function joinBeside(disk, invitation) {
  return goOver(disk, await becomeBeside(disk, invitation, () => Owner.of(disk)), JOINING);
}

/**
 * Becomes a device beside a pod that others go on using, and waits for the documents of that identity: then
 * it takes a moment to go over, which whoever opens the pod next does. Of its disk this needs `next` and `keepNote`.
 * `owner` resolves with the pod's current `Owner`.
 */
export async function prepare(disk, invitation, owner, handOver) {
  if (!(await download(await becomeBeside(disk, invitation, owner), handOver))) throw outOfReach();
}

/** Becomes a device on the first free disk behind this one, which notes it. */
async function becomeBeside(disk, invitation, owner) {
  const isMerge = invitation.merge === true;
  // Identities that it joined before, and never went over to.
  const passed = [];
  let next = await disk.next();
  try {
    while (await next.identity()) {
      passed.push(next);
      next = undefined;
      next = await passed.at(-1).next();
    }
    await become(next, invitation, async (genesis) => isMerge || (await owner()).check(genesis));
    for (const one of passed) await one.keepNote('joined', 'yes');
    await disk.keepNote('joins', isMerge ? MERGING : LINKED);
    return next;
  } catch (error) {
    next?.close();
    throw error;
  } finally {
    for (const one of passed) one.close();
  }
}

/** Opens a pod that has what the others have; nothing, and it is closed, if that is not here in time. */
async function openCurrent(disk, patience) {
  const pod = await Pod.open(disk);
  if (await untilCurrent(pod, patience)) return pod;
  await pod.close();
  return undefined;
}

/** Writes what one disk has into the identity of the next, and opens that; nothing if it has to wait. */
async function goOver(disk, next, patience) {
  const joins = await disk.note('joins');
  if (joins === LINKED) await orClose(next, () => checkOwner(disk, next));
  // What was there when it began to move is there still.
  const isMoving = joins === MOVING;
  const pod = await (isMoving ? Pod.open(next) : openCurrent(next, patience));
  if (!pod) return undefined;
  try {
    await disk.keepNote('joins', MOVING);
    await bringAlong(disk, pod);
    next.takeAnswers(disk);
    await next.kept();
    await disk.keepNote('joined', 'yes');
    await disk.blocks?.clear().catch(() => {});
  } catch (error) {
    const { removed } = JSON.parse(await pod.standing());
    // Then nothing of it counts there, and it is as before.
    if (removed) await disk.keepNote('joins', LINKED);
    await pod.close();
    if (removed) return undefined;
    throw error;
  }
  disk.close();
  return pod;
}

/** A guest may have signed up since it was linked. The link is then abandoned. */
async function checkOwner(disk, next) {
  const [owner, { genesis }] = [await Owner.of(disk), await next.identity()];
  try {
    owner.check(genesis);
  } catch (error) {
    await disk.keepNote('joins', '');
    throw error;
  }
}

async function bringAlong(disk, pod) {
  const { EarlierData, Index } = await loadReplica();
  const { genesis, keys } = await disk.identity();
  const saved = await disk.savedIndex();
  const data = EarlierData.of(disk, genesis, keys, saved && Index.open(disk, saved));
  if (data.isDamaged()) console.error(DAMAGED);
  try {
    const write = async () => {
      // Everybody waits for this. To tell the others of many documents takes as long again, and is for later.
      while (await pod.bringAlong(data)) pod.setOnline(false);
    };
    const blocks = data.blocks().filter((cid) => disk.blocks?.has(cid));
    if (blocks.length === 0) await write();
    else if (pod.disk.blocks) await pod.disk.blocks.copy(disk.blocks, blocks, () => pod.disk.flush(), write);
    else throw told(new DOMException('cannot copy the attachments', 'QuotaExceededError'));
    if (data.leftOut() > 0) console.error(`Rhizome: ${data.leftOut()} attachments were not carried over, because only the earlier account's host has them.`);
    const split = data.splitDocuments();
    if (split) console.warn(SPLIT + split);
    await pod.write('keyring.rewrap', { keyFile: keys.toHex() });
    pod.setOnline(true);
  } finally {
    data.free();
  }
}

/**
 * Waits until a device has all that the others confirmed; `false`: not in time. Where its disk does
 * not keep that, the pod is closed and this fails. Resolves with `worker`, if that comes first.
 */
export function untilCurrent(pod, { awayMs, cutMs, quietMs, mostMs } = JOINING, worker = undefined) {
  return new Promise((resolve) => {
    let isOver = false;
    worker?.then((started) => started && (isOver ? started.terminate() : end(started)));
    const end = (outcome) => {
      isOver = true;
      stop();
      [away, quiet, late].forEach(clearTimeout);
      pod.refused = pod.downloaded = () => {};
      resolve(outcome);
    };
    let refusals = 0;
    pod.refused = (error) => {
      refusals += 1;
      if (refusals > REFUSALS_MAX) end(pod.close().then(() => Promise.reject(error)));
    };
    const late = setTimeout(end, mostMs, false);
    let quiet = setTimeout(end, quietMs, false);
    pod.downloaded = () => {
      clearTimeout(quiet);
      quiet = setTimeout(end, quietMs, false);
    };
    let [away, hasMet] = [setTimeout(end, awayMs, false), false];
    const stop = pod.watchStanding(async ({ connected, connecting, current, removed }) => {
      clearTimeout(away);
      hasMet ||= connected;
      if (removed) end(false);
      // A far device takes seconds to answer. Whether one still may is known within ten.
      else if (!connected) away = connecting ? undefined : setTimeout(end, hasMet ? cutMs : awayMs, false);
      // What the disk does not keep is taken back, and the others send it again.
      else if (current && (await pod.disk.settled())) end(true);
    });
  });
}

async function orClose(disk, act) {
  try {
    return await act();
  } catch (error) {
    disk.close();
    throw error;
  }
}

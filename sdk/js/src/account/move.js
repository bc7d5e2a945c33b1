// `account.move`. `sdk/wasm/src/account/moving.rs` copies the data; this orders the steps.

/** @import { OpenPod } from '../open-pod.js' */
/** @import { Host } from './host.js' */
/** @import { Kit, MoveOptions } from './index.js' */
/** @import { Replica } from './steps.js' */
/**
 * One replica's old and new host.
 * @typedef {{ replica: Replica, old: string, new: string, space?: string }} Transfer
 */
/** @typedef {MoveOptions & { kit: string, warnings: string[] }} Context */
import { RhizomeError } from '../error.js';
import { call, knownHosts, ownHost, parseLink } from './host.js';
import { wordsOf } from './passkeys.js';
import { pause, spaceOf, step, untilStored, untilSynced, unreachable } from './steps.js';

/** Both hosts must be connected within this time. */
const CONNECT_MS = 25_000;

/** After this long without progress, the copy starts a new session, a few times. */
const STALL_MS = 30_000;
const RESTARTS_MAX = 3;

/** How long the old host gets to accept the new address for the other devices. */
const ANNOUNCE_MS = 5_000;

/** @param {OpenPod} pod @param {string} link @param {Kit} kit @param {MoveOptions} options */
export async function move(pod, link, kit, options = {}) {
  const { identity } = await ownHost(pod);
  const target = { ...(await parseLink(pod, link)), identity };
  /** @type {Context} */
  const context = { ...options, kit: await wordsOf(pod, kit), warnings: [] };
  await untilSynced(pod);
  // Also checks the words, before a use of the link is spent.
  await step(pod, 'promote', { kit: context.kit });
  context.signal?.throwIfAborted();
  const { voter } = await step(pod, 'status');
  const id = await call(pod, target, 'signUp');
  await call(pod, target, 'host', { host: id });
  const known = await knownHosts(pod);
  /** @type {{ hosts: string[] }} */
  const { hosts } = await step(pod, 'status');
  // An abandoned move has left a second host.
  const others = hosts.filter((host) => host !== id);
  for (const old of others) {
    const source = known.find(({ host }) => host === old);
    if (!source) {
      await step(pod, 'removeHost', { id: old, kit: context.kit });
      continue;
    }
    const transfer = { replica: pod, old, new: id };
    await copy(transfer, context, false);
    await moveSpaces(pod, transfer, context);
    await copyPasskeys(pod, source, target, context.kit);
    passPointOfNoReturn(context);
    await step(pod, 'moveHandle', { old, new: id, force: options.force === true }).catch((error) => {
      const reason = error.message.replace(/; see rhizome .*/, '');
      if (options.force !== true) throw stayed(`your handle cannot move: ${reason}`, 'or pass { force: true } to give it up');
      context.warnings.push(`your handle was given up: ${reason}`);
    });
    await copy(transfer, context, true);
  }
  await untilStored(pod);
  const wasThere = others.length === 0 || voter === id;
  return { warnings: [...new Set(context.warnings)], ...(wasThere && { alreadyThere: true }) };
}

/** A later abort would leave the account split between two hosts. @param {Context} context */
function passPointOfNoReturn(context) {
  context.signal?.throwIfAborted();
  context.signal = undefined;
}

/** @param {OpenPod} pod @param {Transfer} account @param {Context} context */
async function moveSpaces(pod, account, context) {
  // The list is read again, because another device may create a space meanwhile.
  for (const seen = new Set(); ; ) {
    /** @type {{ spaces: { id: string, name: string, state: string }[] }} */
    const { spaces } = await pod.ask('space.list', '{}');
    const next = spaces.find(({ id, state }) => state !== 'removed' && !seen.has(id));
    if (!next) return;
    const { id, name } = next;
    seen.add(id);
    const hosts = await step(pod, 'enrollSpace', { id, old: account.old, new: account.new }).catch((error) => {
      if (error.id !== 'RZ-0102') throw error;
      context.warnings.push(`space ${name} stays at the old host, because you no longer own it`);
    });
    if (!hosts) continue;
    const transfer = { ...hosts, replica: spaceOf(pod, id), space: name };
    await copy(transfer, context, false);
    passPointOfNoReturn(context);
    await step(pod, 'handOverSpace', { id, new: hosts.new });
    await copy(transfer, context, true);
  }
}

/**
 * Resolves once the new host has all that the old one has and, with `finish`, has replaced it.
 * @param {Transfer} transfer @param {Context} context @param {boolean} finish
 */
async function copy({ replica, space, ...hosts }, { kit, signal, onProgress, warnings }, finish) {
  const fields = { ...hosts, finish, kit: finish && !space ? kit : undefined };
  let [last, restarts] = ['', 0];
  let [connectedAt, progressedAt] = [performance.now(), performance.now()];
  try {
    for (; ; await pause()) {
      signal?.throwIfAborted();
      const { isDone, isConnected, isFull, isAnnounced, left, activity } = await step(replica, 'move', fields);
      const now = performance.now();
      if (isDone) return;
      if (isConnected) connectedAt = now;
      else if (now - connectedAt > CONNECT_MS) throw unreachable('cannot reach both hosts');
      if (isFull && left > 0) throw full();
      if (left !== undefined && last !== `${left} ${activity}`) {
        [last, progressedAt] = [`${left} ${activity}`, now];
        onProgress?.({ space, left });
      }
      if (left === 0 && !finish && (isAnnounced || now - progressedAt > ANNOUNCE_MS)) {
        if (!isAnnounced) warnings.push(UNANNOUNCED);
        return;
      }
      if (now - progressedAt < STALL_MS) continue;
      if (restarts++ === RESTARTS_MAX) throw stayed('the copy stopped making progress');
      await step(replica, 'endMove');
      progressedAt = now;
    }
  } finally {
    // A closed replica has no copy to end.
    await step(replica, 'endMove').catch(() => {});
  }
}

/** @param {OpenPod} pod @param {Host} from @param {Host} to @param {string} kit */
async function copyPasskeys(pod, from, to, kit) {
  for (const { id, name } of await call(pod, from, 'listPasskeys')) {
    const encryptedKit = await call(pod, { address: from.address }, 'fetchKit', { id });
    await call(pod, to, 'addPasskey', { kit, id, encryptedKit, name });
  }
}

const UNANNOUNCED =
  'the old host cannot pass the new address on: sign in again on your other devices, and send ' +
  'the members of your spaces a new invite';

/** @param {string} reason @param {string} alternative */
function stayed(reason, alternative = 'when both hosts are reachable') {
  const [message, hint] = [`the move is not finished: ${reason}`, `call it again to resume, ${alternative}`];
  return new RhizomeError({ code: 'failed-precondition', id: 'RZ-0760', message, hint });
}

function full() {
  const message = 'the data does not fit the quota on the new host';
  const hint = 'ask its operator for more, or move to another host';
  return new RhizomeError({ code: 'resource-exhausted', id: 'RZ-0303', message, hint });
}

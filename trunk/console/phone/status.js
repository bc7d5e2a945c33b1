// The replica's state, as the part of a pod's status that the shared screens read.

/** @import { Status as SyncState } from '../../../sdk/js/src/index.js' */
/** @import { Assessment } from '../app/model/safety.js' */
/** @import { Backend, Status } from '../app/types.js' */
/** @import { Replica } from './replica.js' */
import { listConflicts } from '../app/model/documents.js';
import { count } from '../app/model/format.js';

/** @typedef {SyncState & { unsentFiles: number }} Sync */

/** @param {Status} status */
export const syncOf = (status) => /** @type {Status & { sync: Sync }} */ (status).sync;

/** @param {Replica} replica */
export function statusReader(replica) {
  let [counted, previous, conflicts] = ['', '', 0];
  /** @param {Backend} backend */
  return async (backend) => {
    const { identity, devices, events, applied, unsent, bytes } = await replica.ask('replica.overview');
    const sync = { ...(await replica.status()), unsentFiles: await replica.ask('attachment.pending') };
    const revision = `${events} ${applied}`;
    // Counting reads every document, so it waits for a pause in the changes.
    if (revision !== counted && revision === previous) {
      [counted, conflicts] = [revision, (await listConflicts(backend)).length];
    }
    previous = revision;
    return {
      identity: { id: identity, name: replica.identityName },
      devices,
      conflicts,
      storage: { events, segment_bytes: bytes },
      order: { applied: { i: applied } },
      durability: { local_only: unsent },
      sync,
    };
  };
}

/**
 * What exists only in this browser, as text. Empty if everything was copied.
 * @param {Status} status
 */
export function unsentText(status) {
  const [changes, files] = [status.durability.local_only, syncOf(status).unsentFiles];
  return [changes && count(changes, 'change'), files && count(files, 'file')].filter(Boolean).join(' and ');
}

/** @type {(status: Status) => Assessment} */
export function assess(status) {
  const [sync, unsent] = [syncOf(status), unsentText(status)];
  if (sync.removed) return state('bad', 'Removed', 'This device was removed and no longer syncs.');
  if (sync.overruled) return state('bad', 'Needs attention', 'Link this device again to continue syncing.');
  if (sync.damaged) return state('bad', 'Needs attention', 'Some data in this browser is damaged.');
  if (sync.alarms > 0) {
    return state('bad', 'Needs attention', 'A device sent contradictory data. Check Rhizome on your computer.');
  }
  const saved = unsent ? `${unsent} saved only here so far.` : 'You can keep working.';
  if (!status.devices.some((device) => device.connected)) {
    return state('warn', sync.connecting ? 'Connecting' : 'Working offline', saved);
  }
  if (!sync.connected) return state('warn', 'Waiting to sync', `Another device must come online. ${saved}`);
  if (unsent || !sync.current || !sync.settled) return state('warn', 'Syncing', saved);
  const detail = 'Everything on this device is also stored elsewhere.';
  return { tone: 'good', label: 'All changes confirmed', title: 'Your data is safe', detail };
}

/** @type {(tone: Assessment['tone'], label: string, detail: string) => Assessment} */
const state = (tone, label, detail) => ({ tone, label, title: label, detail });

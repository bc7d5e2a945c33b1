// The replica's state, as the part of a pod's status that the shared screens read.

/** @import { Status as SyncState } from '../../../sdk/js/src/index.js' */
/** @import { AccountStatus } from '../../../sdk/js/src/account/index.js' */
/** @import { Api, Backend, Status } from '../app/types.js' */
/** @import { Replica } from './replica.js' */
import { listConflicts } from '../app/model/documents.js';
import { changesAndFiles } from '../app/model/safety.js';
import { inSpace } from '../app/model/spaces.js';
import { covers } from '../app/share/places.ts';

/**
 * A space on this device. It has no `sync` or counts if its copy is not open.
 * @typedef {{ id: string, name: string, state: string, reason?: string, changes?: number,
 *   attachments?: number, revision?: string, sync?: SyncState }} Held
 */
/**
 * `own` is false if the identity was created on a computer, which then manages it.
 * @typedef {AccountStatus & { own: boolean }} AccountState
 */
/** @typedef {SyncState & { unsentFiles: number, spaces: Held[], account: AccountState }} Sync */

/** @param {Status} status */
export const syncOf = (status) => /** @type {Status & { sync: Sync }} */ (status).sync;

/**
 * Whether this browser joined by an invite, and is linked to no other device.
 * @param {Status} status
 */
export const isGuest = (status) => !syncOf(status).removed && status.devices.every((it) => it.this);

/**
 * The step that is missing before the account can be recovered, if any.
 * @param {Status} status
 */
export function missingStep(status) {
  const { hosted, kit } = syncOf(status).account;
  if (isGuest(status) || kit !== 'unconfirmed') return undefined;
  return hosted ? 'Save your recovery words' : 'Finish creating your account';
}

/**
 * Whether a server refuses new files, for the private items or in a space.
 * @param {Status} status
 */
export const isServerFull = (status) => [syncOf(status), ...syncOf(status).spaces.map(({ sync }) => sync)].some((it) => it?.hostFull);

/** @param {Replica} replica */
export function statusReader(replica) {
  const countConflicts = conflictCounter();
  const countQuarantined = quarantineCounter();
  /** @param {Backend} backend */
  return async (backend) => {
    const { identity, devices, events, applied, quarantined, unsent, bytes, recoverable } =
      await replica.ask('replica.overview');
    const account = await replica.account.status();
    /** @type {Held[]} */
    const spaces = await replica.ask('space.holdings');
    const sync = { ...(await replica.status()), unsentFiles: await replica.ask('attachment.pending'), spaces };
    // The identity also lists the conflicts of bound documents, which count for their space.
    const { bindings } = await replica.ask('space.bindings');
    let conflicts = await countConflicts(backend, identity, `${events} ${applied}`, bindings);
    const quarantine = await countQuarantined(backend, identity, `${events} ${applied} ${quarantined}`);
    let { voided } = quarantine;
    for (const space of spaces) {
      if (!space.revision) continue;
      try {
        voided ||= (await countQuarantined(inSpace(backend, space.id), space.id, space.revision)).voided;
        conflicts += await countConflicts(inSpace(backend, space.id), space.id, space.revision);
      } catch {
        Object.assign(space, { sync: undefined, reason: 'its documents cannot be read' });
      }
    }
    const spaceFault = spaces.map(spaceAlarm).find(Boolean);
    const request = JSON.stringify({ sync: { ...sync, voided, spaceFault, account: { kit: account.kit } } });
    const { safety } = await replica.ask('replica.overview', request);
    return {
      safety,
      identity: { id: identity, name: replica.identityName },
      // A guest never chose a device name.
      devices: devices.length === 1 && !sync.removed ? [{ ...devices[0], name: 'Guest' }] : devices.map(named),
      conflicts,
      quarantine: { waiting: quarantine.waiting },
      holdings: spaces.map(holding),
      storage: { events, segment_bytes: bytes },
      order: { applied: { i: applied } },
      durability: { local_only: unsent },
      config: { console_url: new URL('./', location.href).href },
      sync: { ...sync, account: { ...account, own: recoverable || account.kit === 'unconfirmed' } },
    };
  };
}

/**
 * The SDK gives the device that creates an identity a fixed name.
 * @param {{ name: string }} device
 */
const named = (device) => (device.name === 'JavaScript' ? { ...device, name: 'First device' } : device);

function conflictCounter() {
  /** @type {Map<string, { counted?: string, previous?: string, conflicts: number }>} */
  const replicas = new Map();
  /** @param {Backend} backend @param {string} id @param {string} revision @param {Api['Binding'][]} bindings */
  return async (backend, id, revision, bindings = []) => {
    const known = replicas.get(id) ?? { conflicts: 0 };
    // Counting reads every document, so it waits for a pause in the changes.
    if (revision !== known.counted && revision === known.previous) {
      const own = (await listConflicts(backend)).filter((conflict) => !bindings.some((it) => covers(it, conflict)));
      [known.counted, known.conflicts] = [revision, own.length];
    }
    replicas.set(id, { ...known, previous: revision });
    return known.conflicts;
  };
}

/** Listing decrypts the changes, and keeps the replica from saving its index while idle. */
function quarantineCounter() {
  /** @type {Map<string, { revision: string, waiting: number, voided: boolean }>} */
  const replicas = new Map();
  /** @param {Backend} backend @param {string} id @param {string} revision */
  return async (backend, id, revision) => {
    const known = replicas.get(id);
    // An alarm must end with the review, even if that leaves the revision unchanged.
    if (known && known.revision === revision && !known.voided) return known;
    // The app must start even if this fails. The Conflicts screen then shows the error.
    const { entries } = await backend.call('quarantine.list', {}).catch(() => ({ entries: [] }));
    const waiting = entries.reduce((sum, entry) => sum + entry.waiting, 0);
    const counted = { revision, waiting, voided: entries.some((entry) => entry.voided && entry.waiting > 0) };
    replicas.set(id, counted);
    return counted;
  };
}

/** @param {Held} space */
const holding = ({ id, name, reason, revision, sync, changes = 0, attachments = 0 }) => ({
  kind: 'space',
  id,
  name,
  reason,
  // Makes screens reload when the space's documents change.
  revision,
  copies: changes + attachments > 0 ? 'single' : sync ? 'elsewhere' : 'unknown',
  changes_only_here: changes,
  attachments_only_here: attachments,
});

/**
 * What exists only in this browser, spaces included, as text. Empty if everything was copied.
 * @param {Status} status
 */
export function unsentText(status) {
  const { spaces, unsentFiles } = syncOf(status);
  return changesAndFiles(
    spaces.reduce((sum, { changes = 0 }) => sum + changes, status.durability.local_only),
    spaces.reduce((sum, { attachments = 0 }) => sum + attachments, unsentFiles),
  );
}

/** @param {Held} space */
const outdatedPeer = ({ name, sync }) => sync?.outdatedPeers && `In space ${name}, ${sync.outdatedPeers[0]} needs an update to sync again.`;

/** @param {Held} space */
function spaceAlarm(space) {
  const { name, state: membership, sync } = space;
  if (membership === 'unavailable' || sync?.damaged) return `This browser’s copy of space ${name} is damaged.`;
  if (sync?.outdated) return `Update this app to continue syncing space ${name}.`;
  if (sync?.outdatedPeers && !sync.connected) return outdatedPeer(space);
  if (sync?.alarms || sync?.overruled) return `Space ${name} has contradictory data. Check Rhizome on your computer.`;
  return undefined;
}

/**
 * What the user should know about a space, if anything.
 * @param {Held} space
 */
export function spaceWarning(space) {
  const [{ name, sync }, unsent] = [space, changesAndFiles(space.changes, space.attachments)];
  if (space.state === 'removed') return `You were removed from space ${name}. You can still read your copy.`;
  if (!sync) return spaceAlarm(space) ?? `Space ${name} is not available on this device.`;
  if (sync.hostFull && !spaceAlarm(space)) return `Space ${name} is full. Its owner must delete files and free up space.`;
  return spaceAlarm(space) ?? outdatedPeer(space) ?? (unsent && !sync.connected && `Space ${name} has ${unsent} saved only here.`);
}

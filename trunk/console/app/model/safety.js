// Answers "is my data safe?" from acknowledgements alone, by the rules of `rhizome status`.

/** @import { Device, Status } from '../types.js' */
import { ago, capitalize, count } from './format.js';

/** @typedef {'good' | 'warn' | 'bad' | 'plain'} Tone */
/** @typedef {{ tone: Tone, label: string, title: string, detail: string }} Assessment */

/** A copy that has not been seen for this long may be gone. */
const COPY_STALE_MS = 7 * 24 * 60 * 60 * 1000;

/** @type {Omit<Assessment, 'label'>} Shown while the pod does not respond. */
export const UNKNOWN = {
  tone: 'plain',
  title: 'Status unknown',
  detail: 'The details below may be out of date.',
};

/** @type {(status: Status) => Assessment} */
export function assess(status) {
  const { is, reason, since_ms: since } = status.state;
  const who = status.state.who ?? 'another device';
  switch (is) {
    case 'low-disk':
      return alarm(
        'Low disk space',
        'Free some space to keep saving changes. You can still read everything.',
      );
    case 'locked':
      return alarm('Locked', 'Your recovery kit is needed to open this identity.');
    case 'needs-attention':
      return alarm('Needs attention', `${capitalize(reason ?? 'run a health check')}.`);
    case 'paused':
      return waiting('Paused', 'Sync is paused.');
    case 'saving-here':
      return waiting('Saving', 'The latest changes are not confirmed yet.');
    case 'copying':
      return waiting('Copying', `Changes are being copied to ${who}.`);
    case 'up-to-date':
      return assessCopies(status);
    default:
      return waiting(
        'Waiting to sync',
        `Waiting for ${who}${since ? ` (started ${ago(since)})` : ''}. You can keep working.`,
      );
  }
}

/**
 * Other devices except browsers, which may delete their storage at any time.
 * @param {Status} status
 */
export const durableDevices = (status) =>
  status.devices.filter((device) => !device.this && device.kind !== 'browser');

/**
 * Whether this device started from a checkpoint and still lacks the history before it.
 * @param {Status} status
 */
export const isHistoryPending = ({ warnings = [] }) => warnings.some(({ what }) => what === 'history');

/** @param {Device} device */
export const lastSeenMs = (device) => Math.max(device.last_heard_ms ?? 0, device.heard_of?.at_ms ?? 0);

/** @type {(status: Status) => Assessment} */
function assessCopies(status) {
  const { order, durability, storage } = status;
  const others = durableDevices(status);
  const copies = others.filter((device) => device.holds_all);
  if (storage.attachments_missing) {
    return waiting(
      'Files missing',
      `This device is missing ${count(storage.attachments_missing, 'attachment')}.`,
    );
  }
  if (isHistoryPending(status)) {
    return waiting('Copying history', 'Older versions of your documents are not on this device yet.');
  }
  if (others.length === 0) {
    return waiting(
      'Only on this device',
      'If this device is lost, so is your data. Keep a second copy.',
      'Saved on this device only',
    );
  }
  if (order.waiting.length > 0 || !order.committed_all || durability.local_only + durability.copied > 0) {
    return waiting('Waiting to sync', `Waiting for ${order.waiting[0]?.for_whom ?? 'confirmation'}.`);
  }
  if (copies.length === 0 || durability.full_copies === 0) {
    return waiting('Waiting to sync', `Waiting for ${others[0].name} to confirm that it has everything.`);
  }
  const space = assessSpaces(status);
  if (space) return space;
  if (!others.some((device) => device.trusted) && !status.identity?.kit_confirmed) {
    return waiting(
      'Kit not checked',
      'Only your recovery kit can open the encrypted copy.',
      'Copied, but check your recovery kit',
    );
  }
  if (!copies.some((device) => device.connected || status.now_ms <= lastSeenMs(device) + COPY_STALE_MS)) {
    return waiting('Copy not seen', `${copies[0].name} has not been seen for over a week.`);
  }
  const places = count(durability.full_copies, 'other place');
  const detail = status.devices.some((device) => device.this && (device.attachments_behind ?? 0) > 0)
    ? `Everything is in ${places}. This device downloads some files when it needs them.`
    : `Everything is on this device and in ${places}.`;
  return { tone: 'good', label: 'All changes confirmed', title: 'Your data is safe', detail };
}

/**
 * The first holding besides the identity that has a warning, or no known second copy.
 * @type {(status: Status) => Assessment | undefined}
 */
export function assessSpaces({ holdings = [], warnings = [] }) {
  const others = holdings.filter(({ kind }) => kind !== 'identity');
  const single = others.find(({ copies }) => copies === 'single');
  if (single) {
    const what = changesAndFiles(single.changes_only_here, single.attachments_only_here) || 'data';
    const detail = `${capitalize(single.kind)} ${single.name} has ${what} saved only here.`;
    return waiting('Only on this device', detail, 'Some data is on this device only');
  }
  const unknown = others.find(({ copies }) => copies !== 'elsewhere');
  if (unknown) {
    const detail = `${capitalize(unknown.kind)} ${unknown.name}: ${unknown.reason ?? 'not available'}.`;
    return waiting('Not checked', detail, 'Some data could not be checked');
  }
  const warning = warnings.find(({ what }) => others.some(({ kind }) => kind === what));
  if (!warning) return undefined;
  const label = `Check a ${warning.what}`;
  return waiting(label, `${capitalize(warning.what)} ${warning.detail}.`, label);
}

/** Such as "2 changes and 1 file". Empty if there are none. */
export const changesAndFiles = (changes = 0, files = 0) =>
  [changes && count(changes, 'change'), files && count(files, 'file')].filter(Boolean).join(' and ');

/** @type {(label: string, detail: string) => Assessment} */
const alarm = (label, detail) => ({ tone: 'bad', label, title: label, detail });

/** @type {(label: string, detail: string, title?: string) => Assessment} */
const waiting = (label, detail, title = 'Saved on this device') => ({ tone: 'warn', label, title, detail });

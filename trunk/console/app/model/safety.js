// Presents `status.safety`, the verdict of the pod or of the phone's replica.

/** @import { Device, Status } from '../types.js' */
import { count } from './format.js';

/** @typedef {'good' | 'warn' | 'bad' | 'plain'} Tone */
/** @typedef {{ tone: Tone, label: string, title: string, detail: string }} Assessment */

/** @type {Assessment} Shown while the pod does not respond. */
export const UNKNOWN = {
  tone: 'plain',
  label: 'Status unknown',
  title: 'Status unknown',
  detail: 'The details below may be out of date.',
};

/** @type {Record<string, [Tone, string]>} The tone of each level, and its general label. */
const LEVELS = {
  safe: ['good', 'All changes confirmed'],
  waiting: ['warn', 'Waiting to sync'],
  alarm: ['bad', 'Needs attention'],
};

/** @type {Record<string, [label: string, title?: string] | undefined>} By cause. */
const HEADINGS = {
  confirmed: ['All changes confirmed', 'Your data is safe'],
  shared: ['Shared items are synced'],
  lost: ['Files lost'],
  unsaved: ['Files not saved'],
  unavailable: ['Files unavailable'],
  'directory-only': ['Files without a stored copy'],
  'one-copy': ['Files with one copy'],
  'low-disk': ['Low disk space'],
  locked: ['Locked'],
  removed: ['Removed'],
  paused: ['Paused'],
  saving: ['Saving'],
  copying: ['Copying'],
  syncing: ['Syncing'],
  connecting: ['Connecting'],
  offline: ['Working offline'],
  attachments: ['Files missing'],
  history: ['Copying history'],
  'only-here': ['Only on this device'],
  'holding-only-here': ['Only on this device', 'Some data is on this device only'],
  'holding-unknown': ['Not checked', 'Some data could not be checked'],
  'holding-warning': ['Check a warning'],
  kit: ['Kit not checked', 'Copied, but check your recovery kit'],
  unrecoverable: ['Not recoverable yet'],
  'copy-unseen': ['Copy not seen'],
};

/** @type {(status: Status) => Assessment} */
export function present({ safety }) {
  if (!safety) return UNKNOWN;
  const [tone, general] = LEVELS[safety.level];
  const [label, title = label] = HEADINGS[safety.cause] ?? [general];
  const { sentence } = safety;
  const detail = sentence.startsWith(`${title}: `) ? sentence.slice(title.length + 2) : sentence;
  return { tone, label, title, detail };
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

/** Such as "2 changes and 1 file". Empty if there are none. */
export const changesAndFiles = (changes = 0, files = 0) =>
  [changes && count(changes, 'change'), files && count(files, 'file')].filter(Boolean).join(' and ');

// How devices are described.

/** @import { Device } from '../types.js' */
/** @import { Tone } from './safety.js' */
import { ago, count } from './format.js';
import { lastSeenMs } from './safety.js';

/**
 * This device, unless it was removed from the identity.
 * @param {Device[]} devices
 */
export const thisDevice = (devices) => devices.find((device) => device.this);

/** @param {Device} device */
export function presence(device) {
  if (device.this) return 'This device';
  if (device.connected) return 'Online';
  if (device.heard_of?.connected) return `Online through ${device.heard_of.by}`;
  return lastSeenMs(device) ? `Last seen ${ago(lastSeenMs(device))}` : 'Not seen yet';
}

/**
 * Like `presence`, with the network path of a connection.
 * @param {Device} device
 */
export function presenceAndPath(device) {
  if (device.path === 'direct') return 'Online, direct';
  return device.path === 'websocket' ? 'Online over WebSocket' : presence(device);
}

/** @type {(device: Device, isFull?: boolean) => [label: string, tone: Tone]} */
export function copyState(device, isFull = false) {
  if (device.needs_update) return ['Needs an update', 'bad'];
  if (isFull) return ['Full', 'bad'];
  // A browser downloads files only when they are opened.
  const isSynced = device.holds_all || (device.kind === 'browser' && device.behind === 0);
  if (isSynced) return ['Up to date', 'good'];
  if (device.away) return ['Away', 'plain'];
  if (device.behind) return [`${count(device.behind, 'change')} behind`, 'warn'];
  // A phone syncs with a cloud peer, so this device learns only when the two were last connected.
  if (device.kind === 'browser') {
    if (device.connected || device.heard_of?.connected) return ['Last synced just now', 'good'];
    return [lastSeenMs(device) ? `Last synced ${ago(lastSeenMs(device))}` : 'Not synced yet', 'plain'];
  }
  if (device.attachments_behind) return [`${count(device.attachments_behind, 'file')} behind`, 'warn'];
  return ['Not confirmed', 'plain'];
}

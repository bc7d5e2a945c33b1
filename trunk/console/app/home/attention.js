// What the user should do to keep their data safe.

/** @import { Api, Context, Status } from '../types.js' */
import { quarantineRow } from '../data/quarantine.js';
import { deviceWarningRow } from '../devices/warnings.tsx';
import { testConnection } from '../flows/device.js';
import { checkHealth, repair } from '../flows/health.js';
import { joinIdentity } from '../flows/identity.js';
import { saveKit, testRecovery } from '../flows/kit.js';
import { addPeer, linkDevice } from '../flows/link.js';
import { recover } from '../flows/recover.js';
import { presence, thisDevice } from '../model/devices.js';
import { ago, capitalize, count } from '../model/format.js';
import { durableDevices } from '../model/safety.js';
import { card, row } from '../ui/blocks.js';
import { button, linkButton } from '../ui/controls.js';
import { withStatus } from '../ui/live.js';
import { href } from '../ui/route.js';
import { lostRow } from './risks.js';
import { isIsolation, warningRow } from './warning.ts';

/**
 * @param {Context} context
 * @param {'home' | 'status'} screen Where the list is shown.
 */
export const attention = (context, screen = 'home') =>
  withStatus(context, (status) => {
    const items = [
      screen === 'home' && lostRow(status),
      isFull(status.state) && fullRow(status, screen),
      ...faults(context, status),
      ...reminders(context, status),
      backupRow(status),
    ];
    return items.some(Boolean) && card('Needs your attention', items);
  });

/** @param {Status['state']} state */
const isFull = ({ is, reason }) => is === 'needs-attention' && /is out of storage space/.test(reason ?? '');

/** @param {Api['Finding']} warning */
const isAboutFullHost = ({ action }) => /^ask for a larger quota, or: /.test(action ?? '');

/**
 * One row for a full device. It replaces the warning that each folder has about it.
 * @param {Status} status
 * @param {'home' | 'status'} screen
 */
function fullRow({ state, warnings = [], holdings = [] }, screen) {
  const [step] = (state.action ?? '').split('; to free ');
  const expire = warnings.find(isAboutFullHost)?.action?.replace(/^.*?or: /, '');
  return row(
    'bad',
    'Get more storage space',
    [`${capitalize(step)}.`, expire && ` To delete old file versions: ${expire}`],
    screen === 'home' && linkButton('Review storage', href('status')),
    holdings.some(({ kind }) => kind === 'folder') && linkButton('Open Files', href('files')),
  );
}

/**
 * @param {Context} context
 * @param {Status} status
 */
function faults(context, { state, storage, devices, troubled = [], warnings = [] }) {
  const awaited = devices.find((device) => device.name === state.who && !device.this && !device.connected);
  const needsKit = storage.restoring || state.is === 'locked';
  const isUnlinked = !needsKit && !thisDevice(devices);
  const isOther = state.is === 'needs-attention' && !isUnlinked && !needsKit && !storage.damaged;
  return [
    storage.damaged &&
      row(
        'bad',
        'Some stored data is damaged',
        'Your other devices may have good copies.',
        button('Repair', () => repair(context)),
      ),
    needsKit &&
      row(
        'key',
        'Finish recovering',
        'Documents may be missing until then.',
        button('Continue', () => recover(context)),
      ),
    isUnlinked &&
      row(
        'devices',
        'This device is not linked',
        'It keeps what it has, but does not sync.',
        button('Link again', () => joinIdentity(context)),
      ),
    isOther &&
      !isFull(state) &&
      row(
        'bad',
        'Suggested next step',
        state.action,
        button('Run health check', () => checkHealth(context)),
      ),
    awaited &&
      !warnings.some(isIsolation) &&
      row(
        awaited.kind,
        `Waiting for ${awaited.name}`,
        presence(awaited),
        button('Test connection', () => testConnection(context, awaited)),
      ),
    // Conflicts have a row of their own, with a button.
    ...warnings
      .filter(({ what }) => what !== 'conflicts')
      .filter((warning) => !(isFull(state) && isAboutFullHost(warning)))
      .map((warning) => deviceWarningRow(context, warning) ?? warningRow(context, warning)),
    ...troubled.map((other) =>
      row('person', `Identity ${other.name}`, other.reason, linkButton('Switch identity', href('settings'))),
    ),
  ];
}

/**
 * @param {Context} context
 * @param {Status} status
 */
function reminders(context, status) {
  const { identity, linked = [] } = status;
  const others = durableDevices(status);
  const inUse = status.storage.documents > 0 || others.length > 0;
  const untested =
    !identity?.kit_here &&
    !identity?.kit_confirmed &&
    others.length > 0 &&
    !others.some((device) => device.trusted);
  return [
    conflictsRow(status),
    quarantineRow(status),
    inUse &&
      identity?.kit_here &&
      row(
        'key',
        'Save your recovery kit',
        'It is the only way back if you lose all your devices.',
        button('Show kit', () => saveKit(context), { kind: 'primary' }),
      ),
    untested &&
      row(
        'key',
        'Check that you have your recovery kit',
        'This is your last device.',
        button('Test recovery', () => testRecovery(context)),
      ),
    others.length === 0 &&
      row(
        'devices',
        'Keep a second copy',
        'On another device, or encrypted on a cloud peer.',
        button('Link a device', () => linkDevice(context)),
        button('Add a cloud peer', () => addPeer(context)),
      ),
    // The map marks every new device; this is for those that were approved elsewhere.
    ...linked
      .filter(
        (device) => !device.removed && (device.identity || device.by !== thisDevice(status.devices)?.name),
      )
      .map((device) =>
        row(
          'devices',
          `New device: ${device.name}`,
          `Linked by ${device.by ?? 'the recovery kit'} ${ago(device.at_ms)}. Remove it if that was not you.`,
          linkButton('Review', href(device.identity ? 'settings' : 'devices')),
        ),
      ),
  ];
}

/**
 * The step after saving the kit. It returns after a recovery, which restores no schedule.
 * @param {Status} status
 */
function backupRow({ identity, storage, backup, pins = [] }) {
  if (storage.documents === 0 || identity?.kit_here || backup || pins.length > 0) return null;
  const detail = 'This computer makes none. A backup also protects you from mistakes that sync.';
  return row('backup', 'Set up automatic backups', detail, linkButton('Set up', href('backup')));
}

/** @param {Status} status */
export function conflictsRow({ conflicts = 0 }) {
  const title = `${count(conflicts, 'document')} with conflicting edits`;
  const resolve = linkButton('Resolve', href('conflicts'));
  return conflicts > 0 && row('conflicts', title, 'Both versions are kept until you choose.', resolve);
}

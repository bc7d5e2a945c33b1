// Devices and cloud peers.

/** @import { Api, Context, Device } from '../types.js' */
import { removeDevice, renameDevice, testConnection } from '../flows/device.js';
import { addPeer, linkDevice } from '../flows/link.js';
import { copyState, presenceAndPath } from '../model/devices.js';
import { size } from '../model/format.js';
import { badge, card, empty, page, row } from '../ui/blocks.js';
import { button } from '../ui/controls.js';
import { live, withStatus } from '../ui/live.js';

/** @param {Context} context */
export function devices(context) {
  const own = withStatus(context, (status) =>
    status.devices
      .filter((device) => device.trusted)
      .map((device) => deviceRow(context, device, presenceAndPath(device))),
  );
  const load = async () => {
    const { peers } = await context.backend.call('peer.list', {});
    // The time of last contact changes with every poll and would redraw the row each time.
    return peers
      .filter((peer) => !peer.device.trusted)
      .map((peer) => ({ device: { ...peer.device, last_heard_ms: undefined }, detail: describe(peer) }));
  };
  const none = empty(
    'cloud-peer',
    'No cloud peer',
    'A cloud peer keeps an encrypted copy that it cannot read, so you can recover after losing every device.',
  );
  const peers = live(
    context,
    load,
    (found) =>
      found.length > 0 ? found.map(({ device, detail }) => deviceRow(context, device, detail)) : none,
    'status',
  );
  return page(
    'Devices',
    'Every place that holds a copy of your data.',
    card(
      'Your devices',
      own,
      button('Link a device', () => linkDevice(context), { kind: 'primary', icon: 'plus' }),
    ),
    card(
      'Cloud peers',
      peers,
      button('Add a cloud peer', () => addPeer(context), { icon: 'plus' }),
    ),
  );
}

/** @param {Api['Peer']} peer */
function describe({ device, addresses, holds_bytes: used, quota_bytes: quota, last_error: error }) {
  const usage = used && `${size(used)}${quota ? ` of ${size(quota)}` : ''} used`;
  return [presenceAndPath(device), addresses[0], usage, !device.connected && error].filter(Boolean).join(' · ');
}

/** @type {(context: Context, device: Device, detail: string) => Node} */
function deviceRow(context, device, detail) {
  const { name } = device;
  const rename = button('', () => renameDevice(context, device), {
    kind: 'quiet',
    icon: 'edit',
    label: `Rename ${name}`,
  });
  if (device.this) return row(device.kind, name, detail, rename);
  return row(
    device.kind,
    name,
    detail,
    badge(...copyState(device)),
    button('Test', () => testConnection(context, device), { kind: 'quiet', label: `Test ${name}` }),
    rename,
    button('', () => removeDevice(context, device), {
      kind: 'quiet',
      icon: 'trash',
      label: `Remove ${name}`,
    }),
  );
}

// Status: whether this device is in sync, and what needs attention.

/** @import { Context, Device, Status } from '../../app/types.js' */
import { quarantineRow } from '../../app/data/quarantine.js';
import { conflictsRow } from '../../app/conflicts/row.ts';
import { verdict } from '../../app/status/verdict.tsx';
import { card, row } from '../../app/ui/blocks.js';
import { button, linkButton } from '../../app/ui/controls.js';
import { h } from '../../app/ui/dom.js';
import { withStatus } from '../../app/ui/live.js';
import { href } from '../../app/ui/route.js';
import { installRow } from '../install.js';
import { relink } from '../linking.js';
import { missingStep, spaceWarning, syncOf } from '../status.js';

/** The name that a device gets for its identity when a browser links it. */
const UNNAMED = 'account';

/** @param {Context} context */
export const attention = (context) => withStatus(context, attentionCard);

/** @param {Context} context */
export const statusScreen = (context) =>
  h(
    'div.page.stack',
    verdict(context),
    withStatus(context, (status) => [
      attentionCard(status),
      !syncOf(status).removed &&
        card('Where your data is', status.devices.toSorted((a, b) => rank(a) - rank(b)).map(deviceRow)),
    ]),
  );

/** @param {Status} status */
function attentionCard(status) {
  const { removed, overruled, spaces, hostFull } = syncOf(status);
  const step = missingStep(status);
  const items = [
    step && row('key', step, 'This takes two minutes.', linkButton('Continue', href('devices'))),
    status.identity?.name === UNNAMED &&
      syncOf(status).account.own &&
      row('person', 'Set your name', 'People you share with see it.', linkButton('Open', href('devices'))),
    removed || overruled
      ? row('devices', 'This device is not linked', 'It keeps its data until you erase it in Settings.', button('Link again', relink))
      : installRow(),
    hostFull && row('warn', 'Your server is full', 'New files stay on this device until you free up space.', linkButton('Review', href('devices'))),
    ...spaces.map((space) => {
      const warning = spaceWarning(space);
      return warning && row('spaces', space.name, warning, linkButton('Review', href('spaces', { id: space.id })));
    }),
    conflictsRow(status),
    quarantineRow(status),
  ];
  return items.some(Boolean) && card('Needs your attention', items);
}

/** @param {Device} device */
const rank = (device) => (device.this ? 0 : device.trusted ? 1 : 2);

/** @param {Device} device */
function deviceRow(device) {
  if (device.this) return row('phone', device.name, 'This device');
  const absence = device.needs_update ? 'Needs an update' : 'Not connected';
  return row(device.kind, device.name, [device.connected ? 'Online' : absence, !device.trusted && ' · encrypted']);
}

// Pins and their audits. They are added on the command line, which keeps credentials out of pages.

/** @import { Context, Methods } from '../types.js' */
import { capitalize, count, dateTime } from '../model/format.js';
import { badge, card, row } from '../ui/blocks.js';
import { button } from '../ui/controls.js';
import { toast } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';

/** @typedef {Methods['pin.list']['answer']['pins'][number]} Pin */

/** @param {Context} context */
export function pinsCard(context) {
  const none = row('cloud-peer', 'No pinned backups', [
    'Keep an encrypted backup up to date on a disk, in S3 or on IPFS. To start, run ',
    h('code', 'rhizome pin'),
    ' in a terminal.',
  ]);
  const body = live(
    context,
    () => context.backend.call('pin.list', {}),
    ({ pins }) => (pins.length > 0 ? pins.map((pin) => pinRow(context, pin)) : none),
    'status',
  );
  return card('Pinned backups', body);
}

/** @type {(context: Context, pin: Pin) => Node} */
function pinRow({ backend, monitor }, pin) {
  const { name, address, last, failure } = pin;
  /** @type {(text: string, method: 'pin.sync' | 'pin.verify', done: string) => Node} */
  const action = (text, method, done) => {
    const run = async () => {
      const { pins } = await backend.call(method, { name });
      await monitor.refresh();
      if (pins[0].failure) throw new Error(pins[0].failure.message);
      toast(done);
    };
    return button(text, run, { label: `${text}: ${name}` });
  };
  const lines = [
    address,
    last && `${dateTime(last.at_ms)} · checked ${last.blocks_audited.toLocaleString()} of ${count(last.blocks, 'block')}`,
    failure && capitalize(failure.message),
  ];
  return row(
    failure ? 'bad' : 'backup',
    name,
    lines.map((line) => line && h('div', line)),
    stateBadge(pin),
    action('Update', 'pin.sync', 'The backup is up to date'),
    action('Verify', 'pin.verify', 'Every block was checked'),
  );
}

/** @param {Pin} pin */
function stateBadge({ last, failure }) {
  if (failure) return badge('Failed', 'bad');
  if (!last) return badge('Uploading');
  if (last.left_out > 0) return badge('Incomplete', 'warn');
  return last.blocks_damaged > 0 ? badge('Repaired', 'warn') : badge('Checked', 'good');
}

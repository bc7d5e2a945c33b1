// Renaming, testing and removing a device.

/** @import { Context, Device } from '../types.js' */
import { capitalize, count } from '../model/format.js';
import { bullets, notice } from '../ui/blocks.js';
import { field, formDialog, input } from '../ui/controls.js';
import { dialog, toast } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { deferred } from '../ui/live.js';
import { wordsField } from './kit.js';

/** @type {(context: Context, device: Device) => void} */
export function renameDevice({ backend, monitor }, device) {
  const name = input({ value: device.name });
  formDialog('Rename device', { submit: 'Rename' }, field('Device name', name), async () => {
    await backend.call('device.rename', { device: device.id, name: name.value.trim() });
    await monitor.refresh();
  });
}

/** @type {(context: Context, device: Device) => void} */
export function testConnection({ backend }, device) {
  const modal = dialog(`Connection to ${device.name}`);
  modal.finish(
    deferred(async () => {
      const { steps } = await backend.call('peer.test', { peer: device.id }, { signal: modal.signal });
      return steps.map((step) =>
        notice(step.ok ? 'good' : 'bad', capitalize(step.what), h('small', step.detail)),
      );
    }),
  );
}

/** @type {(context: Context, device: Device) => Promise<void>} */
export async function removeDevice({ backend, monitor }, device) {
  const plan = await backend.call('device.lost', { device: device.id, dry_run: true });
  const [name, words] = [input(), wordsField(plan.needs_kit ?? undefined)];
  const fields = [
    bullets(plan.steps),
    device.trusted &&
      notice('plain', `It keeps what it already has: up to ${count(plan.may_hold_documents, 'document')}.`),
    plan.cautions?.map((caution) => notice('warn', caution)),
    field(`Type “${device.name}” to confirm`, name),
    plan.needs_kit && words.element,
  ];
  const submit = device.trusted ? 'Remove device' : 'Remove cloud peer';
  formDialog(`Remove ${device.name}?`, { submit, kind: 'danger' }, fields, async () => {
    const { committed } = await backend.call('device.lost', {
      device: device.id,
      confirm: name.value,
      words: words.value() || undefined,
    });
    await monitor.refresh();
    toast(
      committed ? `Removed ${device.name}` : 'Removal saved; waiting for your other devices to confirm it',
    );
  });
}

// Creating an identity, and joining the identity of another device.

/** @import { Api, Context } from '../types.js' */
import { count } from '../model/format.js';
import { notice, progress } from '../ui/blocks.js';
import { field, form, formDialog, input } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';

export function deviceNameField() {
  const name = input({ required: false, placeholder: 'The computer’s name' });
  return { element: field('Device name', name), value: () => name.value.trim() || undefined };
}

/** @param {Context} context */
export function createIdentity({ backend, monitor }) {
  const [name, device, pod] = [input(), deviceNameField(), backend.forIdentity(undefined)];
  const fields = [
    field('Identity name', name, 'Your first name, or a label such as “Work”.'),
    device.element,
  ];
  formDialog('Start new', { submit: 'Create identity' }, fields, async () => {
    const { identity } = await pod.call('identity.create', {
      name: name.value.trim(),
      device_name: device.value(),
    });
    if (!identity.current) await pod.call('identity.use', { id: identity.id });
    await monitor.refresh();
  });
}

/**
 * @param {Context} context
 * @param {boolean} [isCopy] Whether this pod needs its own key in its current identity.
 */
export function joinIdentity({ backend, monitor }, isCopy = false) {
  const modal = dialog('Link to my other device');
  const [code, address, device] = [
    input(),
    input({ required: false, placeholder: 'host:port' }),
    deviceNameField(),
  ];
  const bring = h('input', { type: 'checkbox' });
  // A copied folder stays in its identity, so there is nothing to bring along.
  const documents = isCopy ? 0 : monitor.status.storage.documents;
  const fields = h(
    'div.stack',
    h('p.muted', 'On your other device, open Devices and choose “Link a device”.'),
    field('Linking code', code),
    field('Address', address, 'Only needed if the devices do not find each other.'),
    device.element,
    documents > 0 &&
      h('label.check', bring, `Bring along the ${count(documents, 'document')} on this device`),
  );
  modal.show(
    form({ submit: 'Link' }, fields, async (report) => {
      /** @param {Api['DeviceJoinEvent']} event */
      const onEvent = (event) => {
        if (event.event === 'digits')
          report([h('p', 'Type these digits on your other device:'), h('output.digits', event.digits)]);
        else if (event.event === 'progress')
          report(progress('Copying your data…', event.changes, event.total));
        else report(progress('Copying your data…'));
      };
      const request = {
        code: code.value.trim(),
        name: device.value(),
        at: address.value.split(/[\s,]+/).filter(Boolean),
        apart: documents > 0 && !bring.checked,
        unasked: documents === 0,
      };
      fields.hidden = true;
      report(progress('Looking for your other device…'));
      const joining = backend
        .forIdentity(undefined)
        .call('device.join', request, { signal: modal.signal, onEvent });
      const joined = await joining.finally(() => (fields.hidden = false));
      await monitor.refresh();
      modal.finish(
        notice('good', `Linked to ${joined.identity.name}. ${count(joined.documents, 'document')} copied.`),
        joined.incomplete && notice('warn', 'The rest arrives when your other device is online again.'),
        joined.history_pending &&
          notice('plain', 'Older versions are still being copied. Keep your other device until that ends.'),
        joined.apart &&
          notice('plain', `Your earlier documents are in the identity “${joined.apart}”, under Settings.`),
        joined.waits && notice('warn', `Your earlier documents have not been moved yet: ${joined.waits}`),
        joined.outdated_kit &&
          notice('warn', `Recovery kit ${joined.outdated_kit} does not cover this identity.`),
      );
    }),
  );
}

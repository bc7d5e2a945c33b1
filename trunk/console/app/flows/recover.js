// Restoring an identity from the recovery kit and a cloud peer or a backup file.

/** @import { Api, Context } from '../types.js' */
/** @import { Dialog } from '../ui/dialog.js' */
import { ago, count } from '../model/format.js';
import { notice, progress } from '../ui/blocks.js';
import { field, form, input, tabs } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { holdingNotices } from './holdings.js';
import { deviceNameField } from './identity.js';
import { wordsField } from './kit.js';

/** @typedef {Extract<Api['RecoveryRestoreEvent'], { event: 'found' }>} Found */

/** @param {Context} context */
export function recover(context) {
  const backend = context.backend.forIdentity(undefined);
  const modal = dialog('Recover');
  const { signal } = modal;
  const [words, peer, picker] = [wordsField(), input({ placeholder: 'host:port' }), input({ type: 'file' })];
  const spaces = input({ type: 'file', multiple: true, required: false });
  const source = tabs({
    'From a cloud peer': () => field('Cloud peer address', peer, 'Its address or invitation.'),
    'From a backup': () => [
      field('Backup file', picker),
      field('Space files', spaces, 'If a folder ending in “.spaces” is beside the backup, choose all its files.'),
    ],
  });
  modal.show(
    form({ submit: 'Find my data' }, [words.element, source], async (report) => {
      /** @type {Api['RecoveryRestoreRequest']} */
      const request = { words: words.value() };
      const file = picker.isConnected && picker.files?.[0];
      report(progress(file ? 'Reading the backup…' : 'Contacting your cloud peer…'));
      if (file) {
        const transfer = await backend.transfer('backup');
        signal.addEventListener('abort', transfer.discard);
        await transfer.upload('backup.car', file, signal);
        for (const one of spaces.files ?? []) await transfer.upload(`backup.car.spaces/${one.name}`, one, signal);
        request.file = `${transfer.id}/backup.car`;
      } else {
        request.peer = peer.value.trim();
      }
      /** @type {Found[]} */
      const found = [];
      /** @param {Api['RecoveryRestoreEvent']} event */
      const onEvent = (event) => {
        if ('devices' in event) found.push(event);
        else if ('device' in event) report(progressOf(event));
      };
      await backend.call('recovery.restore', { ...request, dry_run: true }, { signal, onEvent });
      confirmStep({ ...context, backend }, modal, request, found[0]);
    }),
  );
}

/** @type {(context: Context, modal: Dialog, request: Api['RecoveryRestoreRequest'], found: Found) => void} */
function confirmStep({ backend, monitor }, modal, request, found) {
  const name = deviceNameField();
  const devices = found.devices
    .filter((device) => device.trusted)
    .map((device) => ({ device, box: h('input', { type: 'checkbox' }) }));
  // This is the time of a checkpoint. Later changes cannot be read before the recovery.
  const recency = found.last_change_ms
    ? ` That includes your changes from ${ago(found.last_change_ms)} and any newer ones in it.`
    : '';
  const fields = [
    notice('good', `Found ${found.name}. Recovery restores everything in this copy.`, recency),
    h(
      'fieldset',
      h('legend', 'Which devices are lost? They will be removed.'),
      devices.map(({ device, box }) => h('label.check', box, device.name)),
    ),
    name.element,
  ];
  modal.show(
    form({ submit: 'Recover' }, fields, async (report) => {
      const retire = devices.filter(({ box }) => box.checked).map(({ device }) => device.id);
      const options = {
        signal: modal.signal,
        onEvent: (/** @type {Api['RecoveryRestoreEvent']} */ event) => report(progressOf(event)),
      };
      const result = await backend.call(
        'recovery.restore',
        { ...request, retire, name: name.value() },
        options,
      );
      const { attachments_missing: missing = 0, waiting_for: waiting = [] } = result;
      await monitor.refresh();
      modal.finish(
        notice('good', `Restored ${count(result.documents, 'document')}.`),
        holdingNotices(result.holdings),
        result.deleted &&
          notice('warn', `Later changes deleted ${count(result.deleted.documents, 'document')}. See Trash.`),
        missing > 0 && notice('warn', `${count(missing, 'attachment')} could not be restored.`),
        result.file_damaged && notice('warn', 'The backup file is damaged. Make a new one.'),
        waiting.length > 0 &&
          notice(
            'warn',
            `New changes await confirmation from ${waiting.join(', ')}. Remove lost devices under Devices.`,
          ),
      );
    }),
  );
}

/** @param {Api['RecoveryRestoreEvent']} event */
function progressOf(event) {
  if ('documents' in event) return progress('Restoring documents…', event.documents, event.documents_total);
  if (event.event === 'attachments') return progress('Restoring attachments…', event.here, event.total);
  return progress(event.event === 'waiting' ? `Waiting for ${event.device}…` : 'Restoring documents…');
}

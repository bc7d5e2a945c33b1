// Restoring an identity from the recovery kit and a cloud peer, automatic backups or a backup file.

/** @import { Api, Context, Transfer } from '../types.js' */
/** @import { Dialog } from '../ui/dialog.js' */
/** @import { Child } from '../ui/dom.js' */
import { ago, count, dateTime } from '../model/format.js';
import { notice, progress } from '../ui/blocks.js';
import { button, field, form, input, select, tabs } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { folderField } from './backup-folder.js';
import { holdingNotices } from './holdings.js';
import { deviceNameField } from './identity.js';
import { wordsField } from './kit.js';
import { destinationField, folderNotices } from './recovered-folders.js';

/** @typedef {Extract<Api['RecoveryRestoreEvent'], { event: 'found' }>} Found */
/** @typedef {{ context: Context, modal: Dialog, report: (content: Child) => void }} Step */

/** The name of a pin's block or root. See docs/format/pins.md. */
const PIN_FILE = /(^|-)baf[a-z2-7]{50,}$/;

/** The part of a path that is inside a pin's folder. */
const INSIDE_PIN = /[/\\]rhizome-pins([/\\].*)?$/;

const PART_OF_PIN =
  'This file is one piece of an automatic backup. Under Backup folder, choose the folder that contains “rhizome-pins”.';

const ISOLATED =
  'This computer will not contact your cloud peer or other devices, which would send your later changes. ' +
  'Keep those devices off this network while you use the earlier date.';

/** @param {Context} outer */
export function recover(outer) {
  const modal = dialog('Recover');
  const context = { ...outer, backend: outer.backend.forIdentity(undefined), signal: modal.signal };
  const [words, peer] = [wordsField(), input({ placeholder: 'host:port' })];
  const hint = 'The folder of your automatic backups, on the computer that runs your pod.';
  const folder = folderField(context, { label: 'Backup folder', hint, isOptional: true });
  const picker = input({ type: 'file', required: false });
  const spaces = input({ type: 'file', multiple: true, required: false });
  const source = tabs({
    'From a cloud peer': () => field('Cloud peer address', peer, 'Its address or invitation.'),
    'From a backup': () => [
      folder.elements,
      field('Backup file', picker, 'Instead of a folder: a backup that ends in “.car”.'),
      field('Space files', spaces, 'If a folder ending in “.spaces” is beside the file, choose all its files.'),
    ],
  });
  modal.show(
    form({ submit: 'Find my data' }, [words.element, source], async (report) => {
      const [step, file] = [{ context, modal, report }, picker.files?.[0]];
      if (peer.isConnected) {
        report(progress('Contacting your cloud peer…'));
        return inspect(step, { words: words.value(), peer: peer.value.trim() });
      }
      report(progress('Reading the backup…'));
      if (file && !PIN_FILE.test(file.name)) {
        const transfer = await openTransfer(context);
        await transfer.upload('backup.car', file, modal.signal);
        for (const one of spaces.files ?? []) await transfer.upload(`backup.car.spaces/${one.name}`, one, modal.signal);
        return inspect(step, { words: words.value(), file: `${transfer.id}/backup.car` });
      }
      if (!folder.value()) throw new Error(file ? PART_OF_PIN : 'Choose a backup folder or a backup file.');
      return dateStep(step, { words: words.value(), folder: folder.value().replace(INSIDE_PIN, '/') });
    }),
  );
}

/** @type {(context: Context) => Promise<Transfer>} */
async function openTransfer({ backend, signal }) {
  const transfer = await backend.transfer('backup');
  signal.addEventListener('abort', transfer.discard);
  return transfer;
}

/** @type {(step: Step, pin: { folder: string, words: string }) => Promise<void>} */
async function dateStep({ context, modal }, pin) {
  const { backend, signal } = context;
  const { backups } = await backend.call('console.pin.history', pin, { signal });
  if (backups.length === 0) throw new Error('This folder has no backups for these recovery words.');
  // Without a time, the pod takes the backup with the newest data.
  const choices = backups.flatMap(({ created_ms: ms, left_out: missing }) => (ms ? [{ ms, missing }] : []));
  const date = select(
    choices.map(({ ms, missing }, index) => [
      index === 0 ? '' : String(ms),
      `${dateTime(ms)}${index === 0 ? ' (newest)' : ''}${missing > 0 ? ' (incomplete)' : ''}`,
    ]),
  );
  modal.show(
    form({ submit: 'Continue' }, [field('Date', date)], async (report) => {
      report(progress('Reading the backup…'));
      const file = `${(await openTransfer(context)).id}/backup.car`;
      const atMs = date.value ? Number(date.value) : undefined;
      await backend.call('console.pin.export', { ...pin, to: file, at_ms: atMs }, { signal });
      const isEarlier = atMs !== undefined;
      await inspect({ context, modal, report }, { words: pin.words, file, offline: isEarlier, isolate: isEarlier });
    }),
  );
}

/** @type {(step: Step, request: Api['RecoveryRestoreRequest']) => Promise<void>} */
async function inspect({ context, modal, report }, request) {
  /** @type {Found[]} */
  const found = [];
  /** @param {Api['RecoveryRestoreEvent']} event */
  const onEvent = (event) => {
    if ('devices' in event) found.push(event);
    else if ('device' in event) report(progressOf(event));
  };
  await context.backend.call('recovery.restore', { ...request, dry_run: true }, { signal: modal.signal, onEvent });
  confirmStep(context, modal, request, found[0]);
}

/** @type {(context: Context, modal: Dialog, request: Api['RecoveryRestoreRequest'], found: Found) => void} */
function confirmStep(context, modal, request, found) {
  const { backend, monitor } = context;
  const [name, destination] = [deviceNameField(), destinationField(context)];
  const devices = found.devices
    .filter((device) => device.trusted || request.file)
    .map((device) => ({ device, box: h('input', { type: 'checkbox' }) }));
  // This is the time of a checkpoint. Later changes cannot be read before the recovery.
  const recency = found.last_change_ms
    ? ` That includes your changes from ${ago(found.last_change_ms)} and any newer ones in it.`
    : '';
  const fields = [
    notice('good', `Found ${found.name}. Recovery restores everything in this copy.`, recency),
    request.isolate && notice('warn', ISOLATED),
    h(
      'fieldset',
      h('legend', 'Which of these are permanently lost?'),
      devices.map(({ device, box }) => h('label.check', box, device.name, !device.trusted && ' (cloud peer)')),
      h('small', 'They will be removed, and this computer takes over your spaces that depended on them.'),
      devices.length > 1 && h('div', button('All are lost', () => devices.forEach(({ box }) => (box.checked = true)))),
    ),
    destination.elements,
    name.element,
  ];
  modal.show(
    form({ submit: 'Recover' }, fields, async (report) => {
      const lost = devices.filter(({ box }) => box.checked).map(({ device }) => device.id);
      const options = {
        signal: modal.signal,
        onEvent: (/** @type {Api['RecoveryRestoreEvent']} */ event) => report(progressOf(event)),
      };
      const result = await backend.call(
        'recovery.restore',
        { ...request, lost, folders_to: destination.value(), name: name.value() },
        options,
      );
      const { attachments_missing: missing = 0, waiting_for: waiting = [] } = result;
      await monitor.refresh();
      modal.finish(
        notice('good', `Restored ${count(result.documents, 'document')}.`),
        holdingNotices(result.holdings),
        folderNotices(result.guided?.folders),
        request.file && notice('plain', 'To resume automatic backups, set them up again under Backup.'),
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
  if (event.event === 'files') return progress(`Writing ${event.folder}…`, event.progress.done, event.progress.total);
  if (event.event === 'attachments') return progress('Restoring attachments…', event.here, event.total);
  return progress(event.event === 'waiting' ? `Waiting for ${event.device}…` : 'Restoring documents…');
}

// The recovery kit: the printable sheet, its check, and a recovery test.

/** @import { Api, Context } from '../types.js' */
import { count, dateTime } from '../model/format.js';
import { facts, notice, progress } from '../ui/blocks.js';
import { VERBATIM, button, field, form, input } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { qrCode, saveFile } from '../ui/files.js';
import { holdingNotices } from './holdings.js';

/** After this time the test runs anyway, and reports what the cloud peer lacks. */
const UPLOAD_WAIT_S = 60;

const INSTRUCTIONS =
  'To recover, open Rhizome on any computer, choose “Recover” and enter these words. You also need your cloud peer’s address or a backup file.';

export function wordsField(hint = 'The 24 words, or the code, from your recovery kit.') {
  const words = h('textarea', { required: true, rows: 5, ...VERBATIM });
  return { element: field('Recovery words', words, hint), value: () => words.value.trim() };
}

/** @param {Context} context */
export async function saveKit({ backend, monitor }) {
  const kit = await backend.call('recovery.kit', {});
  const qr = await qrCode(backend, kit.code, 'The recovery code as a QR code');
  const details = {
    Identity: kit.identity,
    Kit: kit.key_id,
    Date: dateTime(Date.now()),
    'Cloud peer': kit.peers?.join(', ') || 'None yet',
    Code: kit.code,
  };
  const text = [
    'Rhizome recovery kit',
    '',
    kit.words,
    '',
    ...Object.entries(details).map((entry) => entry.join(': ')),
    '',
    INSTRUCTIONS,
    '',
  ].join('\n');
  const modal = dialog('Rhizome recovery kit', { shape: 'wide' });
  const showSheet = () =>
    modal.show(
      notice('warn', 'Anyone with these words can read your data. Keep them safe, away from this computer.'),
      h(
        'ol.words',
        { translate: 'no' },
        kit.words.split(' ').map((word) => h('li', word)),
      ),
      h('div.kit-details', facts(details), qr),
      h('p.muted', INSTRUCTIONS),
      h(
        'div.actions.end',
        button('Print', () => print()),
        button('Save as file', () => saveFile(`rhizome-kit-${kit.key_id}.txt`, text)),
        button('I have saved it', showCheck, { kind: 'primary' }),
      ),
    );
  const showCheck = () => {
    const asked = kit.check_positions.map((position) => ({ position, box: input() }));
    const fields = [
      h(
        'p.muted',
        'Type these words from your saved copy. After this check the kit is erased from this device and cannot be shown again.',
      ),
      h(
        'div.columns',
        asked.map(({ position, box }) => field(`Word ${position}`, box)),
      ),
    ];
    modal.show(
      form(
        { submit: 'Check words', extra: button('Back', showSheet, { kind: 'quiet' }) },
        fields,
        async () => {
          await backend.call('recovery.confirm', {
            answers: asked.map(({ position, box }) => ({ position, word: box.value.trim() })),
          });
          await monitor.refresh();
          modal.finish(notice('good', 'Your recovery kit is checked.'));
        },
      ),
    );
  };
  showSheet();
}

/** @param {Context} context */
export function testRecovery({ backend, monitor }) {
  const [modal, words] = [dialog('Test recovery'), wordsField()];
  const fields = [
    h(
      'p.muted',
      'This restores your cloud peer’s copy into a temporary folder and checks it. Your data does not change.',
    ),
    !monitor.status.identity?.kit_here && words.element,
  ];
  modal.show(
    form({ submit: 'Start test' }, fields, async (report) => {
      report(progress('Contacting your cloud peer…'));
      await uploadCheckpoint(backend, modal.signal);
      const result = await backend.call(
        'recovery.test',
        { words: words.value() || undefined },
        {
          signal: modal.signal,
          onEvent: (event) => report(progress('Reading documents…', event.documents, event.documents_total)),
        },
      );
      await monitor.refresh();
      modal.finish(testResult(result), holdingNotices(result.holdings));
    }),
  );
}

/**
 * The test reads a checkpoint from the cloud peer, and a new identity has none there yet.
 * @type {(backend: Context['backend'], signal: AbortSignal) => Promise<void>}
 */
async function uploadCheckpoint(backend, signal) {
  if (!(await backend.call('status', {})).snapshot) await backend.call('snapshot.create', {}, { signal });
  for (let seconds = 0; seconds < UPLOAD_WAIT_S; seconds += 1) {
    const { snapshot, devices } = await backend.call('status', {}, { signal });
    if (snapshot?.pinned_by?.length || !devices.some((device) => !device.trusted && device.connected)) return;
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
}

/** @param {Api['RecoveryTestAnswer']} result */
function testResult({ complete, from, documents, lacking = 0, attachments, others = [] }) {
  const missing = lacking + (attachments?.lacking ?? 0);
  const unverified = others
    .filter((peer) => !peer.whole)
    .map((peer) => notice('warn', `${peer.from}: ${peer.untested ?? 'the copy is incomplete'}`));
  if (!complete || attachments?.damaged)
    return [notice('bad', `The copy at ${from} is incomplete or damaged.`), unverified];
  if (missing > 0)
    return [
      notice(
        'warn',
        `Your kit works, but ${from} still lacks ${count(missing, 'change or file', 'changes or files')}.`,
      ),
      unverified,
    ];
  return [
    notice(
      'good',
      `Recovery works. Read ${count(documents, 'document')} from the latest checkpoint at ${from}.`,
    ),
    unverified,
  ];
}

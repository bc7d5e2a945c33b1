// The health check, and repair of damaged storage.

/** @import { Context } from '../types.js' */
import { capitalize, count, size } from '../model/format.js';
import { badge, notice, progress, row } from '../ui/blocks.js';
import { form } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { deferred } from '../ui/live.js';

const TONES = /** @type {const} */ ({ ok: 'good', warning: 'warn', problem: 'bad' });

/** @type {Partial<Record<string, string>>} */
const TOPICS = { segments: 'Stored data', index: 'Sorting and filtering', format: 'Data format' };

/** @param {string | null} [detail] */
const plainDetail = (detail) =>
  detail
    ?.replace(/(\d+) MiB/, (_, mebibytes) => size(mebibytes * 2 ** 20))
    .replace(/^\d+ blocks in .* are intact$/, 'no damage');

/** @param {Context} context */
export function checkHealth({ backend }) {
  dialog('Health check', { shape: 'wide' }).finish(
    deferred(async () => {
      const { findings } = await backend.call('doctor', {});
      return h(
        'div.card',
        findings.map(({ level, what, detail, action }) =>
          row(
            TONES[level],
            TOPICS[what] ?? capitalize(what),
            [plainDetail(detail), action && ` · Try: ${action}`],
            badge(level === 'ok' ? 'OK' : capitalize(level), TONES[level]),
          ),
        ),
      );
    }),
  );
}

/** @param {Context} context */
export function repair({ backend, monitor }) {
  const modal = dialog('Verify and repair');
  const text = h(
    'p.muted',
    'This reads everything on this device and replaces damaged parts with copies from your other devices.',
  );
  modal.show(
    form({ submit: 'Start' }, text, async (report) => {
      const { damage, events } = await backend.call(
        'log.repair',
        {},
        {
          signal: modal.signal,
          onEvent(event) {
            if (event.event === 'reading') report(progress('Reading…', event.bytes, event.total));
            else
              report(
                progress(
                  `Waiting for ${event.event === 'asking' ? event.device : event.devices.join(', ')}…`,
                ),
              );
          },
        },
      );
      const left = damage.filter((part) => !part.repaired).length;
      await monitor.refresh();
      modal.finish(
        left > 0
          ? notice(
              'bad',
              `${count(left, 'damaged part')} could not be repaired. Bring your other devices online and try again.`,
            )
          : notice(
              'good',
              `Verified ${count(events, 'change')}. ${damage.length > 0 ? 'All damage is repaired.' : 'No damage found.'}`,
            ),
      );
    }),
  );
}

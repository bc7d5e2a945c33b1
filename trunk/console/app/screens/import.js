// Import: the drop zone and earlier imports.

/** @import { Api, Context } from '../types.js' */
import { importFiles, itemList, kindName } from '../flows/import.js';
import { baseName, count } from '../model/format.js';
import { badge, card, empty, page, row, time } from '../ui/blocks.js';
import { button, formDialog, showError } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { droppedFiles, pickFiles } from '../ui/files.js';
import { live } from '../ui/live.js';

/** @param {Context} context */
export function imports(context) {
  const { backend, signal } = context;
  /** @param {'folder' | 'files'} what */
  const choose = async (what) => importFiles(context, await pickFiles(what));
  const zone = h(
    'div.dropzone',
    empty(
      'import',
      'Drop a folder, a zip archive or files here',
      backend.importKinds
        .map(String)
        .filter((kind) => kind !== 'auto')
        .map(kindName)
        .join(' · '),
      button('Choose a folder', () => choose('folder'), { kind: 'primary' }),
      button('Choose files', () => choose('files')),
    ),
  );
  // The whole window accepts drops: a near miss would otherwise navigate to the file.
  for (const type of /** @type {const} */ (['dragover', 'dragleave', 'drop'])) {
    addEventListener(
      type,
      (event) => {
        event.preventDefault();
        zone.classList.toggle('active', type === 'dragover');
        if (type !== 'drop' || !event.dataTransfer || document.querySelector('dialog')) return;
        droppedFiles(event.dataTransfer)
          .then((files) => importFiles(context, files))
          .catch(showError);
      },
      { signal },
    );
  }
  const earlier = live(
    context,
    () => backend.call('import.list', {}),
    ({ batches }) =>
      batches.length > 0 &&
      card(
        'Earlier imports',
        batches.map((batch) => batchRow(context, batch)),
      ),
  );
  return page('Import', 'You see a preview first, and you can undo an import later.', zone, earlier);
}

/** @type {(context: Context, batch: Api['Batch']) => Node} */
function batchRow({ backend, monitor }, batch) {
  const name = baseName(batch.path.replaceAll('\\', '/'));
  const undo = async () => {
    const plan = await backend.call('import.undo', { batch: batch.id, dry_run: true });
    const effects = [
      h(
        'p',
        `This deletes ${count(plan.removed, 'document')}`,
        plan.files_removed ? `, moves ${count(plan.files_removed, 'file')} to the trash` : '',
        plan.restored > 0 && ` and restores the earlier content of ${plan.restored}`,
        '.',
      ),
      itemList('Changed since the import, and kept', plan.kept, plan.kept_unlisted),
    ];
    formDialog(
      `Undo the import of ${name}?`,
      { submit: 'Undo import', kind: 'danger' },
      effects,
      async () => {
        await backend.call('import.undo', { batch: batch.id });
        await monitor.refresh();
      },
    );
  };
  return row(
    'folder',
    name,
    [`${kindName(batch.kind)} · ${count(batch.imported + batch.updated, 'document')} · `, time(batch.at_ms)],
    batch.failed > 0 && badge(`${batch.failed} failed`, 'bad'),
    batch.undone
      ? badge('Undone')
      : [
          !batch.finished && badge('Unfinished: import it again to resume', 'warn'),
          button('Undo', undo, { label: `Undo ${name}` }),
        ],
  );
}

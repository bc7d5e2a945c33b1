// Where a recovery writes the synced folders, and what it wrote.

/** @import { Api, Context } from '../types.js' */
import { capitalize, count } from '../model/format.js';
import { notice } from '../ui/blocks.js';
import { button, field, input } from '../ui/controls.js';
import { h } from '../ui/dom.js';

/**
 * The pod accepts only a directory from the system's dialog, so the user cannot type one.
 * @param {Pick<Context, 'backend' | 'signal'>} context
 */
export function destinationField({ backend, signal }) {
  const folder = input({ placeholder: 'Add them later, under Files', required: false });
  folder.readOnly = true;
  const choose = async () => {
    folder.value = '';
    folder.value = (await backend.call('console.folder.pick', {}, { signal })).dir ?? '';
  };
  return {
    elements: [
      field('Place for your synced folders', folder, 'Each gets its own folder there.'),
      h('div', button('Choose a place', choose, { icon: 'folder' })),
    ],
    value: () => folder.value || undefined,
  };
}

/** @param {Api['RestoredFolder'][]} folders */
export const folderNotices = (folders = []) =>
  folders.map(({ name, dir, files, read_only: isReadOnly, problem, missing = [], hint }) =>
    notice(
      problem ? 'warn' : 'good',
      dir ? `Folder ${name} is in ${dir} (${count(files, 'file')}).` : `Folder ${name} was not written.`,
      isReadOnly && ' Changes there are not saved while its space is read-only.',
      problem && ` ${capitalize(problem)}.`,
      missing.length > 0 &&
        h('details', h('summary', 'Missing files'), missing.map(({ path, reason }) => h('div', h('small', `${path}: ${reason}`)))),
      hint && h('div', h('small', `Try: ${hint}`)),
    ),
  );

// The user's own collections and documents that are shared with a space.

/** @import { Api, Context, Methods } from '../types.js' */
import { appName, listCollections } from '../model/documents.js';
import { bullets, card, notice, row } from '../ui/blocks.js';
import { button, field, formDialog, input, select } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';

/** @type {(context: Context, space: string) => Node} */
export function bindings(context, space) {
  const load = async () => {
    const answer = await context.backend.call('space.bindings', {});
    return answer.bindings.filter((one) => one.space === space);
  };
  /** @param {Api['Binding']} binding */
  const bindingRow = (binding) =>
    row(
      'folder',
      binding.path,
      binding.unbinding ? 'Stopping was interrupted; try again' : appName(binding.app),
      button('Stop sharing', () => unbind(context, binding), { label: `Stop sharing ${binding.path}` }),
    );
  const none = h('p.muted.padded', 'Members can work on a note or collection that you already have.');
  return card(
    'Shared from your data',
    live(context, load, (all) => (all.length > 0 ? all.map(bindingRow) : none)),
    button('Share', () => bind(context, space), { icon: 'plus' }),
  );
}

/** @type {(context: Context, space: string) => Promise<void>} */
async function bind(context, space) {
  const all = await listCollections(context.backend);
  const options = all.map(({ app, path }, index) => [`${index}`, `${appName(app)} / ${path}`]);
  const collection = select([['', 'Choose…'], ...options], '', { required: true });
  const id = input({ required: false });
  const fields = [
    field('Collection', collection),
    field('Document ID', id, 'Leave this empty to share the whole collection.'),
    notice('warn', 'All members get a copy, and keep it after you stop sharing.'),
  ];
  formDialog('Share with this space', { submit: 'Share' }, fields, async () => {
    const { app, path: parent } = all[Number(collection.value)];
    const path = id.value ? `${parent}/${id.value.trim()}` : parent;
    await report(context, await context.backend.call('space.bind', { space, app, path }));
  });
}

/** @type {(context: Context, binding: Api['Binding']) => void} */
function unbind(context, { space, app, path }) {
  const text = h('p', 'The members’ changes are merged into your private copy. They keep their own copy.');
  formDialog(`Stop sharing ${path}?`, { submit: 'Stop sharing' }, text, async () =>
    report(context, await context.backend.call('space.unbind', { space, app, path })),
  );
}

/** @type {(context: Context, answer: Methods['space.bind']['answer']) => Promise<void>} */
async function report({ monitor }, { collisions }) {
  await monitor.refresh();
  if (collisions.length > 0)
    dialog('Both versions were kept').finish(h('p', 'These documents differed:'), bullets(collisions));
}

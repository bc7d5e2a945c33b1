// The side drawer in which a document is created, edited or restored.

/** @import { Context, Fields, Ref } from '../types.js' */
import { findDocument, newId } from '../model/documents.js';
import { FormDraft } from '../model/drafts.js';
import { attachmentsOf, fieldsOf, titleOf, valueText } from '../model/values.js';
import { StoredDraft } from '../records/drafts.ts';
import { confirmDelete } from '../share/delete.tsx';
import { facts, notice } from '../ui/blocks.js';
import { button, field, form, input, tabs } from '../ui/controls.js';
import { dialog, toast } from '../ui/dialog.js';
import { fill, h } from '../ui/dom.js';
import { href } from '../ui/route.js';
import { attachmentList } from './attachments.js';
import { fieldEditor } from './editor.js';
import { versions } from './history.js';

/** @type {(context: Context, ref: Ref, tab?: string) => Promise<void>} */
export async function openDocument(context, ref, tab) {
  const { backend, monitor } = context;
  const found = await findDocument(backend, ref);
  const fields = fieldsOf(found?.fields);
  const [files, title] = [attachmentsOf(fields), titleOf(fields, ref.path)];
  const { editor, drawer } = editorDrawer(context, title, ref, fields);
  const draft = new FormDraft(backend, ref, editor.original);
  const obstacle = h('div.region', { role: 'alert' });
  const save = async () => {
    const edits = [...editor.changed(), ...editor.removed().map((name) => [name, undefined])];
    const stored = edits.length > 0 && (await draft.save(Object.fromEntries(edits)));
    if (stored) {
      fill(obstacle, notSaved(stored));
      return obstacle.firstElementChild?.scrollIntoView({ block: 'center' });
    }
    await monitor.refresh();
    drawer.close();
    toast('Saved');
  };
  const extra = button('Delete', () => confirmDelete(context, { ref, title, onDeleted: drawer.close }), {
    kind: 'quiet',
    icon: 'trash',
  });
  drawer.show(
    tabs(
      {
        ...((found || editor.hasEdits()) && {
          Fields: () =>
            form({ submit: 'Save changes', extra }, [facts({ Path: ref.path }), editor.element, obstacle], save),
        }),
        History: () => versions(context, ref, drawer.close),
        ...(files.length > 0 && { Files: () => attachmentList(backend, ref, files) }),
        ...(found && { JSON: () => h('p.diff', JSON.stringify(fields, null, 2)) }),
      },
      tab,
    ),
  );
}

/**
 * A drawer whose edits stay in the browser until it closes.
 * @param {Context} context
 * @param {string} title
 * @param {Ref} ref The document, or the collection of a new one.
 * @param {Fields} fields
 */
function editorDrawer({ monitor, space }, title, { app, path }, fields) {
  /** @type {Parameters<typeof fieldEditor>[1]} */
  const stored = new StoredDraft(space ?? monitor.status.identity?.id, 'data', app, path);
  const editor = fieldEditor(fields, stored);
  const drawer = dialog(title, { shape: 'drawer', hasEdits: editor.hasEdits });
  drawer.signal.addEventListener('abort', () => stored.keep(null));
  return { editor, drawer };
}

/** @param {'deleted' | Fields} stored */
function notSaved(stored) {
  // Without it, a double click on Save would overwrite a change that the user never saw.
  const consent = h('input', { type: 'checkbox', required: true });
  if (stored === 'deleted')
    return [
      notice('warn', 'Not saved: this document was deleted since you opened it.'),
      h('label.check', consent, 'Bring it back'),
    ];
  return [
    notice('warn', 'Not saved: these fields changed since you opened them.'),
    Object.entries(stored).map(([name, value]) =>
      h('div', h('small', `“${name}” is now`), h('p.diff', value === undefined ? 'Removed' : valueText(value))),
    ),
    h('label.check', consent, 'Replace them with mine'),
  ];
}

/** @type {(context: Context, app: string, collection?: string) => void} */
export function createDocument(context, app, collection) {
  const { backend, monitor, space } = context;
  const [target, id] = [
    input({ value: collection }),
    input({ required: false, placeholder: 'Generated if empty' }),
  ];
  const parent = { app, path: collection ?? '' };
  const { editor, drawer } = editorDrawer(context, 'New document', parent, {});
  drawer.show(
    form(
      { submit: 'Create' },
      [h('div.columns', field('Collection', target), field('ID', id)), editor.element],
      async () => {
        const path = `${target.value.trim()}/${id.value.trim() || newId()}`;
        await backend.call('data.batch', {
          app,
          ops: [{ op: 'create', path, fields: Object.fromEntries(editor.changed()) }],
        });
        await monitor.refresh();
        drawer.close();
        if (!space) location.hash = href('data', { app, collection: target.value.trim() });
      },
    ),
  );
}

// The side drawer in which a document is created, edited or restored.

/** @import { Context, Ref } from '../types.js' */
import { findDocument, newId } from '../model/documents.js';
import { attachmentsOf, fieldPath, fieldsOf, titleOf } from '../model/values.js';
import { empty, facts, row, time } from '../ui/blocks.js';
import { button, field, form, formDialog, input, tabs } from '../ui/controls.js';
import { dialog, toast } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';
import { href } from '../ui/route.js';
import { attachmentList } from './attachments.js';
import { fieldEditor } from './editor.js';
import { versions } from './history.js';

/** The most that `data.deleted` returns. */
const DELETED_MAX = 200;

/** @type {(context: Context, ref: Ref, tab?: string) => Promise<void>} */
export async function openDocument(context, ref, tab) {
  const { backend, monitor } = context;
  const found = await findDocument(backend, ref);
  const fields = fieldsOf(found?.fields);
  const [editor, files, title] = [fieldEditor(fields), attachmentsOf(fields), titleOf(fields, ref.path)];
  const drawer = dialog(title, { shape: 'drawer', hasEdits: editor.hasEdits });
  const save = async () => {
    const changes = [
      ...editor.changed().map(([name, value]) => [fieldPath(name), value]),
      ...editor.removed().map((name) => [fieldPath(name), { $delete: true }]),
    ];
    if (changes.length > 0)
      await backend.call('data.update', { ...ref, fields: Object.fromEntries(changes) });
    await monitor.refresh();
    drawer.close();
    toast('Saved');
  };
  const extra = button('Delete', () => deleteDocument(context, ref, title, drawer.close), {
    kind: 'quiet',
    icon: 'trash',
  });
  drawer.show(
    tabs(
      {
        ...(found && {
          Fields: () =>
            form({ submit: 'Save changes', extra }, [facts({ Path: ref.path }), editor.element], save),
        }),
        History: () => versions(context, ref, drawer.close),
        ...(files.length > 0 && { Files: () => attachmentList(backend, ref, files) }),
        ...(found && { JSON: () => h('p.diff', JSON.stringify(fields, null, 2)) }),
      },
      tab,
    ),
  );
}

/** @type {(context: Context, ref: Ref, title: string, onDeleted: () => void) => void} */
export function deleteDocument({ backend, monitor, space }, ref, title, onDeleted) {
  const scope = space ? 'for all members' : 'on all your devices';
  const text = h('p', `It is deleted ${scope}. You can restore it from “Recently deleted”.`);
  formDialog(`Delete ${title}?`, { submit: 'Delete', kind: 'danger' }, text, async () => {
    await backend.call('data.delete', ref);
    onDeleted();
    await monitor.refresh();
  });
}

/** @type {(context: Context, app: string, collection?: string) => void} */
export function createDocument({ backend, monitor, space }, app, collection) {
  const [target, id, editor] = [
    input({ value: collection }),
    input({ required: false, placeholder: 'Generated if empty' }),
    fieldEditor({}),
  ];
  const drawer = dialog('New document', { shape: 'drawer', hasEdits: editor.hasEdits });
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

/** @type {(context: Context, app: string, collection?: string) => void} */
export function showDeleted(context, app, collection) {
  const { backend, monitor } = context;
  const drawer = dialog('Recently deleted', { shape: 'drawer' });
  /** @type {(path: string, event: string) => Promise<void>} */
  const restore = async (path, event) => {
    await backend.call('data.restore', { app, path, event });
    await monitor.refresh();
    toast('Restored');
  };
  const load = () => backend.call('data.deleted', { app, collection, limit: DELETED_MAX });
  drawer.show(
    live({ ...context, signal: drawer.signal }, load, ({ documents }) => {
      if (documents.length === 0) return empty('trash', 'Nothing deleted', 'Deleted documents appear here.');
      return h(
        'div.card',
        documents.map(({ path, fields, change, deleted_ms: at }) =>
          row(
            'trash',
            titleOf(fields, path),
            ['Deleted ', time(at)],
            change && button('Restore', () => restore(path, change)),
          ),
        ),
      );
    }),
  );
}

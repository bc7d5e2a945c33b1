// The note editor. It saves as the user types. Each save names the version that was edited, so
// the pod merges it with edits from other tabs and devices.

/** @import { Context, Ref } from '../types.js' */
import { attach } from '../data/attachments.js';
import { baseName } from '../model/format.js';
import { titleOf } from '../model/values.js';
import { errorNotice } from '../ui/blocks.js';
import { button, copyButton, field, form } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { fill, h } from '../ui/dom.js';
import { pickFiles } from '../ui/files.js';
import { href } from '../ui/route.js';

/** Every save is a version in the history, so saves wait for a pause in typing. */
const SAVE_DELAY_MS = 1500;

/** @type {(context: Context, ref: Ref) => Promise<Node[]>} */
export async function noteEditor(context, ref) {
  const { backend, signal } = context;
  const draft = await openDraft(context, ref);
  const { title, body } = draft;
  const [state, failure] = [
    h('small.grow', { role: 'status' }, 'Changes are saved as you type'),
    h('div.stack'),
  ];
  let timer = 0;
  const save = async () => {
    clearTimeout(timer);
    fill(failure, await draft.save().then(() => null, errorNotice));
    fill(state, draft.hasEdits() ? 'Not saved yet' : 'Saved');
  };
  title.oninput = body.oninput = () => {
    fill(state, 'Not saved yet');
    clearTimeout(timer);
    timer = setTimeout(save, SAVE_DELAY_MS);
  };
  const done = async () => {
    await save();
    if (!draft.hasEdits() && !signal.aborted) location.hash = href('notes', { id: baseName(ref.path) });
  };
  const addFiles = async () => {
    for (const { file } of await pickFiles('files')) {
      const link = `[${file.name.replace(/[\\[\]<>*_`]/g, '\\$&')}](${await attach(backend, ref, file)})`;
      body.setRangeText(
        file.type.startsWith('image/') ? `!${link}` : link,
        body.selectionEnd,
        body.selectionEnd,
        'end',
      );
      await save();
    }
  };
  addEventListener('beforeunload', (event) => draft.hasEdits() && event.preventDefault(), { signal });
  // Phones end a hidden app without any further event.
  document.addEventListener('visibilitychange', () => draft.hasEdits() && save(), { signal });
  signal.addEventListener('abort', () => {
    clearTimeout(timer);
    draft.save().catch((error) => rescue(draft, error));
  });
  requestAnimationFrame(
    () => document.activeElement?.matches('input, textarea') || (title.value ? body : title).focus(),
  );
  return [
    h(
      'div.toolbar',
      state,
      button('Attach', addFiles, { icon: 'plus' }),
      button('Done', done, { kind: 'primary' }),
    ),
    failure,
    title,
    body,
  ];
}

/**
 * @param {Context} context
 * @param {Ref} ref
 */
async function openDraft({ backend }, ref) {
  const { fields } = (await backend.call('data.get', ref)).document;
  const start = await backend.call('text.read', { ...ref, field: 'body' });
  const title = h('input.note-title', {
    value: titleOf(fields, ''),
    placeholder: 'Title',
    'aria-label': 'Title',
    dir: 'auto',
  });
  const body = h(
    'textarea.note-body.mono',
    { placeholder: 'Write in Markdown…', 'aria-label': 'Text', dir: 'auto' },
    start.text,
  );
  // A textarea reports every line break as LF.
  const lineBreak = start.text.includes('\r\n') ? '\r\n' : '\n';
  const saved = { title: title.value, body: body.value, version: start.version };
  const write = async () => {
    const typed = { title: title.value, body: body.value };
    if (typed.body !== saved.body) {
      const { version } = await backend.call('text.edit', {
        ...ref,
        field: 'body',
        version: saved.version,
        text: typed.body.replaceAll('\n', lineBreak),
      });
      [saved.body, saved.version] = [typed.body, version];
    }
    if (typed.title !== saved.title)
      await backend.call('data.update', { ...ref, fields: { title: typed.title } });
    saved.title = typed.title;
  };
  let writing = Promise.resolve();
  return {
    title,
    body,
    save: () => (writing = writing.then(write, write)),
    hasEdits: () => title.value !== saved.title || body.value !== saved.body,
  };
}

/**
 * Keeps the text on screen when the user has left the editor and the last save failed.
 * @type {(draft: Awaited<ReturnType<typeof openDraft>>, error: unknown) => void}
 */
function rescue(draft, error) {
  const modal = dialog('Your note is not saved', { shape: 'wide', hasEdits: draft.hasEdits });
  const text = h('textarea.mono', { rows: 10, readonly: true }, draft.body.value);
  modal.show(
    form(
      { submit: 'Try again', extra: copyButton('Copy text', text.value) },
      [errorNotice(error), field(draft.title.value || 'Untitled', text)],
      () => draft.save().then(modal.close),
    ),
  );
}

// The note editor. It saves as the user types. Each save names the version that was edited, so
// the pod merges it with edits from other tabs and devices.

/** @import { Context, Ref } from '../types.js' */
import { attach } from '../data/attachments.js';
import { NoteDraft } from '../model/drafts.js';
import { capitalize } from '../model/format.js';
import { withLineBreaksOf } from '../model/values.js';
import { errorNotice, notice } from '../ui/blocks.js';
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
  const { note, title, body } = draft;
  const [state, failure] = [
    h('small.grow', { role: 'status' }, 'Changes are saved as you type'),
    h('div.stack'),
  ];
  let timer = 0;
  const save = async () => {
    clearTimeout(timer);
    fill(failure, await draft.save().then(() => copyNotice(note), errorNotice));
    fill(state, draft.hasEdits() ? 'Not saved yet' : 'Saved');
  };
  title.oninput = body.oninput = () => {
    fill(state, 'Not saved yet');
    clearTimeout(timer);
    timer = setTimeout(save, SAVE_DELAY_MS);
  };
  const done = async () => {
    await save();
    if (!draft.hasEdits() && !signal.aborted) location.hash = addressOf(note.ref);
  };
  const addFiles = async () => {
    for (const { file } of await pickFiles('files')) {
      const link = `[${file.name.replace(/[\\[\]<>*_`]/g, '\\$&')}](${await attach(backend, note.ref, file)})`;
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
    draft.save().then(
      () => note.copyReason && dialog('Saved as a copy').finish(copyNotice(note)),
      (error) => rescue(draft, error),
    );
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

/** @param {Ref} ref */
function addressOf({ app, path }) {
  const [collection, id] = path.split('/');
  return collection === 'notes' ? href('notes', { id }) : href('data', { app, collection });
}

/** @param {NoteDraft} note */
function copyNotice({ copyReason, ref }) {
  const [collection] = ref.path.split('/');
  const place = collection === 'notes' ? 'in Notes' : `under Data → ${collection}`;
  return copyReason && notice('warn', `${capitalize(copyReason)}. Your text is saved as a copy ${place}.`);
}

/**
 * @param {Context} context
 * @param {Ref} ref
 */
async function openDraft({ backend }, ref) {
  const note = await NoteDraft.open(backend, ref);
  const start = note.saved;
  const title = h('input.note-title', {
    value: start.title,
    placeholder: 'Title',
    'aria-label': 'Title',
    dir: 'auto',
  });
  const body = h(
    'textarea.note-body.mono',
    { placeholder: 'Write in Markdown…', 'aria-label': 'Text', dir: 'auto' },
    start.body,
  );
  // The controls normalize line breaks, which is not an edit.
  const loaded = { title: title.value, body: body.value };
  let saved = loaded;
  const write = async () => {
    const typed = { title: title.value, body: body.value };
    await note.save({
      title: typed.title === loaded.title ? start.title : typed.title,
      body: typed.body === loaded.body ? start.body : withLineBreaksOf(typed.body, start.body),
    });
    saved = typed;
  };
  let writing = Promise.resolve();
  return {
    note,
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
      () => draft.save().then(() => (draft.note.copyReason ? modal.finish(copyNotice(draft.note)) : modal.close())),
    ),
  );
}

// The dialog that creates or edits an item. Its draft survives a closed tab.

import type { ComponentType, InputHTMLAttributes } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { newId } from '../model/documents.js';
import { fieldsOf, summary } from '../model/values.js';
import { placeOf } from '../share/places.ts';
import type { Context, Fields } from '../types.js';
import { StoredDraft } from './drafts.ts';
import { isSame, listOf, textsOf } from './fields.ts';
import { createItem, saveChanges } from './items.ts';

export type InputsProps<F> = { form: F; base: Fields; set: (change: Partial<F>) => void };

interface Edit<F> {
  title: string;
  collection: string;
  /** Absent for a new item. */
  id?: string;
  space?: string;
  /** Tells the drafts of different new items apart. */
  draft?: string;
  fields: Fields;
  Inputs: ComponentType<InputsProps<F>>;
  toForm(fields: Fields): F;
  /** Throws if the form is invalid. */
  toChanges(base: Fields, form: F): Fields;
  /** The space for a new item, if the form chooses it. */
  spaceOf?(form: F): string | undefined;
  /** The id for a new item, if it should not be random. */
  preferredId?(): Promise<string | undefined>;
  onSaved?(id: string, base: Fields, changes: Fields, form: F): unknown;
}

type Draft<F> = { id: string; base: Fields; form: F };

export function openEditor<F>(context: Context, edit: Edit<F>) {
  const owner = edit.space ?? context.monitor.status.identity?.id;
  const stored = new StoredDraft<Draft<F>>(owner, edit.collection, edit.id, edit.draft);
  const { signal } = openDialog(
    context,
    edit.title,
    (close) => <Editor edit={edit} stored={stored} close={close} />,
    { shape: 'drawer', hasEdits: () => stored.hasEdits },
  );
  signal.addEventListener('abort', () => stored.keep(null));
}

type EditorProps<F> = { edit: Edit<F>; stored: StoredDraft<Draft<F>>; close: () => void };

function Editor<F>({ edit, stored, close }: EditorProps<F>) {
  const context = usePod();
  const restored = useMemo(() => stored.restore(), []);
  const [{ id, base, form }, setDraft] = useState(() =>
    restored
      ? // A draft of an earlier release lacks the newer inputs.
        { ...restored, form: { ...edit.toForm(restored.base), ...restored.form } }
      : { id: edit.id ?? newId(), base: edit.fields, form: edit.toForm(edit.fields) },
  );
  // Other people's values that the user was warned about, and may now replace.
  const [seen, setSeen] = useState<Fields>({});
  const set = (change: Partial<F>) => {
    const draft = { id, base, form: { ...form, ...change } };
    setDraft(draft);
    stored.keep(isSame(draft.form, edit.toForm(base)) ? null : draft);
  };
  const save = async () => {
    const savedId = (await edit.preferredId?.()) ?? id;
    const [path, changes] = [`${edit.collection}/${savedId}`, edit.toChanges(base, form)];
    const { backend } = await placeOf(context.backend, edit.spaceOf?.(form) ?? edit.space);
    if (!edit.id) await createItem(backend, path, { ...base, ...changes });
    const theirs = edit.id && (await saveChanges(backend, path, { ...base, ...seen }, changes));
    if (theirs) {
      setSeen({ ...seen, ...theirs });
      throw new Error(
        `This was changed while you edited it: ${describe(theirs)}. Save again to replace that.`,
      );
    }
    await edit.onSaved?.(savedId, base, changes, form);
    await context.monitor.refresh();
    close();
  };
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      {restored && <Notice tone="plain">Your unsaved changes were restored.</Notice>}
      <edit.Inputs form={form} base={base} set={set} />
    </Form>
  );
}

function describe(fields: Fields) {
  const text = (value: unknown) => {
    const parts = fieldsOf(value);
    return (!parts.$timestamp && textsOf(Object.values(parts)).join(' ')) || summary(value);
  };
  const texts = Object.values(fields).map((value) => listOf(value).map(text).join(', '));
  return texts.map((it) => (it ? `“${it}”` : 'a value was removed')).join(', ');
}

type InputProps = Pick<InputHTMLAttributes, 'required' | 'inputMode'> & {
  label: string;
  hint?: string;
  type?: 'text' | 'date' | 'time' | 'lines';
  value: string;
  set: (value: string) => void;
};

export function Input({ label, hint, type = 'text', set, ...rest }: InputProps) {
  const onInput = (event: { currentTarget: { value: string } }) => set(event.currentTarget.value);
  return (
    <Field label={label} hint={hint}>
      {type === 'lines' ? (
        <textarea rows={rest.value.includes('\n') ? 5 : 2} {...rest} onInput={onInput} />
      ) : (
        <input type={type as 'text'} autocomplete="off" {...rest} onInput={onInput} />
      )}
    </Field>
  );
}

type SelectProps = Pick<InputProps, 'label' | 'hint' | 'value' | 'set'> & {
  /** Values and their texts. */
  options: [string, string][];
};

export const Select = ({ label, hint, value, set, options }: SelectProps) => (
  <Field label={label} hint={hint}>
    <select value={value} onChange={(event) => set(event.currentTarget.value)}>
      {[...new Map(options)].map(([id, text]) => (
        <option key={id} value={id}>
          {text}
        </option>
      ))}
    </select>
  </Field>
);

type CheckProps = { label: string; value: boolean; set: (value: boolean) => void };

export const Check = ({ label, value, set }: CheckProps) => (
  <label class="check">
    <input type="checkbox" checked={value} onChange={(event) => set(event.currentTarget.checked)} />
    {label}
  </label>
);

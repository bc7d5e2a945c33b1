// Shows and edits a note's properties.

import { useMemo, useState } from 'preact/hooks';
import { Button, Field, Form } from '../../components/controls.tsx';
import { openDialog } from '../../components/dialog.tsx';
import { usePod } from '../../hooks/pod.ts';
import { fieldsOf, isNumber, summary } from '../../model/values.js';
import { refOf } from '../address.ts';
import type { NoteSession } from '../editing/session.ts';
import { parseInline } from '../markdown/tree.ts';
import { TagLink } from '../reading/link.tsx';
import { Markdown } from '../reading/markdown.tsx';
import { fromInput, isList, propertiesOf, toInput } from './front-matter.ts';
import { saveProperty } from './save.ts';

export function Properties({ session, isEditing }: { session: NoteSession; isEditing?: boolean }) {
  const context = usePod();
  const { values, isEditable } = useMemo(() => propertiesOf(session.fields), [session.fields]);
  const canEdit = isEditing && isEditable;
  const edit = (name?: string) => {
    let hasEdits = false;
    const form = (close: () => void) => (
      <div onInput={() => (hasEdits = true)}>
        <PropertyForm {...{ session, name, close }} />
      </div>
    );
    openDialog(context, name ? `Edit ${name}` : 'Add property', form, { hasEdits: () => hasEdits });
  };
  const rows = Object.entries(values).map(([name, value]) => (
    <div key={name}>
      <dt>{name}</dt>
      <dd>
        <span class="actions grow">
          {[value].flat().map((item) => <Value name={name} value={item} />)}
        </span>
        {canEdit && (
          <Button kind="quiet" icon="edit" label={`Edit ${name}`} onClick={() => edit(name)} />
        )}
      </dd>
    </div>
  ));
  if (rows.length === 0 && !canEdit) return null;
  return (
    <section class="properties" aria-label="Properties">
      {rows.length > 0 && <dl>{rows}</dl>}
      {canEdit && <Button kind="quiet" icon="plus" onClick={() => edit()}>Add property</Button>}
      {isEditing && !isEditable && <small>These properties can be edited only in the file.</small>}
    </section>
  );
}

function Value({ name, value }: { name: string; value: unknown }) {
  if (value === null) return null;
  if (typeof value === 'boolean') return <span>{value ? 'Yes' : 'No'}</span>;
  if (isNumber(value) || fieldsOf(value).$timestamp) return <span>{summary(value)}</span>;
  if (typeof value !== 'string') return <span>{toInput(value)}</span>;
  if (name === 'tags') return <>{value.match(/[^\s,#]+/g)?.map((tag) => <TagLink tag={tag} />)}</>;
  return <span><Markdown nodes={parseInline(value)} /></span>;
}

function PropertyForm(props: { session: NoteSession; name?: string; close(): void }) {
  const { session, close } = props;
  const [{ values }, isNew] = [propertiesOf(session.fields), props.name === undefined];
  const [typedName, setName] = useState('');
  const name = props.name ?? typedName.trim();
  const [input, setInput] = useState(isNew ? '' : toInput(values[name]));
  const save = async (value: unknown) => {
    if (isNew && name in values) throw new Error(`The note already has the property “${name}”.`);
    if (session.isNew && !session.title.trim()) session.setTitle('Untitled');
    await session.flush();
    await saveProperty(session.backend, refOf(session.address), name, value);
    await session.sync();
    close();
  };
  const submit = () => save(fromInput(input, name, values[name]));
  return (
    <Form submit="Save" onCancel={close} onSubmit={submit}>
      {isNew && (
        <Field label="Name">
          <input required pattern=".*\S.*" onInput={(it) => setName(it.currentTarget.value)} />
        </Field>
      )}
      <Field label="Value" hint={isList(name, values[name]) ? 'One item on each line' : undefined}>
        <textarea rows={3} value={input} onInput={(it) => setInput(it.currentTarget.value)} />
      </Field>
      {!isNew && <Button icon="trash" onClick={() => save(undefined)}>Remove property</Button>}
    </Form>
  );
}

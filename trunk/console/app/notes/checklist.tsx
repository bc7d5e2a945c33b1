// The `items` of a note that 0.2.0 or earlier imported from Google Keep, beside its text.

import { Button } from '../components/controls.tsx';
import { fieldsOf, summary } from '../model/values.js';
import { showError } from '../ui/controls.js';
import { refOf } from './address.ts';
import type { NoteSession } from './editing/session.ts';
import { Checkbox } from './reading/markdown.tsx';

const labelOf = (text: unknown) => (typeof text === 'string' ? text : summary(text));

export function Checklist({ session, isEditing }: { session: NoteSession; isEditing?: boolean }) {
  const { items } = session.fields;
  if (!Array.isArray(items) || items.every((it) => fieldsOf(it).inBody)) return null;
  const set = async (at: number, checked: boolean) => {
    const fields = { items: items.with(at, { ...fieldsOf(items[at]), checked }) };
    const request = { ...refOf(session.address), base: { items }, fields };
    const { collisions } = await session.backend.call('data.save', request).finally(session.sync);
    if (collisions.length > 0) throw new Error('The list was just changed. Try again.');
  };
  const item = ({ text, checked }: Record<string, unknown>, at: number) => (
    <li>
      <Checkbox
        isDone={checked === true}
        label={summary(text)}
        onChange={session.place?.writable ? (it) => set(at, it).catch(showError) : undefined}
      >
        {labelOf(text)}
      </Checkbox>
    </li>
  );
  const list = <ul>{items.map(fieldsOf).map(item)}</ul>;
  if (!isEditing) return list;
  return (
    <section class="prose" aria-label="Checklist">
      {list}
      <Button onClick={() => moveIntoText(session, items)}>Edit checklist</Button>
    </section>
  );
}

/** Repeating it after an interruption adds no second list. */
async function moveIntoText(session: NoteSession, items: unknown[]) {
  const task = ({ text, checked }: Record<string, unknown>) =>
    `- [${checked === true ? 'x' : ' '}] ${labelOf(text).replace(/\s*\n\s*/g, ' ')}\n`;
  const [{ text }, tasks] = [session, items.map(fieldsOf).map(task).join('')];
  const gap = text && !text.endsWith('\n') ? '\n\n' : '';
  if (!text.includes(tasks)) await session.edit({ from: text.length, insert: gap + tasks });
  await session.flush();
  const fields = { items: items.map((it) => ({ ...fieldsOf(it), inBody: true })) };
  await session.backend.call('data.update', { ...refOf(session.address), fields });
  await session.sync();
}

// The dialog that merges contacts.

import { useMemo, useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { newId } from '../model/documents.js';
import { Check, Select } from '../records/editor.tsx';
import { listOf, textsOf, timestamp } from '../records/fields.ts';
import { type Item, link, loadItems } from '../records/items.ts';
import { compareText } from '../records/text.ts';
import { readFields } from '../share/move.ts';
import { everyoneIn } from '../share/people.ts';
import type { Backend, Context, Fields } from '../types.js';
import { combine } from './combine.ts';
import { contactForm, contactName, entryText, isGroup, relatedContacts } from './contact.ts';
import { ContactFacts } from './facts.tsx';

type Props = { item: Item; all: Item[]; duplicates: Item[] };

export function openMerge(context: Context, props: Props) {
  openDialog(context, 'Merge contacts', (close) => <Merge {...props} close={close} />, {
    shape: 'drawer',
  });
}

function summary({ fields }: Item) {
  const { company, phones, emails } = contactForm(fields);
  const details = textsOf([company, ...[...phones, ...emails].map(entryText)]).slice(0, 3);
  return [contactName(fields), ...details].join(' · ');
}

function Merge({ item, all, duplicates, close }: Props & { close: () => void }) {
  const { backend, monitor } = usePod();
  const [listed, setListed] = useState(duplicates);
  const [chosen, setChosen] = useState(duplicates);
  const choose = (other: Item, isChosen: boolean) =>
    setChosen([...chosen.filter((it) => it !== other), ...(isChosen ? [other] : [])]);
  // Merging across places would show private values to a space, or take shared ones from it.
  const others = useMemo(
    () =>
      all
        .filter((it) => it.space === item.space && it !== item && !listed.includes(it))
        .filter(({ fields }) => !isGroup(fields))
        .map((it): [string, string] => [it.id, summary(it)])
        .sort((a, b) => compareText(a[1], b[1])),
    [listed],
  );
  const add = (id: string) => {
    const other = all.find((it) => it.id === id && it.space === item.space);
    if (!other) return;
    setListed([...listed, other]);
    choose(other, true);
  };
  const save = async () => {
    if (chosen.length === 0) throw new Error('Choose a contact to merge with.');
    const id = await mergeContacts(backend, [item, ...chosen]);
    await monitor.refresh();
    close();
    location.replace(link('contacts', { id, space: item.space }));
  };
  const { space } = item.place;
  const result = combine([item, ...chosen].map(({ fields }) => fields));
  return (
    <Form submit="Merge" onSubmit={save} onCancel={close}>
      <p>Merge {summary(item)} with:</p>
      {listed.map((it) => (
        <Check
          key={it.id}
          label={summary(it)}
          value={chosen.includes(it)}
          set={(isChosen) => choose(it, isChosen)}
        />
      ))}
      {others.length > 0 && (
        <Select label="Add a contact" options={[['', 'Choose…'], ...others]} value="" set={add} />
      )}
      <h3>Result: {contactName(result)}</h3>
      <ContactFacts fields={result} />
      <p>
        Photos and groups are kept. The separate contacts go to Trash, where you can restore them.
      </p>
      {space && <Notice tone="warn">They are merged for {everyoneIn(space)}.</Notice>}
    </Form>
  );
}

/**
 * Replaces contacts of one place with a new one, in one batch, and returns its id. The originals
 * are deleted unchanged and their groups still name them, so restoring them undoes the merge.
 */
async function mergeContacts(root: Backend, items: Item[]) {
  const [{ place }] = items;
  const originals: Fields[] = [];
  for (const { path } of items) originals.push(await readFields(place, path));
  const large = originals.find(({ vcard = '' }) => typeof vcard !== 'string');
  if (large) throw new Error(`The card of ${contactName(large)} is too large to merge.`);
  const { items: all } = await loadItems(root, 'contacts');
  const groups = new Set(
    items.flatMap((item, at) => relatedContacts({ ...item, fields: originals[at] }, all)),
  );
  const [id, uid] = [newId(), crypto.randomUUID()];
  const fields = { ...combine(originals), uid, modifiedAt: timestamp(Date.now()) };
  await place.backend.call('data.batch', {
    ops: [
      { op: 'create', path: `contacts/${id}`, fields },
      ...[...groups].map((group) => ({
        op: 'update' as const,
        path: group.path,
        fields: { members: [...listOf(group.fields.members), uid] },
      })),
      ...items.map(({ path }) => ({ op: 'delete' as const, path })),
    ],
  });
  return id;
}

// The dialogs that merge contacts.

import { useMemo, useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { Check, Select } from '../records/editor.tsx';
import { textsOf } from '../records/fields.ts';
import { type Item, link } from '../records/items.ts';
import { Fact } from '../records/parts.tsx';
import { compareText } from '../records/text.ts';
import { confirmAction } from '../share/confirm.tsx';
import { everyoneIn } from '../share/people.ts';
import type { Context } from '../types.js';
import { combine } from './combine.ts';
import { contactForm, contactName, entryText, isGroup } from './contact.ts';
import { ContactFacts } from './facts.tsx';
import { mergeContacts } from './store.ts';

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
  const { monitor } = usePod();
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
    const id = await mergeContacts([item, ...chosen], all);
    await monitor.refresh();
    close();
    location.replace(link('contacts', { id, space: item.space }));
  };
  const { space } = item.place;
  const result = combine([item, ...chosen].map(({ fields }) => fields));
  const work = [result.jobTitle, result.organization].flatMap(textsOf);
  return (
    <Form submit="Merge" onSubmit={save} onCancel={close}>
      {space && <Notice tone="warn">They are merged for {everyoneIn(space)}.</Notice>}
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
      <ContactFacts fields={result}>
        <Fact label="Work">{work.join(' · ')}</Fact>
      </ContactFacts>
      <p>
        Photos and groups are kept. The separate contacts go to Trash, where you can restore them.
      </p>
    </Form>
  );
}

/** Asks before merging each of `sets`. A set that fails stays as it is. */
export function confirmMergeAll(context: Context, sets: Item[][], all: Item[]) {
  const spaces = new Set(sets.flatMap(([{ place }]) => place.space ?? []));
  const body = (
    <>
      <p>
        Contacts with the same name and a common number or email address become one, with all their
        values. The separate contacts go to Trash. Other duplicates stay for you to compare.
      </p>
      {[...spaces].map((space) => (
        <Notice key={space.id} tone="warn">
          Shared contacts are merged for {everyoneIn(space)}.
        </Notice>
      ))}
    </>
  );
  const title = `Merge ${sets.flat().length} contacts into ${sets.length}?`;
  const left = new Set(sets);
  confirmAction(context, { title, submit: 'Merge', body }, async () => {
    const groups = all.filter(({ fields }) => isGroup(fields));
    const errors: unknown[] = [];
    for (const set of left) {
      await mergeContacts(set, groups).then(
        () => left.delete(set),
        (error: unknown) => errors.push(error),
      );
    }
    if (errors.length === 0) return;
    const reason = errors[0] instanceof Error ? errors[0].message : String(errors[0]);
    throw new Error(`Merged ${sets.length - left.size} of ${sets.length}. ${reason}`);
  });
}

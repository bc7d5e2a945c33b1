// The form for a contact.

import { Button } from '../components/controls.tsx';
import { Input, type InputsProps, Select, openEditor } from '../records/editor.tsx';
import { textOf } from '../records/fields.ts';
import { type Item, link } from '../records/items.ts';
import type { Context, Fields } from '../types.js';
import { LABELS, contactChanges, contactForm, labelOf, withLabel } from './contact.ts';
import type { ContactForm, EntryList } from './contact.ts';

const LISTS = {
  phones: { noun: 'Phone', inputMode: 'tel' },
  emails: { noun: 'Email', inputMode: 'email' },
  addresses: { noun: 'Address', inputMode: 'text' },
  urls: { noun: 'Website', inputMode: 'url' },
} as const;

const ADDRESS_PARTS = Object.entries({
  poBox: 'PO box',
  extended: 'Apartment',
  postalCode: 'Postal code',
  city: 'City',
  region: 'Region',
  country: 'Country',
});

export function editContact(context: Context, item?: Item) {
  openEditor<ContactForm>(context, {
    fields: { uid: crypto.randomUUID() },
    ...item,
    title: item ? 'Edit contact' : 'New contact',
    collection: 'contacts',
    Inputs,
    toForm: (fields) => contactForm({ phones: [{}], emails: [{}], ...fields }),
    toChanges: contactChanges,
    onSaved: (id) => location.assign(link('contacts', { id, space: item?.space })),
  });
}

function Inputs({ form, set }: InputsProps<ContactForm>) {
  const text = (name: Exclude<keyof ContactForm, EntryList>) => ({
    value: form[name],
    set: (value: string) => set({ [name]: value }),
  });
  const lists = Object.keys(LISTS) as EntryList[];
  return (
    <>
      <Input label="Name" required={!form.company} {...text('name')} />
      <div class="columns">
        <Input label="Company" {...text('company')} />
        <Input label="Job title" {...text('jobTitle')} />
      </div>
      {lists.map((list) =>
        form[list].map((entry, index) => (
          <Entry
            key={index}
            {...{ list, entry, index }}
            replace={(...entries) => set({ [list]: form[list].toSpliced(index, 1, ...entries) })}
          />
        )),
      )}
      <div class="actions">
        {lists.map((list) => (
          <Button key={list} onClick={() => set({ [list]: [...form[list], {}] })}>
            {`Add ${LISTS[list].noun.toLowerCase()}`}
          </Button>
        ))}
      </div>
      <Input label="Birthday" hint="1990-04-23, or --04-23 without a year" {...text('birthday')} />
      <Input label="Tags" hint="Separated by commas" {...text('tags')} />
      <Input label="Note" type="lines" {...text('note')} />
    </>
  );
}

interface EntryProps {
  list: EntryList;
  entry: Fields;
  index: number;
  replace: (...entries: Fields[]) => void;
}

function Entry({ list, entry, index, replace }: EntryProps) {
  const { noun, inputMode } = LISTS[list];
  const name = index === 0 ? noun : `${noun} ${index + 1}`;
  const part = (key: string) => ({
    value: textOf(entry[key]),
    set: (value: string) => replace({ ...entry, [key]: value }),
  });
  const labels = [...(list === 'phones' ? LABELS.values() : ['Home', 'Work']), '', labelOf(entry)];
  const isAddress = list === 'addresses' && !('value' in entry);
  return (
    <div class="contact-entry">
      {isAddress ? (
        <Input label={name} type="lines" {...part('street')} />
      ) : (
        <Input label={name} inputMode={inputMode} {...part('value')} />
      )}
      <Select
        label="Label"
        options={labels.map((label) => [label, label || 'None'])}
        value={labelOf(entry)}
        set={(label) => replace(withLabel(entry, label))}
      />
      <Button kind="quiet" icon="close" label={`Remove ${name}`} onClick={() => replace()} />
      {isAddress && (
        <div class="address-parts">
          {ADDRESS_PARTS.map(([key, label]) => (
            <Input key={key} label={label} {...part(key)} />
          ))}
        </div>
      )}
    </div>
  );
}

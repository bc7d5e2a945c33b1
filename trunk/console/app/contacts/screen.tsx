// Contacts: a list by name beside the chosen card.

import { useMemo, useState } from 'preact/hooks';
import { Empty, Icon, Loaded } from '../components/blocks.tsx';
import { Button, SearchBox } from '../components/controls.tsx';
import { usePod, useRoute } from '../hooks/pod.ts';
import { Check } from '../records/editor.tsx';
import { textsOf } from '../records/fields.ts';
import { type Item, chosenItem, keyOf, link, useItems } from '../records/items.ts';
import { Growing, ImportLink } from '../records/parts.tsx';
import { compareText, matches } from '../records/text.ts';
import { SharedMark, Warnings } from '../share/mark.tsx';
import { usePreference } from '../shell/preference.ts';
import { href } from '../ui/route.js';
import { ContactCard, Initials } from './card.tsx';
import { contactName, isGroup, phonesWith, searchTexts, sortName } from './contact.ts';
import { clearDuplicates, findDuplicates } from './duplicates.ts';
import { editContact } from './form.tsx';
import { confirmMergeAll } from './merge.tsx';
import './contacts.css';

export function Contacts() {
  const context = usePod();
  const { params } = useRoute();
  const state = useItems('contacts');
  const [query, setQuery] = useState('');
  const all = state.value?.items ?? [];
  const chosen = chosenItem(all, params);
  const sets = useMemo(() => findDuplicates(all.filter((it) => it.place.writable)), [state.value]);
  const duplicates = [...((chosen && sets.get(chosen)) ?? [])].filter((it) => it !== chosen);
  const isOpen = params.has('id') && state.value;
  return (
    <div class={`split contacts${isOpen ? ' chosen' : ''}`}>
      <div class="list">
        <div class="toolbar">
          <h1 class="grow">Contacts</h1>
          <Button kind="primary" icon="plus" onClick={() => editContact(context)}>
            New contact
          </Button>
        </div>
        <SearchBox label="Filter contacts" value={query} onInput={setQuery} />
        <Warnings of={state.value?.warnings ?? []} />
        <Loaded state={state}>
          {({ items }) => <List {...{ items, query, chosen, sets }} />}
        </Loaded>
      </div>
      <div class="detail">
        <a class="button quiet back" href={href('contacts')}>
          <Icon name="back" />
          All contacts
        </a>
        {chosen ? (
          <ContactCard key={keyOf(chosen)} item={chosen} all={all} duplicates={duplicates} />
        ) : (
          <Empty icon="contacts" title={isOpen ? 'Contact not found' : 'No contact selected'} />
        )}
      </div>
    </div>
  );
}

type ListProps = { items: Item[]; query: string; chosen?: Item; sets: Map<Item, Set<Item>> };

function List({ items, query, chosen, sets }: ListProps) {
  const [order, setOrder] = usePreference('contact-order');
  const [onlyDuplicates, setOnlyDuplicates] = useState(false);
  const by = order === 'family' ? 'family' : 'given';
  const rows = useMemo(
    () =>
      items
        .map((item) => ({ item, key: sortName(item.fields, by), texts: searchTexts(item.fields) }))
        .sort((a, b) => compareText(a.key, b.key)),
    [items, by],
  );
  if (rows.length === 0) {
    return (
      <Empty icon="contacts" title="No contacts yet">
        <ImportLink />
      </Empty>
    );
  }
  const found = rows
    .filter(({ item }) => !onlyDuplicates || sets.size === 0 || sets.has(item))
    .filter(({ item, texts }) => matches(query, texts) || phonesWith(item.fields, query).length);
  const row = ({ item }: (typeof rows)[number]) => (
    <a
      key={keyOf(item)}
      class="item inline"
      href={link('contacts', { id: item.id, space: item.space })}
      aria-current={item === chosen || undefined}
    >
      <Initials name={sortName(item.fields, 'given')} />
      <span class="grow">
        <strong class="clip">{contactName(item.fields)}</strong>
        <small class="clip">
          {isGroup(item.fields) ? 'Group' : textsOf(item.fields.organization)[0]}
        </small>
        <SharedMark space={item.place.space} />
      </span>
    </a>
  );
  return (
    <>
      <div class="contact-options">
        <select aria-label="Sort" value={by} onChange={(it) => setOrder(it.currentTarget.value)}>
          <option value="given">By first name</option>
          <option value="family">By last name</option>
        </select>
        {sets.size > 0 && (
          <Check
            label={`Duplicates (${sets.size})`}
            value={onlyDuplicates}
            set={setOnlyDuplicates}
          />
        )}
        {onlyDuplicates && <MergeAll duplicates={sets} all={items} />}
      </div>
      {found.length === 0 && <Empty icon="search" title="No contact matches" />}
      <div class="items">
        <Growing items={found}>{(shown) => shown.map(row)}</Growing>
      </div>
    </>
  );
}

function MergeAll({ duplicates, all }: { duplicates: ListProps['sets']; all: Item[] }) {
  const context = usePod();
  const sets = useMemo(() => clearDuplicates([...duplicates.keys()]), [duplicates]);
  if (sets.length === 0) return null;
  return <Button onClick={() => confirmMergeAll(context, sets, all)}>Merge clear matches</Button>;
}

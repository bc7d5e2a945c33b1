// Contacts: a list by name beside the chosen card.

import { useMemo, useState } from 'preact/hooks';
import { Empty, Icon, Loaded } from '../components/blocks.tsx';
import { Button, SearchBox } from '../components/controls.tsx';
import { usePod, useRoute } from '../hooks/pod.ts';
import { textsOf } from '../records/fields.ts';
import { type Item, chosenItem, keyOf, link, useItems } from '../records/items.ts';
import { Growing, ImportLink } from '../records/parts.tsx';
import { compareText, matches } from '../records/text.ts';
import { SharedMark, Warnings } from '../share/mark.tsx';
import { href } from '../ui/route.js';
import { ContactCard, Initials } from './card.tsx';
import { contactName, isGroup, searchTexts } from './contact.ts';
import { editContact } from './form.tsx';
import './contacts.css';

export function Contacts() {
  const context = usePod();
  const { params } = useRoute();
  const state = useItems('contacts');
  const [query, setQuery] = useState('');
  const chosen = chosenItem(state.value?.items ?? [], params);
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
          {({ items }) => <List items={items} query={query} chosen={chosen} />}
        </Loaded>
      </div>
      <div class="detail">
        <a class="button quiet back" href={href('contacts')}>
          <Icon name="back" />
          All contacts
        </a>
        {chosen ? (
          <ContactCard key={keyOf(chosen)} item={chosen} all={state.value?.items ?? []} />
        ) : (
          <Empty icon="contacts" title={isOpen ? 'Contact not found' : 'No contact selected'} />
        )}
      </div>
    </div>
  );
}

function List({ items, query, chosen }: { items: Item[]; query: string; chosen?: Item }) {
  const rows = useMemo(
    () =>
      items
        .map((item) => ({ item, name: contactName(item.fields), texts: searchTexts(item.fields) }))
        .sort((a, b) => compareText(a.name, b.name)),
    [items],
  );
  if (rows.length === 0) {
    return (
      <Empty icon="contacts" title="No contacts yet">
        <ImportLink />
      </Empty>
    );
  }
  const found = rows.filter(({ texts }) => matches(query, texts));
  if (found.length === 0) return <Empty icon="search" title="No contact matches" />;
  const row = ({ item, name }: (typeof rows)[number]) => (
    <a
      key={keyOf(item)}
      class="item inline"
      href={link('contacts', { id: item.id, space: item.space })}
      aria-current={item === chosen || undefined}
    >
      <Initials name={name} />
      <span class="grow">
        <strong class="clip">{name}</strong>
        <small class="clip">
          {isGroup(item.fields) ? 'Group' : textsOf(item.fields.organization)[0]}
        </small>
        <SharedMark space={item.place.space} />
      </span>
    </a>
  );
  return (
    <div class="items">
      <Growing items={found}>{(shown) => shown.map(row)}</Growing>
    </div>
  );
}

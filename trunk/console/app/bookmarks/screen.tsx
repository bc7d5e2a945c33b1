// Bookmarks: links by folder.

import { useMemo, useState } from 'preact/hooks';
import { Empty, Icon, Loaded, Page } from '../components/blocks.tsx';
import { Button, LinkButton, SearchBox } from '../components/controls.tsx';
import { usePod, useRoute } from '../hooks/pod.ts';
import { fieldsOf } from '../model/values.js';
import { textOf, textsOf } from '../records/fields.ts';
import { type Item, chosenItem, keyOf, link, useItems } from '../records/items.ts';
import { ConflictNotice, Fact, Growing, ImportLink, ItemActions } from '../records/parts.tsx';
import { RouteDialog, WebLink } from '../records/parts.tsx';
import { compareText, groupBy, matches, webUrl } from '../records/text.ts';
import { SharedMark, Warnings } from '../share/mark.tsx';
import { href } from '../ui/route.js';
import { bookmarkForm, editBookmark } from './form.tsx';

type Bookmark = ReturnType<typeof bookmarkOf>;

function bookmarkOf(item: Item) {
  const form = bookmarkForm(item.fields);
  return { ...form, item, title: form.title || form.url || 'Untitled', texts: Object.values(form) };
}

export function Bookmarks() {
  const context = usePod();
  const state = useItems('bookmarks');
  const chosen = chosenItem(state.value?.items ?? [], useRoute().params);
  const add = (
    <Button kind="primary" icon="plus" onClick={() => editBookmark(context)}>
      New bookmark
    </Button>
  );
  return (
    <Page title="Bookmarks" actions={add}>
      <Warnings of={state.value?.warnings ?? []} />
      <Loaded state={state}>{({ items }) => <List items={items} />}</Loaded>
      {chosen && <Details {...bookmarkOf(chosen)} />}
    </Page>
  );
}

const inOrder = (a: Bookmark, b: Bookmark) =>
  compareText(a.folder, b.folder) || compareText(a.title, b.title);

function List({ items }: { items: Item[] }) {
  const [query, setQuery] = useState('');
  const all = useMemo(() => items.map(bookmarkOf).sort(inOrder), [items]);
  if (all.length === 0) {
    return (
      <Empty icon="bookmarks" title="No bookmarks yet">
        <ImportLink />
      </Empty>
    );
  }
  const found = all.filter(({ texts }) => matches(query, texts));
  const section = ([folder, bookmarks]: [string, Bookmark[]]) => (
    <section key={folder}>
      {folder && <h2 class="record-heading">{folder}</h2>}
      <div class="card">{bookmarks.map(row)}</div>
    </section>
  );
  return (
    <>
      <SearchBox label="Filter bookmarks" value={query} onInput={setQuery} />
      {found.length === 0 && <Empty icon="search" title="No bookmark matches" />}
      <Growing items={found}>
        {(shown) => [...groupBy(shown, ({ folder }) => folder)].map(section)}
      </Growing>
    </>
  );
}

function row({ item, url, title, tags, description }: Bookmark) {
  const icon = textOf(fieldsOf(item.fields.properties).icon);
  const hasIcon = icon.startsWith('data:image/');
  const site = webUrl(url)?.host ?? 'Not a web address';
  const details = link('bookmarks', { id: item.id, space: item.space });
  return (
    <div class="record-row" key={keyOf(item)}>
      <span class="tile">
        {hasIcon ? <img class="icon" src={icon} alt="" /> : <Icon name="sites" />}
      </span>
      <div class="grow">
        <strong class="clip">
          <WebLink url={url}>{title}</WebLink>
        </strong>
        <small class="clip">{textsOf([site, tags, description]).join(' · ')}</small>
      </div>
      <SharedMark space={item.place.space} />
      <LinkButton kind="quiet" icon="plain" label={`Details of ${title}`} href={details} />
    </div>
  );
}

function Details({ item, url, title, folder, tags, description }: Bookmark) {
  const context = usePod();
  const back = href('bookmarks');
  return (
    <RouteDialog title={title} back={back}>
      <ConflictNotice item={item} />
      <dl class="record-facts">
        <Fact label="Address">
          <WebLink url={url} />
        </Fact>
        <Fact label="Folder">{folder}</Fact>
        <Fact label="Tags">{tags}</Fact>
        <Fact label="Description">{description}</Fact>
        <Fact label="Shared with">{item.place.space?.name}</Fact>
      </dl>
      <ItemActions item={item} title={title} back={back} edit={() => editBookmark(context, item)} />
    </RouteDialog>
  );
}

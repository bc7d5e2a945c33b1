// One contact, and the actions on it.

import { useLayoutEffect, useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { readAttachments } from '../data/attachments.js';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { count } from '../model/format.js';
import { attachmentsOf } from '../model/values.js';
import { textsOf } from '../records/fields.ts';
import { type Item, keyOf, link, refOf } from '../records/items.ts';
import { ConflictNotice, Fact, ItemActions } from '../records/parts.tsx';
import { compareText } from '../records/text.ts';
import { SharedMark } from '../share/mark.tsx';
import { dataUrl } from '../ui/files.js';
import { href } from '../ui/route.js';
import { contactName, isGroup, relatedContacts, sortName } from './contact.ts';
import { ContactFacts } from './facts.tsx';
import { editContact } from './form.tsx';
import { openMerge } from './merge.tsx';

type Props = { item: Item; all: Item[]; duplicates: Item[] };

export function ContactCard({ item, all, duplicates }: Props) {
  const context = usePod();
  const { fields } = item;
  const name = contactName(fields);
  const edit = () => editContact(context, item);
  const subtitle = isGroup(fields) ? ['Group'] : [fields.jobTitle, fields.organization];
  useLayoutEffect(() => void scrollTo(0, 0), []);
  return (
    <article class="contact stack">
      <header>
        <Portrait item={item} name={sortName(fields, 'given')} />
        <div class="grow">
          <h2>{name}</h2>
          <p class="muted">{subtitle.flatMap(textsOf).join(' · ')}</p>
          <SharedMark space={item.place.space} />
        </div>
      </header>
      <ItemActions item={item} title={name} back={href('contacts')} edit={edit}>
        {!isGroup(fields) && (
          <Button onClick={() => openMerge(context, { item, all, duplicates })}>Merge</Button>
        )}
      </ItemActions>
      <ConflictNotice item={item} />
      {duplicates.length > 0 && item.place.writable && (
        <Notice tone="plain">
          This may be the same person as {count(duplicates.length, 'other contact')}. Choose Merge
          to compare them.
        </Notice>
      )}
      <ContactFacts fields={fields}>
        <Related item={item} all={all} />
      </ContactFacts>
    </article>
  );
}

function Related({ item, all }: { item: Item; all: Item[] }) {
  const links = relatedContacts(item, all)
    .map((other) => ({ other, key: sortName(other.fields, 'given') }))
    .sort((a, b) => compareText(a.key, b.key))
    .map(({ other }) => (
      <div key={keyOf(other)}>
        <a href={link('contacts', { id: other.id, space: other.space })}>
          {contactName(other.fields)}
        </a>
      </div>
    ));
  const label = isGroup(item.fields) ? 'Members' : 'Groups';
  return <Fact label={label}>{links.length > 0 && links}</Fact>;
}

export function Initials({ name }: { name: string }) {
  const [first, ...others] = name.match(/(?<=^|\s)\p{L}/gu) ?? ['#'];
  return (
    <span class="portrait good" aria-hidden="true">
      {`${first}${others.at(-1) ?? ''}`.toUpperCase()}
    </span>
  );
}

/** Shows the initials while the photo is unavailable. */
function Portrait({ item, name }: { item: Item; name: string }) {
  const all = attachmentsOf(item.fields);
  const photo = all.find(({ type }) => /^image\//i.test(type));
  const { value } = useLoad(async () => {
    if (!photo) return undefined;
    const [content] = await readAttachments(item.place.backend, refOf(item), [photo]);
    return content && dataUrl(content, photo.type);
  }, [photo?.link]);
  const [broken, setBroken] = useState<string>();
  if (!value || value === broken) return <Initials name={name} />;
  return <img class="portrait" src={value} alt="" onError={() => setBroken(value)} />;
}

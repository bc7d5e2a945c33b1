// One contact, with links that call, write and browse.

import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { readAttachments } from '../data/attachments.js';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { attachmentsOf } from '../model/values.js';
import { textsOf } from '../records/fields.ts';
import { type Item, keyOf, link, refOf } from '../records/items.ts';
import { ConflictNotice, Fact, ItemActions, WebLink } from '../records/parts.tsx';
import { compareText } from '../records/text.ts';
import { SharedMark } from '../share/mark.tsx';
import type { Fields } from '../types.js';
import { dataUrl } from '../ui/files.js';
import { href } from '../ui/route.js';
import { birthdayText, contactForm, contactName, entryText, labelOf } from './contact.ts';
import { isGroup, relatedContacts } from './contact.ts';
import { editContact } from './form.tsx';

export function ContactCard({ item, all }: { item: Item; all: Item[] }) {
  const context = usePod();
  const { fields } = item;
  const [contact, name] = [contactForm(fields), contactName(fields)];
  const edit = () => editContact(context, item);
  const subtitle = isGroup(fields) ? ['Group'] : [fields.jobTitle, fields.organization];
  useLayoutEffect(() => void scrollTo(0, 0), []);
  return (
    <article class="contact stack">
      <header>
        <Portrait item={item} name={name} />
        <div class="grow">
          <h2>{name}</h2>
          <p class="muted">{subtitle.flatMap(textsOf).join(' · ')}</p>
          <SharedMark space={item.place.space} />
        </div>
      </header>
      <ItemActions item={item} title={name} back={href('contacts')} edit={edit} />
      <ConflictNotice item={item} />
      <dl class="record-facts card padded">
        {facts('Phone', contact.phones, (text) => (
          <a href={`tel:${text.replace(/\s/g, '').replaceAll('#', '%23')}`}>{text}</a>
        ))}
        {facts('Email', contact.emails, (text) => (
          <a href={`mailto:${encodeURIComponent(text).replace('%40', '@')}`}>{text}</a>
        ))}
        {facts('Address', contact.addresses, (text) => text)}
        {facts('Website', contact.urls, (text) => (
          <WebLink url={text} />
        ))}
        <Fact label="Nickname">{textsOf(fields.nicknames).join(', ')}</Fact>
        <Fact label="Birthday">{birthdayText(contact.birthday) ?? contact.birthday}</Fact>
        <Related item={item} all={all} />
        <Fact label="Tags">{contact.tags}</Fact>
        <Fact label="Note">{contact.note}</Fact>
      </dl>
    </article>
  );
}

function Related({ item, all }: { item: Item; all: Item[] }) {
  const links = relatedContacts(item, all)
    .map((other) => ({ other, name: contactName(other.fields) }))
    .sort((a, b) => compareText(a.name, b.name))
    .map(({ other, name }) => (
      <div key={keyOf(other)}>
        <a href={link('contacts', { id: other.id, space: other.space })}>{name}</a>
      </div>
    ));
  const label = isGroup(item.fields) ? 'Members' : 'Groups';
  return <Fact label={label}>{links.length > 0 && links}</Fact>;
}

const facts = (kind: string, entries: Fields[], show: (text: string) => ComponentChildren) =>
  entries.map((entry, index) => (
    <Fact key={index} label={textsOf([kind, labelOf(entry)]).join(' · ')}>
      {entryText(entry) && show(entryText(entry))}
    </Fact>
  ));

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
    const [content] = await readAttachments(item.place.backend, refOf(item), all, [photo]);
    return content && dataUrl(content, photo.type);
  }, [photo?.link]);
  const [broken, setBroken] = useState<string>();
  if (!value || value === broken) return <Initials name={name} />;
  return <img class="portrait" src={value} alt="" onError={() => setBroken(value)} />;
}

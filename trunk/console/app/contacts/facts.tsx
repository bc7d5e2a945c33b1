// A contact's values, with links that call, write and browse.

import type { ComponentChildren } from 'preact';
import type { Parent } from '../components/blocks.tsx';
import { textsOf } from '../records/fields.ts';
import { Fact, WebLink } from '../records/parts.tsx';
import type { Fields } from '../types.js';
import { birthdayText, contactForm, entryText, labelOf } from './contact.ts';

export function ContactFacts({ fields, children }: Parent<{ fields: Fields }>) {
  const contact = contactForm(fields);
  return (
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
      {children}
      <Fact label="Tags">{contact.tags}</Fact>
      <Fact label="Note">{contact.note}</Fact>
    </dl>
  );
}

const facts = (kind: string, entries: Fields[], show: (text: string) => ComponentChildren) =>
  entries.map((entry, index) => (
    <Fact key={index} label={textsOf([kind, labelOf(entry)]).join(' · ')}>
      {entryText(entry) && show(entryText(entry))}
    </Fact>
  ));

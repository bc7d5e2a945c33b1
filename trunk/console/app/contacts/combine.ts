// Combines several contacts into one that has all their values.

import { fieldsOf, valueText } from '../model/values.js';
import { isSame, listOf, textOf, textsOf, withoutBlanks } from '../records/fields.ts';
import type { Fields } from '../types.js';
import { combineLines } from './combine-lines.ts';
import { type EntryList, contactForm, entryText, parseBirthday } from './contact.ts';

const ENTRY_LISTS: EntryList[] = ['phones', 'emails', 'urls', 'addresses'];

/** Fields that describe the stored document, not the person. */
const BOOKKEEPING = [
  ...['uid', 'href', 'original', 'davLayout', 'vcard', 'createdAt', 'modifiedAt'],
  ...['editedAnniversary', 'editedGender'],
];

const NOUNS = new Map([
  ['nameParts', 'name'],
  ['organization', 'company'],
  ['jobTitle', 'job title'],
]);

/**
 * The first contact's name and other single values win. Those that differ go into the note.
 * The result has no `uid`.
 */
export function combine(contacts: Fields[]): Fields {
  const all = (name: string) => contacts.flatMap((fields) => listOf(fields[name]));
  const lists = ENTRY_LISTS.map((list) => [list, combineEntries(contacts, list)]);
  const result: Fields = fieldsOf({
    ...Object.fromEntries(lists),
    nicknames: [...new Set(textsOf(all('nicknames')))],
    tags: [...new Set(textsOf(all('tags')))],
    attachments: all('attachments'),
    note: '',
  });
  const notes = new Set(all('note').map(valueText));
  const handled = new Set([...BOOKKEEPING, ...Object.keys(result)]);
  const names = new Set(contacts.flatMap((fields) => Object.keys(fields)));
  for (const name of [...names].filter((it) => !handled.has(it))) {
    const values = contacts.flatMap((it) => Object.values(withoutBlanks({ value: it[name] })));
    const kept = values.find((it) => values.every((other) => includes(name, it, other)));
    result[name] = name === 'name' ? values[0] : (kept ?? values[0]);
    for (const value of values.filter((it) => !includes(name, result[name], it))) {
      const isInName = (part: string) => textsOf(all('name')).some((it) => it.includes(part));
      if (name === 'nameParts' && textsOf(Object.values(fieldsOf(value))).every(isInName)) continue;
      notes.add(`Other ${NOUNS.get(name) ?? name}: ${asText(name, value)}`);
    }
  }
  result.note = textsOf([...notes]).join('\n');
  return withoutBlanks({ ...result, vcard: combineLines(contacts, result) });
}

function asText(name: string, value: unknown) {
  if (name !== 'nameParts') return listOf(value).map(valueText).join(', ');
  const { prefix, given, middle, family, suffix } = fieldsOf(value);
  return textsOf([prefix, given, middle, family, suffix]).join(' ');
}

/** Whether `value` says all that `other` does. */
function includes(name: string, value: unknown, other: unknown) {
  if (isSame(value, other)) return true;
  if (name === 'birthday') {
    const [full, part] = [value, other].map((it) => parseBirthday(textOf(it)));
    return Boolean(full && part && isSame(full, { ...part, year: part.year ?? full.year }));
  }
  if (name !== 'nameParts' && name !== 'organization') return false;
  const parts = Object.entries(fieldsOf(other));
  return parts.length > 0 && parts.every(([key, part]) => fieldsOf(value)[key] === part);
}

/** Entries that differ only in case or punctuation become one, unless their labels differ. */
function combineEntries(contacts: Fields[], list: EntryList) {
  const entries: Fields[] = [];
  const key = (entry: Fields) => {
    const text = entryText(entry);
    if (list === 'urls') return text;
    return text.toLowerCase().replace(list === 'phones' ? /[\s()./\p{Pd}]/gu : /\s/g, '');
  };
  for (const entry of contacts.flatMap((fields) => contactForm(fields)[list])) {
    const agrees = (known: Fields) =>
      Object.entries(entry).every(
        ([name, value]) =>
          name === 'types' ||
          !(name in known) ||
          isSame(known[name], value) ||
          (name !== 'label' && key({ [name]: value }) !== ''),
      );
    const at = entries.findIndex((known) => key(known) === key(entry) && agrees(known));
    if (at < 0) {
      entries.push(entry);
      continue;
    }
    const types = [...new Set([entries[at], entry].flatMap((it) => textsOf(it.types)))];
    entries[at] = withoutBlanks({ ...entry, ...entries[at], types });
  }
  return entries;
}

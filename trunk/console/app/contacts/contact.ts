// A contact's fields, as the card and the form show them.

import { capitalize } from '../model/format.js';
import { fieldsOf } from '../model/values.js';
import { changedFields, listOf, split, textOf, textsOf, withoutBlanks } from '../records/fields.ts';
import type { Fields } from '../types.js';

export type EntryList = 'phones' | 'emails' | 'urls' | 'addresses';
export type ContactForm = ReturnType<typeof contactForm>;

/** The vCard types that serve as labels. Others, such as `pref`, are kept but not shown. */
export const LABELS = new Map([
  ['cell', 'Mobile'],
  ['home', 'Home'],
  ['work', 'Work'],
  ['fax', 'Fax'],
]);

const entriesOf = (value: unknown): Fields[] =>
  listOf(value).map((entry) => (typeof entry === 'string' ? { value: entry } : fieldsOf(entry)));

export const contactForm = (fields: Fields) => ({
  name: textOf(fields.name),
  company: textsOf(fields.organization)[0] ?? '',
  jobTitle: textOf(fields.jobTitle),
  birthday: textOf(fields.birthday),
  note: textOf(fields.note),
  tags: textsOf(fields.tags).join(', '),
  phones: entriesOf(fields.phones),
  emails: entriesOf(fields.emails),
  urls: entriesOf(fields.urls),
  addresses: entriesOf(fields.addresses),
});

/** The fields that the user changed in `form`, which was opened on `base`. */
export function contactChanges(base: Fields, form: ContactForm): Fields {
  const filled = (entries: Fields[]) =>
    entries.map(withoutBlanks).filter((entry) => entryText(entry).trim());
  const toFields = ({ company, ...it }: ContactForm) => ({
    ...it,
    name: it.name.trim(),
    organization: textsOf([company.trim(), ...textsOf(base.organization).slice(1)]),
    tags: split(it.tags, ','),
    phones: filled(it.phones),
    emails: filled(it.emails),
    urls: filled(it.urls),
    addresses: filled(it.addresses),
  });
  const changes = changedFields(toFields(contactForm(base)), toFields(form));
  if ('birthday' in changes && form.birthday && !birthdayText(form.birthday)) {
    throw new Error('Write the birthday as 1990-04-23, or as --04-23 without a year.');
  }
  // Address books show the parts of a name, so they must follow it.
  if ('name' in changes) {
    const old = fieldsOf(base.nameParts);
    changes.nameParts = isGroup(base) ? { family: changes.name } : nameParts(form.name, old);
  }
  return changes;
}

/** Splits a name. Parts of the old name keep their role; otherwise the family name comes last. */
function nameParts(name: string, old: Fields): Fields {
  const parts: Fields = { ...old };
  let rest = ` ${split(name.replaceAll(',', ' '), ' ').join(' ')} `;
  for (const role of ['prefix', 'suffix', 'middle', 'family']) {
    const part = ` ${textOf(old[role])} `;
    if (rest.includes(part)) rest = rest.replace(part, ' ');
    else if (role === 'family') parts.family = '';
  }
  const words = split(rest, ' ');
  if (!parts.family && words.length > 1) parts.family = words.pop();
  return withoutBlanks({ ...parts, given: words.join(' ') });
}

export function contactName(fields: Fields) {
  const { name, company, emails, phones } = contactForm(fields);
  return [name, company, ...[...emails, ...phones].map(entryText)].find(Boolean) ?? 'No name';
}

export const isGroup = (fields: Fields) => fields.kind === 'group';

/** The members of a group, or the groups of a person. A group names a member by UID or email. */
export function relatedContacts<T extends { fields: Fields; space?: string }>(own: T, all: T[]) {
  const plain = (uri: string) => uri.toLowerCase().replace(/^(urn:uuid|mailto):/, '');
  const keys = ({ fields }: T) =>
    isGroup(fields)
      ? textsOf(fields.members)
      : textsOf([fields.uid, ...entriesOf(fields.emails).map(entryText)]);
  const wanted = new Set(keys(own).map(plain));
  return all
    .filter(({ fields, space }) => space === own.space && isGroup(fields) !== isGroup(own.fields))
    .filter((other) => keys(other).some((key) => wanted.has(plain(key))));
}

/** The texts that the list's filter looks at. Phone numbers also match without punctuation. */
export function searchTexts(fields: Fields) {
  const { phones, emails, urls, addresses, ...texts } = contactForm(fields);
  return [
    ...Object.values(texts),
    ...textsOf(fields.nicknames),
    ...[...phones, ...emails, ...urls, ...addresses].map(entryText),
    ...phones.map((phone) => entryText(phone).replace(/\D/g, '')),
  ];
}

export function entryText(entry: Fields) {
  const { value, poBox, extended, street, postalCode, city, region, country } = entry;
  const town = textsOf([postalCode, city]).join(' ');
  const lines = textsOf([value, poBox, street, extended, town, region, country]);
  return lines.join('\n').replace(/^(tel|mailto):/i, '');
}

export function labelOf(entry: Fields) {
  const known = textsOf(entry.types).flatMap((type) => LABELS.get(type) ?? []);
  return textOf(entry.label) || capitalize(known.join(' ').toLowerCase());
}

export function withLabel(entry: Fields, label: string): Fields {
  const type = [...LABELS].find(([, text]) => text === label)?.[0];
  const others = textsOf(entry.types).filter((it) => !LABELS.has(it));
  return withoutBlanks({ ...entry, types: textsOf([type, ...others]), label: type ? '' : label });
}

/** A vCard date in words, or `undefined` if it is none. Apple writes a missing year as 1604. */
export function birthdayText(text: string): string | undefined {
  const [, year, month, day] = /^(\d{4}|--)-?(\d\d)-?(\d\d)(T|$)/.exec(text.trim()) ?? [];
  const hasYear = year !== '--' && year !== '1604';
  const date = new Date(Date.UTC(hasYear ? Number(year) : 2000, Number(month) - 1, Number(day)));
  if (date.getUTCMonth() !== Number(month) - 1) return undefined;
  const shown = { timeZone: 'UTC', month: 'long', day: 'numeric' } as const;
  return date.toLocaleDateString(undefined, { ...shown, year: hasYear ? 'numeric' : undefined });
}

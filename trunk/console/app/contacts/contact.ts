// A contact's fields, as the card and the form show them.

import { capitalize } from '../model/format.js';
import { fieldsOf } from '../model/values.js';
import { changedFields, listOf, split, textOf, textsOf, withoutBlanks } from '../records/fields.ts';
import { fold } from '../records/text.ts';
import type { Fields } from '../types.js';
import { hasDigits, queryDigits } from './phones.ts';

export type EntryList = 'phones' | 'emails' | 'urls' | 'addresses';
export type ContactForm = ReturnType<typeof contactForm>;

/** The vCard types that serve as labels. Others, such as `pref`, are kept but not shown. */
export const LABELS = new Map([
  ['cell', 'Mobile'],
  ['home', 'Home'],
  ['work', 'Work'],
  ['fax', 'Fax'],
]);

/** Forms of address, which some programs store as a part of the name. */
const TITLES = /^((mr|mrs|ms|mx|miss|dr|prof|rev|sir|herr|frau|mme|mlle)\.?\s+)+/i;
const SUFFIX = /,?\s+(jr|sr|esq|ii|iii|iv|ph\.?d|m\.?d)\.?$/i;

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

/** The name without titles, starting with the given or the family name. */
export function sortName(fields: Fields, by: 'given' | 'family') {
  const { given, middle, family } = fieldsOf(fields.nameParts);
  const hasParts = Boolean(given || family);
  const full = hasParts ? textsOf([given, middle, family]).join(' ') : contactName(fields);
  const name = full.trim().replace(TITLES, '').replace(SUFFIX, '');
  if (!(hasParts || fields.name)) return name;
  const [, last, first] = (!hasParts && /^([^\s,]+), (.+)$/.exec(name)) || [];
  if (last) return by === 'given' ? `${first} ${last}` : `${last} ${first}`;
  if (by === 'given') return name;
  return `${textOf(family) || name.split(' ').at(-1)} ${name}`;
}

/** Equal for names that differ only in titles, word order, case, accents or punctuation. */
export function nameKey(fields: Fields) {
  if (!fields.name && !fields.nameParts) return '';
  const words = fold(sortName(fields, 'given')).match(/[\p{L}\p{N}]+/gu) ?? [];
  return words.sort().join(' ');
}

/** The contact's numbers that match `query`, if that is a phone number or a part of one. */
export function phonesWith(fields: Fields, query: string) {
  const digits = queryDigits(query);
  const phones = digits ? entriesOf(fields.phones).map(entryText) : [];
  return phones.filter((phone) => hasDigits(phone, digits));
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

/** A vCard date, or `undefined` if it is none. Apple writes a missing year as 1604. */
export function parseBirthday(text: string) {
  const [, digits, ...rest] = /^(\d{4}|--)-?(\d\d)-?(\d\d)(?:T|$)/.exec(text.trim()) ?? [];
  const [month, day] = rest.map(Number);
  const year = ['--', '1604', '0000'].includes(digits) ? undefined : Number(digits);
  const isValid = new Date(Date.UTC(year ?? 2000, month - 1, day)).getUTCMonth() === month - 1;
  return isValid ? { year, month, day } : undefined;
}

export function birthdayText(text: string): string | undefined {
  const born = parseBirthday(text);
  if (!born) return undefined;
  const date = new Date(Date.UTC(born.year ?? 2000, born.month - 1, born.day));
  const shown = { timeZone: 'UTC', month: 'long', day: 'numeric' } as const;
  return date.toLocaleDateString(undefined, { ...shown, year: born.year ? 'numeric' : undefined });
}

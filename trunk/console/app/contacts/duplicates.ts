// Finds contacts that probably describe one person.

import { textOf } from '../records/fields.ts';
import { fold, groupBy } from '../records/text.ts';
import type { Fields } from '../types.js';
import { contactForm, entryText, isGroup, nameKey, sortName } from './contact.ts';

/** The last digits of a number, which are the same with and without a country code. */
const PHONE_DIGITS = 9;

type Contact = { fields: Fields; space?: string };

/** The sets of contacts with the same name and a common number or email address. */
export const clearDuplicates = <T extends Contact>(contacts: T[]) =>
  [...new Set(findDuplicates(contacts, clearSigns).values())].map((set) => [...set]);

/** Each contact that has duplicates in its own place, with those duplicates. */
export function findDuplicates<T extends Contact>(contacts: T[], signs = likelySigns) {
  const pairs = contacts
    .filter(({ fields }) => !isGroup(fields))
    .flatMap((item) => signs(item.fields).map((sign) => ({ item, key: `${item.space} ${sign}` })));
  const sets = new Map<T, Set<T>>();
  for (const [first, ...others] of groupBy(pairs, ({ key }) => key).values()) {
    const set = sets.get(first.item) ?? new Set([first.item]);
    for (const { item } of others) {
      if (set.has(item)) continue;
      for (const member of sets.get(item) ?? [item]) sets.set(member, set.add(member));
      sets.set(first.item, set);
    }
  }
  return sets;
}

/** A household shares numbers and addresses, so those count only with the same first name. */
function likelySigns(fields: Fields) {
  const given = fields.name ? fold(sortName(fields, 'given')).split(' ')[0] : '';
  const [key, uid] = [nameKey(fields), textOf(fields.uid)];
  return [
    ...(key ? [`name ${key}`] : []),
    // Some programs number their cards from 1.
    ...(uid.length >= 16 ? [`uid ${uid}`] : []),
    ...ways(fields).map((way) => `way ${given} ${way}`),
  ];
}

/** Titles count here: Mr. and Mrs. Doe share a number, as may John Doe and John Doe Jr. */
function clearSigns(fields: Fields) {
  const name = fold(textOf(fields.name)).trim();
  return name ? ways(fields).map((way) => `${name}\n${way}`) : [];
}

function ways(fields: Fields) {
  const { emails, phones } = contactForm(fields);
  const numbers = phones.map((it) => entryText(it).replace(/\D/g, '').slice(-PHONE_DIGITS));
  return [...emails.map((it) => entryText(it).toLowerCase()), ...numbers].filter(Boolean);
}

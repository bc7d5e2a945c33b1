// The search index has words, so it finds a phone number only with the same punctuation.

import { contactName, phonesWith } from '../contacts/contact.ts';
import { queryDigits } from '../contacts/phones.ts';
import { OWN_APP } from '../model/documents.js';
import { loadItems } from '../records/items.ts';
import type { Backend } from '../types.js';

/** Shorter numbers are more often years or amounts. */
const DIGITS_MIN = 5;

/** The contacts that have the phone number `words`, as search results. */
export async function findByPhone(backend: Backend, words: string) {
  if (queryDigits(words).length < DIGITS_MIN) return [];
  const { items } = await loadItems(backend, 'contacts');
  return items.flatMap(({ path, space, fields }) => {
    const excerpt = phonesWith(fields, words).join(', ');
    return excerpt ? { app: OWN_APP, path, space, title: contactName(fields), excerpt } : [];
  });
}

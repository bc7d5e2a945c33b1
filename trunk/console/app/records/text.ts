// Ordering, filtering and linking of the user's text.

const collator = new Intl.Collator(undefined, { numeric: true });

export const compareText = (left: string, right: string) => collator.compare(left, right);

export const fold = (text: string) => text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase();

/** Whether `texts` contain every word of `query`, ignoring case and accents. */
export function matches(query: string, texts: string[]) {
  const all = query && fold(texts.join(' '));
  return fold(query)
    .split(/\s+/)
    .every((word) => all.includes(word));
}

/** The web address in `text`. Other schemes, such as `javascript:`, never become links. */
export function webUrl(text: string): URL | undefined {
  const trimmed = text.trim();
  const full = /^[a-z][a-z\d+.-]*:(?!\d+(\/|$))/i.test(trimmed) ? trimmed : `https://${trimmed}`;
  return /^https?:\/\/[^\s/]+(\/|$)/i.test(full) && URL.canParse(full) ? new URL(full) : undefined;
}

/** Groups items by a key, in the order of each key's first item. */
export function groupBy<T, K>(items: T[], keyOf: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)?.push(item);
  }
  return groups;
}

// Matches a query against text, with the terms and syntax of docs/format/search.md. The replica's
// matcher reads only stored documents, so the phone app needs its own for the text of files.

/** Thai, Lao, Burmese, Hangul, Khmer, kana and Han: each character is a term. */
const UNSPACED =
  '\\u0e00-\\u0eff\\u1000-\\u109f\\u1100-\\u115f\\u1780-\\u17ff\\u3000-\\u9fff\\uac00-\\ud7af' +
  '\\uf900-\\ufaff\\uff66-\\uff9d\\u{20000}-\\u{3ffff}';
const LETTER = '[\\p{Alphabetic}\\p{N}]';
const TERM = new RegExp(
  `(?=${LETTER})[${UNSPACED}][\\p{Mn}\\u1160-\\u11ff]*|(?:(?![${UNSPACED}])${LETTER}\\p{M}*)+`,
  'gu',
);

const UNDECOMPOSED: Record<string, string> = { ß: 'ss', ς: 'σ', ł: 'l', ø: 'o', đ: 'd' };

/** Characters of an excerpt before its match, and in total. */
const BEFORE = 32;
const EXCERPT = 140;

/** The usual BM25 parameters. */
const [K1, B] = [1.2, 0.75];

export type Range = { start: number; end: number };

/** Terms that must be adjacent. */
export interface Clause {
  terms: string[];
  isExcluded: boolean;
  /** Whether the last term may be the start of a word. */
  isPrefix: boolean;
}

function fold(word: string) {
  if (!/[^ -~]/.test(word)) return word.toLowerCase();
  const lower = word.normalize('NFKD').replace(/[\u0300-\u036f]/g, '').toLowerCase();
  return lower.replace(/[ßςłøđ]/g, (letter) => UNDECOMPOSED[letter]);
}

const termsOf = (text: string) => (text.match(TERM) ?? []).map(fold);

/** A text as it is searched: its terms, each between spaces. */
export const normalize = (text: string) => ` ${termsOf(text).join(' ')} `;

export function parseQuery(words: string) {
  const parts = words.replace(/[“”„]/g, '"').matchAll(/(-?)(tag:)?(?:"([^"]*)"?|(\S+))/g);
  const clauses = [...parts].flatMap(([, minus, tag, phrase, word]) => {
    // No file has a tag, and no term starts with `#`.
    const terms = tag ? ['#'] : termsOf(phrase ?? word);
    const isWord = !minus && !tag && phrase === undefined;
    return terms.length > 0 ? { terms, isExcluded: Boolean(minus), isPrefix: isWord } : [];
  });
  const last = clauses.findLast(({ isExcluded }) => !isExcluded);
  return clauses.map((it): Clause => ({ ...it, isPrefix: it.isPrefix && it === last }));
}

function occurrences(normalized: string, { terms, isPrefix }: Clause) {
  const needle = ` ${terms.join(' ')}${isPrefix ? '' : ' '}`;
  let count = 0;
  for (let at = normalized.indexOf(needle); at >= 0; at = normalized.indexOf(needle, at + 1)) count += 1;
  return count;
}

/** The items whose normalized text matches, best first. */
export function rank<T extends { normalized: string }>(items: T[], query: Clause[]) {
  if (query.every(({ isExcluded }) => isExcluded)) return [];
  const average = items.reduce((sum, { normalized }) => sum + normalized.length, 0) / items.length;
  const counts = items.map(({ normalized }) => query.map((clause) => occurrences(normalized, clause)));
  const weights = query.map((_, at) => Math.log((items.length + 1) / (counts.filter((it) => it[at]).length + 0.5)));
  const scored = items.flatMap((item, index) => {
    if (query.some(({ isExcluded }, at) => isExcluded === counts[index][at] > 0)) return [];
    const norm = K1 * (1 - B + (B * item.normalized.length) / average);
    return { item, score: counts[index].reduce((sum, count, at) => sum + (weights[at] * count) / (count + norm), 0) };
  });
  return scored.sort((a, b) => b.score - a.score).map(({ item }) => item);
}

/** The first page with the most clauses, counted from 1, and a line around its longest match. */
export function bestExcerpt(text: string, query: Clause[]) {
  const [pages, wanted] = [text.split('\f'), query.filter(({ isExcluded }) => !isExcluded)];
  let best = { at: 0, score: 0 };
  for (let at = 0; at < pages.length && best.score < wanted.length; at += 1) {
    const normalized = normalize(pages[at]);
    const score = wanted.filter((clause) => occurrences(normalized, clause) > 0).length;
    if (score > best.score) best = { at, score };
  }
  return { page: best.at + 1, ...excerptOf(pages[best.at].replace(/\s+/g, ' ').trim(), wanted) };
}

function excerptOf(line: string, clauses: Clause[]) {
  const all = matchesIn(line, clauses);
  const length = ({ start, end }: Range) => end - start;
  const at = all.reduce((best, it) => (length(it) > length(best) ? it : best), { start: 0, end: 0 }).start;
  const space = line.indexOf(' ', at - BEFORE);
  const from = at <= BEFORE ? 0 : space >= 0 && space < at ? space + 1 : at;
  const shown = [...line.slice(from, from + 2 * EXCERPT)].slice(0, EXCERPT).join('');
  const [before, to] = [from > 0 ? '…' : '', from + shown.length];
  const shift = (offset: number) => Math.min(Math.max(offset, from), to) - from + before.length;
  const matches = all.map(({ start, end }) => ({ start: shift(start), end: shift(end) })).filter(length);
  return { excerpt: `${before}${shown}${to < line.length ? '…' : ''}`, matches };
}

/** Sorted and disjoint. */
function matchesIn(line: string, clauses: Clause[]) {
  const words = [...line.matchAll(TERM)].map(({ 0: word, index }) => ({ term: fold(word), start: index, end: index + word.length }));
  const ranges: Range[] = [];
  words.forEach(({ start }, first) => {
    for (const { terms, isPrefix } of clauses) {
      const accepts = (term: string, at: number) => {
        const found = words[first + at]?.term;
        return isPrefix && at === terms.length - 1 ? found?.startsWith(term) : found === term;
      };
      if (!terms.every(accepts)) continue;
      const [last, { end }] = [ranges.at(-1), words[first + terms.length - 1]];
      if (last && last.end >= start) last.end = Math.max(last.end, end);
      else ranges.push({ start, end });
    }
  });
  return ranges;
}

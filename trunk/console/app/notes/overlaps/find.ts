// Finds words that a merge has joined, such as `8am10am`. No IO.
//
// Every word that a device typed is in the text as that device last saved it. A word that is in no
// device's text, but contains the words of two of them, therefore comes from a merge.

import { diffArrays } from 'diff';
import { growsInto } from '../../conflicts/text.ts';
import { BOX, type Replacement } from '../markdown/scan.ts';

/** Bounds the time of a diff. A text that differs in more words is too old to tell anything. */
const CHANGED_WORDS_MAX = 1000;

const WORD = new RegExp(`${BOX.source}|\\S+`, 'g');

export interface Wording {
  device: string;
  text: string;
}

export interface Overlap {
  from: number;
  word: string;
  wordings: Wording[];
}

/** `saved` has the whole text as each device saw it at its last change. */
export function findOverlaps(merged: string, saved: Wording[]): Overlap[] {
  const matches = [...merged.matchAll(WORD)];
  const words = matches.map(([word]) => word);
  const views = saved.map(({ device, text }) => ({ device, unseen: unseenWords(words, text) }));
  return words.flatMap((word, at) => {
    if (!views.every(({ unseen }) => unseen.has(at))) return [];
    const wordings = views.flatMap(({ device, unseen }) => {
      const parts = unseen.get(at)?.filter((it) => growsInto(it, word)) ?? [];
      const text = parts.sort((a, b) => a.length - b.length).at(-1);
      return text ? { device, text } : [];
    });
    return wordings.length > 1 ? { from: matches[at].index, word, wordings } : [];
  });
}

/** The index of each of `words` that `text` lacks, with the words that it has in that place. */
function unseenWords(words: string[], text: string) {
  const own: string[] = text.match(WORD) ?? [];
  const parts = diffArrays(own, words, { maxEditLength: CHANGED_WORDS_MAX });
  const unseen = new Map<number, string[]>();
  if (!parts) {
    const known = new Set(own);
    for (const [at, word] of words.entries()) if (!known.has(word)) unseen.set(at, []);
    return unseen;
  }
  let [at, replaced] = [0, [] as string[]];
  for (const { value, added, removed } of parts) {
    if (removed) replaced.push(...value);
    else if (added) value.forEach(() => unseen.set(at++, replaced));
    else [at, replaced] = [at + value.length, []];
  }
  return unseen;
}

/**
 * Reduces a checkbox such as `[xx]` to one mark; empty for other words. It only deletes, so devices
 * that do this concurrently agree.
 */
export function repairBox({ from, word }: Overlap): Replacement[] {
  if (!/^\[[ x]{2,}\]$/i.test(word)) return [];
  const kept = from + Math.max(word.search(/x/i), 1);
  return [
    { from: from + 1, to: kept, insert: '' },
    { from: kept + 1, to: from + word.length - 1, insert: '' },
  ];
}

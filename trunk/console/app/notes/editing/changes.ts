// Converts between the editor's changes and the pod's splices. The editor counts UTF-16 units and
// ends lines with LF. The pod counts code points, and its text keeps the line ends that it has.

import { ChangeSet, Text } from '@codemirror/state';
import { diffWordsWithSpace } from 'diff';
import type { Replacement } from '../markdown/scan.ts';

/** Texts that differ in more words count as one replacement, which bounds the time of a diff. */
const DIFF_WORDS_MAX = 2000;

export interface Splice {
  at: number;
  delete?: number;
  insert?: string;
}

export const normalize = (stored: string) => stored.replace(/\r\n?/g, '\n');

export const apply = (changes: ChangeSet, text: string) =>
  changes.apply(Text.of(text.split('\n'))).toString();

export function replacementsOf(changes: ChangeSet) {
  const all: Replacement[] = [];
  changes.iterChanges((from, to, _from, _to, text) => {
    all.push({ from, to, insert: text.toString() });
  });
  return all;
}

const unitsAt = (text: string, at: number) => ((text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1);

/** The splices that make `changes` in the stored text, and their result. */
export function toSplices(stored: string, changes: ChangeSet) {
  const lineEnd = /\r\n?|\n/.exec(stored)?.[0] ?? '\n';
  let [position, unit, point, text] = [0, 0, 0, ''];
  const advance = (to: number) => {
    const start = unit;
    while (position < to) {
      const [extra, units] = [Number(stored.startsWith('\r\n', unit)), unitsAt(stored, unit)];
      position += units;
      unit += units + extra;
      point += 1 + extra;
    }
    return stored.slice(start, unit);
  };
  const splices = replacementsOf(changes).map((change) => {
    const insert = change.insert.replaceAll('\n', lineEnd).replace(/\p{Surrogate}/gu, '\ufffd');
    text += advance(change.from) + insert;
    const at = point;
    advance(change.to);
    return { at, delete: point - at, insert };
  });
  return { splices: splices.reverse(), text: text + stored.slice(unit) };
}

/** The changes that splices make in a text. Neither may contain CR. */
export function fromSplices(start: string, splices: Splice[]) {
  let [text, changes] = [start, ChangeSet.empty(start.length)];
  const skip = (from: number, points: number) => {
    let at = from;
    for (let left = points; left > 0; left -= 1) at += unitsAt(text, at);
    return at;
  };
  for (const { at, delete: length = 0, insert = '' } of splices) {
    const from = skip(0, at);
    const to = skip(from, length);
    changes = changes.compose(ChangeSet.of({ from, to, insert }, text.length));
    text = text.slice(0, from) + insert + text.slice(to);
  }
  return changes;
}

/** Compares whole words, so that a merge does not mix the letters of two wordings. */
export function difference(before: string, after: string) {
  const parts = diffWordsWithSpace(before, after, { maxEditLength: DIFF_WORDS_MAX });
  if (!parts) return ChangeSet.of({ from: 0, to: before.length, insert: after }, before.length);
  const words: Replacement[] = [];
  let at = 0;
  for (const { value, added, removed } of parts) {
    const to = added ? at : at + value.length;
    if (added || removed) words.push({ from: at, to, insert: added ? value : '' });
    at = to;
  }
  const narrowed = replacementsOf(ChangeSet.of(words, before.length)).map(({ from, to, insert }) =>
    insert.startsWith(before.slice(from, to))
      ? { from: to, insert: insert.slice(to - from) }
      : { from, to, insert },
  );
  return ChangeSet.of(narrowed, before.length);
}

/** Reduces replacements to the words that differ, so that a text pasted over itself merges. */
export function minimize(changes: ChangeSet, text: string) {
  const parts = replacementsOf(changes).flatMap((outer) => {
    const { from, to, insert } = outer;
    if (from === to || !insert.includes('\n')) return outer;
    const inner = replacementsOf(difference(text.slice(from, to), insert));
    return inner.map((it) => ({ ...it, from: from + it.from, to: from + it.to }));
  });
  return ChangeSet.of(parts, text.length);
}

/** Whether two changes of one text give the same words different replacements. */
export function overlap(ours: ChangeSet, theirs: ChangeSet) {
  const [left, right] = [ours, theirs].map((changes) =>
    replacementsOf(changes).filter(({ from, to, insert }) => to > from && insert),
  );
  return left.some((a) => right.some((b) => a.from < b.to && b.from < a.to));
}

/**
 * Whether `current` contains an edit of `base` whose response was lost. In doubt it does not:
 * repeating an edit duplicates text, but dropping it loses text.
 */
export function wasApplied(edit: ChangeSet, base: string, current: string) {
  const distance = (text: string) =>
    replacementsOf(difference(text, current)).reduce(
      (sum, { from, to, insert }) => sum + to - from + insert.length,
      0,
    );
  return (
    replacementsOf(edit).every(({ insert }) => current.includes(insert)) &&
    distance(apply(edit, base)) < distance(base)
  );
}

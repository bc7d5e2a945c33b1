// Comparing and combining versions of a text that have no known common ancestor.

import { diffArrays } from 'diff';

/** Texts that differ in more lines than this are joined end to end. */
const CHANGED_LINES_MAX = 2000;

/** Every line of both texts, in order. Lines that they have in common appear once. */
export function combineLines(first: string, second: string): string {
  const lines = (text: string) => (text ? text.replace(/\r?\n$/, '').split(/\r?\n/) : []);
  const [ours, theirs] = [lines(first), lines(second)];
  const parts = diffArrays(ours, theirs, { maxEditLength: CHANGED_LINES_MAX });
  const all = parts?.flatMap(({ value }) => value) ?? [...ours, ...theirs];
  const lineEnd = first.includes('\r\n') ? '\r\n' : '\n';
  return all.join(lineEnd) + (first.endsWith('\n') ? lineEnd : '');
}

/** Whether insertions alone turn `earlier` into `later`. */
export function growsInto(earlier: string, later: string): boolean {
  let matched = 0;
  for (let at = 0; at < later.length; at++) if (later[at] === earlier[matched]) matched++;
  return matched === earlier.length;
}

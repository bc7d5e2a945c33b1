// A text that several people write at once, as a page shows it.
//
// The pod counts Unicode code points, JavaScript counts UTF-16 units: positions here are the latter,
// as in `selectionStart`.

import { nameOf } from './arguments.js';
import { during } from './during.js';
import { RhizomeError } from './error.js';
import { opaque } from './opaque.js';
import { Shared } from './shared.js';
import { TAGS, decode, encode } from './values.js';

/** Most units that are gathered into one edit: minutes of typing, and far below any limit. */
const GATHERED_MAX = 4096;

const SURROGATE_PAIRS = /[\ud800-\udbff][\udc00-\udfff]/g;

/** A text as somebody sees it. What they do to it merges with what others write meanwhile. */
export class Text {
  static {
    opaque(this);
  }

  #shared;
  /** What was marked at the last `refresh`: `{ at, length, name, value }`. */
  marks = [];
  /** @private The edit that the last `splice` became part of: `{ at, delete, insert, value }`. */
  _lastSplice;

  /** @private [`DocumentRef.text`] opens one. */
  constructor(db, path, field) {
    this.#shared = new Shared(db, { kind: 'text', path, field, empty: '' });
  }

  /** The text as it is shown, with edits that are under way. */
  get value() {
    return this.#shared.value;
  }

  /**
   * Brings in what others wrote since, and tells it: `{ at, delete, insert }`, each after the one
   * before. Follow the document to know when. If somebody put another text in its place, that is
   * one change.
   */
  refresh() {
    return this.#shared.refresh(({ text, marks, changes, isAnother }) => {
      this.marks = marks.map((mark) => markOf(text, mark));
      return { value: text, changes: isAnother ? difference(this.value, text) : inUnits(this.value, changes) };
    });
  }

  /** Replaces `length` units at a position. Letters that are typed on while an edit is saved become one edit. */
  async splice(at, length, insert = '') {
    nameOf('splice(): insert', insert);
    const [from, count] = during('splice', () => inPoints(this.value, at, length));
    const [last, value] = [this._lastSplice, spliced(this.value, { at, delete: length, insert })];
    if (last && last === this.#shared.waiting && length === 0 && goesOn(last, at, insert)) {
      Object.assign(last, { insert: last.insert + insert, value });
      return this.#shared.amended();
    }
    const members = () => `"changes":[${JSON.stringify({ at: from, delete: count, insert: edit.insert })}]`;
    const edit = { at, delete: length, insert, value, members };
    this._lastSplice = edit;
    await this.#shared.queue(edit);
  }

  /** Makes the text into another one: where it differs is edited. */
  async rewrite(text) {
    nameOf('rewrite(): text', text);
    await this.#shared.edit(text, `"text":${JSON.stringify(text)}`);
  }

  /** Marks `length` units. The mark `grows` when somebody types at its end, as bold should and a link should not. */
  async mark(at, length, name, value = true, { grows = true } = {}) {
    const [from, count] = during('mark', () => inPoints(this.value, at, length));
    const mark = `{"at":${from},"length":${count},"name":${encode(nameOf('mark(): name', name))},"value":${encode(value, name)}}`;
    await this.#shared.edit(this.value, `"marks":[${mark}],"marks_stay":${!grows}`);
  }

  /** Takes marks of a name away from `length` units. */
  unmark(at, length, name) {
    return this.mark(at, length, name, null);
  }
}

/** Whether letters go on where an edit ends, and the pod would refuse neither for the other's sake. */
function goesOn(edit, at, insert) {
  const both = edit.insert + insert;
  return at === edit.at + edit.insert.length && both.length <= GATHERED_MAX && both.isWellFormed?.();
}

/** Where a range begins and how long it is, in code points. */
function inPoints(text, at, length) {
  if (!isPlace(text, at) || !Number.isInteger(length) || length < 0 || !isPlace(text, at + length)) {
    const message = `invalid range (at ${at}, length ${length}): it is outside the text or splits a surrogate pair`;
    throw RhizomeError.invalid(message);
  }
  return [pointsOf(text, 0, at), pointsOf(text, at, at + length)];
}

/** Changes of a text as the pod tells them, in units. */
function inUnits(text, changes) {
  let shown = text;
  return changes.map((change) => {
    const at = unitsOf(shown, 0, change.at);
    const one = { at, delete: unitsOf(shown, at, change.delete), insert: change.insert };
    shown = spliced(shown, one);
    return one;
  });
}

function markOf(text, told) {
  const at = unitsOf(text, 0, told.at);
  return { at, length: unitsOf(text, at, told.length), name: told.name, value: decode(told.value, TAGS) };
}

/** Whether something may begin or end there: not outside, nor within a character of two units. */
function isPlace(text, at) {
  return Number.isInteger(at) && at >= 0 && at <= text.length && !(text.codePointAt(at - 1) > 0xffff);
}

function spliced(text, { at, delete: length, insert }) {
  return text.slice(0, at) + insert + text.slice(at + length);
}

/**
 * What makes a text into another one: one change, or none. Of several that do, it is the one that ends at
 * `caret`, a place in the new text: a letter that is typed beside its like is no other one.
 */
export function difference(before, after, caret = after.length) {
  const most = Math.min(before.length, after.length);
  let [at, end] = [0, 0];
  const isSameEnd = () => end < most - at && before.at(-1 - end) === after.at(-1 - end);
  while (end < after.length - caret && isSameEnd()) end += 1;
  while (at < most - end && before[at] === after[at]) at += 1;
  while (isSameEnd()) end += 1;
  // Characters of two units differ as a whole.
  if (!isPlace(before, at) || !isPlace(after, at)) at -= 1;
  if (!isPlace(before, before.length - end) || !isPlace(after, after.length - end)) end -= 1;
  const change = { at, delete: before.length - end - at, insert: after.slice(at, after.length - end) };
  return change.delete || change.insert ? [change] : [];
}

/** How many code points lie between two positions. */
function pointsOf(text, from, to) {
  return to - from - (text.slice(from, to).match(SURROGATE_PAIRS)?.length ?? 0);
}

/** How many units `count` code points have from a position on. */
function unitsOf(text, from, count) {
  let at = from;
  for (let left = count; left > 0; left -= 1) at += text.codePointAt(at) > 0xffff ? 2 : 1;
  return at - from;
}

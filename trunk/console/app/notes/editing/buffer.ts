// A text being edited: the stored text, the edit in flight, and what was typed since. No IO.

import { ChangeSet } from '@codemirror/state';
import {
  type Splice, apply, difference, fromSplices, minimize, normalize, overlap, toSplices, wasApplied,
} from './changes.ts';

export interface BufferJson {
  stored: string;
  sent?: unknown;
  typed: unknown;
}

export class TextBuffer {
  #stored: string;
  #sent?: ChangeSet;
  #typed: ChangeSet;

  constructor(stored: string) {
    this.#stored = stored;
    this.#typed = ChangeSet.empty(normalize(stored).length);
  }

  static fromJSON({ stored, sent, typed }: BufferJson) {
    const buffer = new TextBuffer(stored);
    buffer.#sent = sent ? ChangeSet.fromJSON(sent) : undefined;
    buffer.#typed = ChangeSet.fromJSON(typed);
    return buffer;
  }

  toJSON(): BufferJson {
    return { stored: this.#stored, sent: this.#sent?.toJSON(), typed: this.#typed.toJSON() };
  }

  /** The text that the user sees. */
  get text() {
    return apply(this.#unsaved, normalize(this.#stored));
  }

  get hasEdits() {
    return !this.#unsaved.empty;
  }

  get #unsaved() {
    return this.#sent?.compose(this.#typed) ?? this.#typed;
  }

  type(changes: ChangeSet) {
    this.#typed = this.#typed.compose(minimize(changes, this.text));
  }

  /** Starts a save. If neither `confirm` nor `reject` follows, `receive` infers the outcome. */
  send() {
    this.#sent = this.#unsaved;
    this.#typed = ChangeSet.empty(this.#sent.newLength);
    return { base: this.#stored, ...toSplices(this.#stored, this.#sent) };
  }

  confirm() {
    if (this.#sent) this.#stored = toSplices(this.#stored, this.#sent).text;
    this.#sent = undefined;
  }

  reject() {
    this.#typed = this.#unsaved;
    this.#sent = undefined;
  }

  /**
   * Rebases the unsaved edits on the pod's text, and returns the changes to show.
   * `splices` lead from the previous stored text to this one, if the pod knows them.
   */
  receive(stored: string, splices?: Splice[]) {
    const after = normalize(stored);
    const isExact = splices && !this.#sent && !`${stored}${this.#stored}`.includes('\r');
    if (this.#sent && wasApplied(this.#sent, normalize(this.#stored), after)) this.confirm();
    else this.reject();
    const before = normalize(this.#stored);
    const exact = fromSplices(before, isExact ? splices : []);
    const theirs = apply(exact, before) === after ? exact : difference(before, after);
    const ours = this.#typed;
    this.#stored = stored;
    this.#typed = ours.map(theirs, true);
    return { changes: theirs.map(ours), overlaps: overlap(ours, theirs) };
  }
}

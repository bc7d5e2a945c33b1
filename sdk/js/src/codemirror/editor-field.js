// Presents an editor as a textarea, so that `bindText` saves, merges and retries for it.

/** @import { Splice } from '../index.js' */
import { ChangeSet, Text } from '@codemirror/state';
import { difference } from '../text.js';

export class EditorField extends EventTarget {
  localName = 'textarea';
  value = '';
  selectionEnd = 0;
  #show;
  #read;
  /** CodeMirror accepts no changes while it is being created or updated. */
  #isUpdating = false;
  #isCleared;

  /** @param {(changes: ChangeSet) => void} show @param {() => string} read */
  constructor(show, read) {
    super();
    this.#show = show;
    this.#read = read;
    this.#isCleared = read() === '';
    queueMicrotask(() => this.showChanges([]));
  }

  /**
   * Reports each range separately, so that the text between them is not rewritten.
   * @param {ChangeSet} changes
   */
  input(changes) {
    // The editor still shows a text from before the binding.
    if (!this.#isCleared) return;
    this.#isUpdating = true;
    changes.iterChanges((from, to, at, end, inserted) => {
      this.value = this.value.slice(0, at) + inserted + this.value.slice(at + to - from);
      this.selectionEnd = end;
      this.dispatchEvent(new Event('input'));
    });
    this.#isUpdating = false;
  }

  /**
   * Called after `value` was set. The splices lead there, unless the stored text has CR line ends
   * or the editor has unsaved text.
   * @param {Splice[]} splices
   */
  showChanges(splices) {
    if (this.#isUpdating) return queueMicrotask(() => void this.showChanges([]));
    this.#isCleared = true;
    const shown = this.#read();
    if (shown === this.value) return;
    const exact = compose(shown, splices);
    const fits = exact.apply(Text.of(shown.split('\n'))).toString() === this.value;
    this.#show(fits ? exact : compose(shown, difference(shown, this.value)));
  }
}

/** @param {string} text @param {Splice[]} splices */
function compose(text, splices) {
  return splices.reduce((all, { at, delete: length, insert }) => {
    const [from, to] = [at, at + length].map((position) => Math.min(position, all.newLength));
    return all.compose(ChangeSet.of({ from, to, insert }, all.newLength));
  }, ChangeSet.empty(text.length));
}

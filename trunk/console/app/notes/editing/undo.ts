// Keeps the undo history and the cursor of notes whose editor has closed.

import { historyField } from '@codemirror/commands';
import { EditorState, type Extension, Transaction } from '@codemirror/state';
import { type Address, keyOf } from '../address.ts';
import { difference } from './changes.ts';

/** Each one holds a copy of its text. */
const NOTES_MAX = 20;

const FIELDS = { history: historyField };

export class UndoStore {
  /** Least recently closed first. */
  #states = new Map<string, unknown>();

  keep(address: Address, state: EditorState) {
    this.#states.delete(keyOf(address));
    this.#states.set(keyOf(address), state.toJSON(FIELDS));
    for (const key of [...this.#states.keys()].slice(0, -NOTES_MAX)) this.#states.delete(key);
  }

  /** An editor's state for `text`. Undo leaves what has changed since the editor closed. */
  resume(address: Address, text: string, extensions: Extension) {
    const kept = this.#states.get(keyOf(address));
    if (!kept) {
      return EditorState.create({ doc: text, selection: { anchor: text.length }, extensions });
    }
    const state = EditorState.fromJSON(kept, { extensions }, FIELDS);
    const changes = difference(state.doc.toString(), text);
    return state.update({ changes, annotations: Transaction.addToHistory.of(false) }).state;
  }
}

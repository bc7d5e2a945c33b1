// Passes changes between an editor and the source that stores its text.

import { Annotation, Transaction } from '@codemirror/state';
import { ViewPlugin } from '@codemirror/view';

const fromSource = Annotation.define();
const REMOTE = [
  fromSource.of(true),
  Transaction.remote.of(true),
  Transaction.addToHistory.of(false),
];

/** @type {typeof import('./index.js').bindSource} */
export function bindSource(open) {
  return ViewPlugin.define((view) => {
    let isOpen = true;
    const source = open(
      // A filter that changed these would make the editor differ from the stored text.
      (changes) => isOpen && view.dispatch({ changes, annotations: REMOTE, filter: false }),
      () => view.state.doc.toString(),
    );
    return {
      update({ transactions }) {
        for (const one of transactions) {
          if (one.docChanged && !one.annotation(fromSource)) source.type(one.changes);
        }
      },
      destroy() {
        isOpen = false;
        source.close();
      },
    };
  });
}

// The CodeMirror 6 binding. `index.d.ts` documents it.

import { bindText } from '../field.js';
import { sharedCursors } from './cursors.js';
import { EditorField } from './editor-field.js';
import { bindSource } from './source.js';

export { bindSource, sharedCursors };

/** @type {typeof import('./index.js').collaborate} */
export function collaborate(ref, name, { presence, onError } = {}) {
  const text = bindSource((show, read) => {
    const field = new EditorField(show, read);
    const close = bindText(Object(field), ref, name, onError);
    return { type: (changes) => field.input(changes), close };
  });
  return presence ? [text, sharedCursors(presence)] : text;
}

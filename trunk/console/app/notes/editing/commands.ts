// Formatting commands, for keys and toolbar buttons.

import { startCompletion } from '@codemirror/autocomplete';
import { redo, redoDepth, undo, undoDepth } from '@codemirror/commands';
import { EditorSelection } from '@codemirror/state';
import type { Command } from '@codemirror/view';

const LINE_MARKER = /^(\s*)(#+ |[-*+] (?:\[.\] )?|\d+\. |)/;

/** Puts `marker` around each selection, or removes it. */
const wrap = (marker: string): Command => (view) => {
  const [{ state }, { length }] = [view, marker];
  const change = state.changeByRange(({ from, to }) => {
    const outside = [{ from: Math.max(from - length, 0), to: from }, { from: to, to: to + length }];
    const [isOpened, isClosed] = outside.map((it) => state.sliceDoc(it.from, it.to) === marker);
    const moved = (by: number) => EditorSelection.range(from + by, to + by);
    if (isOpened && isClosed) return { changes: outside, range: moved(-length) };
    if (isClosed && from === to) return { range: moved(length) };
    const changes = [from, to].map((at) => ({ from: at, insert: marker }));
    return { changes, range: moved(length) };
  });
  view.dispatch(change, { userEvent: 'input' });
  return true;
};

/** Starts each selected line with `marker`, or removes it. */
const prefix = (marker: string): Command => (view) => {
  const { doc, selection } = view.state;
  const [first, last] = [selection.main.from, selection.main.to].map((at) => doc.lineAt(at).number);
  const lines = Array.from({ length: last - first + 1 }, (_, at) => doc.line(first + at));
  const changes = view.state.changes(
    lines.map(({ from, text }) => {
      const [all, indent, old] = LINE_MARKER.exec(text) ?? ['', '', ''];
      const insert = old === marker ? '' : marker;
      return { from: from + indent.length, to: from + all.length, insert };
    }),
  );
  view.dispatch({ changes, selection: selection.map(changes, 1), userEvent: 'input' });
  return true;
};

const link: Command = (view) => {
  const { from, to } = view.state.selection.main;
  const changes = [{ from, insert: '[[' }, { from: to, insert: ']]' }];
  view.dispatch({ changes, selection: { anchor: to + 2 } });
  return startCompletion(view);
};

/** `depth` counts the steps that are available. The editor's keymap has their keys. */
export const HISTORY = [
  { label: 'Undo', icon: 'restore', run: undo, depth: undoDepth },
  { label: 'Redo', icon: 'redo', run: redo, depth: redoDepth },
] as const;

export const FORMATS = [
  { label: 'Checklist', icon: 'checklist', key: 'Mod-Enter', run: prefix('- [ ] ') },
  { label: 'List', icon: 'bullets', run: prefix('- ') },
  { label: 'Heading', icon: 'heading', run: prefix('## ') },
  { label: 'Bold', icon: 'bold', key: 'Mod-b', run: wrap('**') },
  { label: 'Italic', icon: 'italic', key: 'Mod-i', run: wrap('_') },
  { label: 'Link to a note', icon: 'brackets', run: link },
] as const;

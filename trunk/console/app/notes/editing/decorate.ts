// Decorates the lines of the editor that are on screen.

import { ensureSyntaxTree, syntaxTree } from '@codemirror/language';
import type { EditorState, Line, Range } from '@codemirror/state';
import { Decoration, type EditorView, ViewPlugin, type ViewUpdate } from '@codemirror/view';

type Decorate = (state: EditorState, line: Line) => Range<Decoration>[];

export function decorateLines(decorate: Decorate) {
  const rangesOf = ({ state, viewport }: EditorView) => {
    const [first, last] = [viewport.from, viewport.to].map((at) => state.doc.lineAt(at).number);
    const lines = Array.from({ length: last - first + 1 }, (_, at) => state.doc.line(first + at));
    return Decoration.set(lines.flatMap((line) => decorate(state, line)), true);
  };
  const create = (view: EditorView) => ({
    ranges: rangesOf(view),
    update({ viewportChanged, transactions }: ViewUpdate) {
      if (viewportChanged || transactions.length > 0) this.ranges = rangesOf(view);
    },
  });
  return ViewPlugin.define(create, { decorations: ({ ranges }) => ranges });
}

/** Whether the character at `position` is part of inline code or a code block. */
export function isCode(state: EditorState, position: number) {
  // The state's own tree may end early: in a long note, or if the parser ran out of time.
  const tree = ensureSyntaxTree(state, position + 1, Infinity) ?? syntaxTree(state);
  const cursor = tree.cursorAt(position, 1);
  do {
    if (/^(InlineCode|FencedCode|CodeBlock)$/.test(cursor.name)) return true;
  } while (cursor.parent());
  return false;
}

// Maps between the editor's scroll position and the lines of the source.

import { EditorView } from '@codemirror/view';
import { TOP, type Viewport, holdPosition } from '../position.ts';

export function viewportOf(view: EditorView): Viewport {
  const lineAt = (y: number) => {
    const { from, top, height } = view.lineBlockAtHeight(y - view.documentTop);
    const fraction = Math.min(Math.max(y - view.documentTop - top, 0) / height, 1);
    return view.state.doc.lineAt(from).number - 1 + fraction;
  };
  const isScrolled = view.documentTop < TOP && scrollY > 0;
  return { first: isScrolled ? lineAt(TOP) : undefined, last: lineAt(innerHeight) };
}

/** Shows these lines. A cursor outside them moves, or else the first key would scroll away. */
export function showViewport(view: EditorView, { first, last }: Viewport, signal: AbortSignal) {
  const lineOf = (line: number) =>
    view.state.doc.line(Math.min(Math.floor(line) + 1, view.state.doc.lines));
  const cursor = view.state.doc.lineAt(view.state.selection.main.head).number - 1;
  const top = Math.ceil(first ?? 0);
  if (cursor < top || cursor > last) view.dispatch({ selection: { anchor: lineOf(top).to } });
  if (first === undefined) return scrollTo(0, 0);
  const scroll = () => {
    const { from, length } = lineOf(first);
    const position = from + Math.floor(length * (first % 1));
    view.dispatch({ effects: EditorView.scrollIntoView(position, { y: 'start', yMargin: 0 }) });
  };
  holdPosition(view.dom, scroll, signal);
}

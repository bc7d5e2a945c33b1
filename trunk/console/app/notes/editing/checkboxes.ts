// Shows the markers of checklist items as checkboxes.

import type { Range } from '@codemirror/state';
import { Decoration, type DecorationSet, EditorView, WidgetType } from '@codemirror/view';
import { BOX } from '../markdown/scan.ts';
import { decorateLines, isCode } from './decorate.ts';

/** Groups: what stays visible, the bullet, and the mark in the box. */
const TASK = new RegExp(`^([\\s>]*(?:\\d+[.)] +|(?=[-*+] )))([-*+] +|(?<=[.)] +))${BOX.source} `);

const DONE = Decoration.mark({ class: 'cm-done' });

class Checkbox extends WidgetType {
  readonly isDone: boolean;
  readonly label: string;

  constructor(isDone: boolean, label: string) {
    super();
    this.isDone = isDone;
    this.label = label;
  }

  override eq({ isDone, label }: Checkbox) {
    return isDone === this.isDone && label === this.label;
  }

  toDOM(view: EditorView) {
    const element = Object.assign(document.createElement('label'), { className: 'cm-task' });
    const input = element.appendChild(document.createElement('input'));
    Object.assign(input, { type: 'checkbox', tabIndex: -1 });
    // The cursor stays where it is, and a phone does not open its keyboard.
    element.addEventListener('mousedown', (event) => event.preventDefault());
    input.addEventListener('change', () => setTaskAt(view, view.posAtDOM(element), input.checked));
    this.updateDOM(element);
    return element;
  }

  override updateDOM(element: HTMLElement) {
    const input = element.querySelector('input');
    if (!input) return false;
    input.checked = this.isDone;
    input.setAttribute('aria-label', this.label.trim() || 'Empty item');
    return true;
  }
}

function setTaskAt(view: EditorView, position: number, isDone?: boolean) {
  const line = view.state.doc.lineAt(position);
  const match = TASK.exec(line.text);
  if (!match) return false;
  const [mark, to] = [match[3], line.from + match[0].length - '] '.length];
  const insert = (isDone ?? !mark.trim()) ? 'x' : ' ';
  view.dispatch({ changes: { from: to - mark.length, to, insert }, userEvent: 'input.tick' });
  return true;
}

/** Ticks or clears the item at the cursor. */
export const toggleTask = (view: EditorView) => setTaskAt(view, view.state.selection.main.head);

const boxes = decorateLines((state, line) => {
  const match = TASK.exec(line.text);
  if (!match) return [];
  const [all, visible, , mark] = match;
  const [from, to, isDone] = [line.from + visible.length, line.from + all.length, !!mark.trim()];
  if (isCode(state, from)) return [];
  const widget = new Checkbox(isDone, line.text.slice(all.length));
  const ranges: Range<Decoration>[] = [Decoration.replace({ widget }).range(from, to)];
  return isDone && to < line.to ? [...ranges, DONE.range(to, line.to)] : ranges;
});

const withoutMarks = (all: DecorationSet) => all.update({ filter: (_, __, it) => it !== DONE });

export const checkboxes = [
  boxes,
  // The cursor steps over a checkbox, and Backspace removes all of its marker.
  EditorView.atomicRanges.of((view) => withoutMarks(view.plugin(boxes)?.ranges ?? Decoration.none)),
];

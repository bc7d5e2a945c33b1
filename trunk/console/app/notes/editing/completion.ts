// Completes note names after `[[` and tags after `#`.

import { type CompletionContext, autocompletion } from '@codemirror/autocomplete';
import type { EditorView } from '@codemirror/view';
import { fold, folderOf, stemOf } from '../catalog/entry.ts';
import type { LinkIndex, Origin } from '../catalog/links.ts';

const OPTIONS_MAX = 30;

export const completion = (index: LinkIndex, origin: () => Origin) =>
  autocompletion({
    icons: false,
    override: [(context) => notes(context, index, origin()), (context) => tags(context, index)],
  });

function notes(context: CompletionContext, index: LinkIndex, origin: Origin) {
  const typed = context.matchBefore(/\[\[[^[\]|#]*/);
  if (!typed) return null;
  const wanted = fold(typed.text.slice(2));
  const matches = index.entries.flatMap((entry) => {
    if (!index.canLink(origin, entry)) return [];
    const names = [entry.title, stemOf(entry.file), ...entry.aliases];
    const label = names.find((name) => name && fold(name).includes(wanted));
    if (!label) return [];
    const rank = Number(fold(label).startsWith(wanted)) + Number(fold(label) === wanted);
    return [{ entry, label, rank }];
  });
  matches.sort((a, b) => b.rank - a.rank || b.entry.editedMs - a.entry.editedMs);
  const options = matches.slice(0, OPTIONS_MAX).map(({ entry, label }) => ({
    label,
    detail: folderOf(entry.file),
    apply(view: EditorView, _option: unknown, from: number, to: number) {
      const name = index.nameFor(origin, entry);
      const insert = name === label ? `${name}]]` : `${name}|${label.replace(/[[\]]/g, '')}]]`;
      const rest = /^[^[\]]*\]\]/.exec(view.state.sliceDoc(to, view.state.doc.lineAt(to).to));
      const changes = { from, to: to + (rest?.[0].length ?? 0), insert };
      const selection = { anchor: from + insert.length };
      view.dispatch({ changes, selection, userEvent: 'input.complete' });
    },
  }));
  return { from: typed.from + 2, options, filter: false };
}

function tags(context: CompletionContext, index: LinkIndex) {
  const typed = context.matchBefore(/\S+/);
  if (!typed || !/^#[^#]/.test(typed.text)) return null;
  const wanted = fold(typed.text.slice(1));
  const known = [...new Set(index.entries.flatMap((entry) => entry.tags))];
  // Enter after a complete tag starts a new line.
  if (known.includes(wanted)) return null;
  const options = known.filter((tag) => tag.startsWith(wanted)).map((label) => ({ label }));
  return { from: typed.from + 1, options };
}

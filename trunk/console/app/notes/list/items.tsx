// Rows of notes.

import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { Icon, Time } from '../../components/blocks.tsx';
import { joinPath } from '../../files/names.ts';
import { SharedMark } from '../../share/mark.tsx';
import { noteHref } from '../address.ts';
import { type Entry, homeOf } from '../catalog/entry.ts';
import { folderShown } from '../catalog/views.ts';
import { excerpt } from '../markdown/plain.ts';
import { useWorkspace } from '../workspace.ts';

const PAGE = 40;

export const NoteItem = ({ note, isCurrent }: { note: Entry; isCurrent?: boolean }) => (
  <a class="item" href={noteHref(note)} aria-current={isCurrent || undefined}>
    <NoteSummary note={note} />
  </a>
);

export function NoteSummary({ note }: { note: Entry }) {
  const { places, vaults } = useWorkspace().catalog;
  const text = useMemo(() => excerpt(note.start, note.title), [note]);
  const folder = joinPath(vaults.get(homeOf(note).vault ?? '')?.name ?? '', folderShown(note));
  return (
    <div class="grow">
      <strong class="clip">{note.title || 'Untitled'}</strong>
      <small class="clip">{text.slice(0, 120)}</small>
      <small class="note-facts">
        {note.isPinned && <span role="img" aria-label="Pinned"><Icon name="pin" /></span>}
        {note.editedMs > 0 && <Time ms={note.editedMs} />}
        {folder && <span class="clip"><Icon name="folder" /> {folder}</span>}
        <SharedMark space={places.get(note.space)?.space} />
      </small>
    </div>
  );
}

/** Renders more items as the user scrolls towards the end. */
export function Paged<T>(props: { items: T[]; children: (item: T) => ComponentChildren }) {
  const [shown, setShown] = useState(PAGE);
  const end = useRef<HTMLButtonElement>(null);
  const [hasMore, more] = [props.items.length > shown, () => setShown(shown + PAGE)];
  useEffect(() => {
    const observer = new IntersectionObserver((all) => all.at(-1)?.isIntersecting && more());
    if (end.current) observer.observe(end.current);
    return () => observer.disconnect();
  }, [shown, hasMore]);
  return (
    <>
      {props.items.slice(0, shown).map(props.children)}
      {hasMore && <button ref={end} class="button quiet" onClick={more}>Show more</button>}
    </>
  );
}

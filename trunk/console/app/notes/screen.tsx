// Notes: the list beside the open note. A phone shows one of them at a time.

import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { Empty } from '../components/blocks.tsx';
import { useAbortable, usePod, useRoute } from '../hooks/pod.ts';
import { href } from '../ui/route.js';
import { addressIn, keyOf, newNoteId } from './address.ts';
import { NoteList } from './list/list.tsx';
import { Note } from './note.tsx';
import { useWorkspace } from './workspace.ts';
import './notes.css';

export function Notes() {
  const [{ monitor }, { params }, workspace] = [usePod(), useRoute(), useWorkspace()];
  useAbortable((signal) => workspace.catalog.follow(monitor, signal), []);
  const [address, isNew] = [addressIn(params), params.get('mode') === 'new'];
  useLayoutEffect(() => {
    if (!isNew || address) return;
    location.replace(`${location.hash}&id=${newNoteId(params.get('vault'))}`);
  }, [params]);
  // The list keeps its folder or tag while a note is open.
  const view = useRef<Record<string, string>>({});
  if (!address && !isNew) view.current = Object.fromEntries(params);
  const newIn = isNew ? (params.get('folder') ?? '') : undefined;
  const key = address && keyOf(address);
  const session = useMemo(() => address && workspace.open({ address, newIn }), [key]);
  return (
    <div class={`split notes${session ? ' chosen' : ''}`}>
      <NoteList view={view.current} current={key} />
      <div class="detail">
        {session ? (
          <Note key={session.id} back={href('notes', view.current)} {...{ session, params }} />
        ) : (
          <Empty icon="notes" title="No note open" detail="Choose a note, or write a new one." />
        )}
      </div>
    </div>
  );
}

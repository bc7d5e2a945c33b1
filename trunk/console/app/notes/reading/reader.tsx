// A note for reading, and the notes that link to it.

import { useEffect, useMemo, useState } from 'preact/hooks';
import { Notice } from '../../components/blocks.tsx';
import { type Address, keyOf } from '../address.ts';
import { type Entry, asTexts } from '../catalog/entry.ts';
import { Checklist } from '../checklist.tsx';
import type { NoteSession } from '../editing/session.ts';
import { NoteItem, Paged } from '../list/items.tsx';
import { withoutTitle } from '../markdown/plain.ts';
import { parseMarkdown } from '../markdown/tree.ts';
import type { Handover } from '../position.ts';
import { Properties } from '../properties/properties.tsx';
import { writtenTags } from '../properties/save.ts';
import { useCatalog } from '../workspace.ts';
import { TagLink, scrollToSection } from './link.tsx';
import { Markdown } from './markdown.tsx';
import { useReaderPosition } from './position.ts';

type Props = { session: NoteSession; section: string | null; handover: Handover };

export function Reader({ session, section, handover }: Props) {
  const article = useReaderPosition(handover);
  const { text, title, fields } = session;
  const nodes = useMemo(() => withoutTitle(parseMarkdown(text), title), [text, title]);
  const written = writtenTags(fields);
  const otherTags = asTexts(fields.tags).filter((tag) => !written.includes(tag));
  useEffect(() => void (section && scrollToSection(section)), [section]);
  return (
    <>
      <h2 class="note-title" dir="auto">{title || 'Untitled'}</h2>
      <div class="actions">{otherTags.map((tag) => <TagLink tag={tag} />)}</div>
      <Properties session={session} />
      {!session.hasText && <Notice tone="plain">The text is too long to show, or not text.</Notice>}
      <article ref={article} class="prose" dir="auto">
        <Markdown nodes={nodes} />
        <Checklist session={session} />
      </article>
    </>
  );
}

export function Backlinks({ address }: { address: Address }) {
  const { index, revision } = useCatalog();
  const key = keyOf(address);
  const [notes, setNotes] = useState<Entry[]>([]);
  // This visits every note, so it waits until the text is on screen.
  useEffect(() => {
    setNotes(index.backlinks(address).map(({ entry }) => entry).filter((it) => keyOf(it) !== key));
  }, [key, revision]);
  if (notes.length === 0) return null;
  return (
    <nav class="note-section" aria-label="Links to this note">
      <h3>Links to this note</h3>
      <Paged items={notes}>{(note) => <NoteItem key={keyOf(note)} note={note} />}</Paged>
    </nav>
  );
}

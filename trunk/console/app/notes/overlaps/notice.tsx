// Asks the user to review the words that a merge has joined, and repairs doubled checkboxes.

import { useEffect, useState } from 'preact/hooks';
import { Notice } from '../../components/blocks.tsx';
import { Button } from '../../components/controls.tsx';
import { refOf } from '../address.ts';
import type { NoteSession } from '../editing/session.ts';
import { type Overlap, repairBox } from './find.ts';
import { readOverlaps } from './read.ts';

/** Reading the history is costly, so it waits until the text stops changing. */
const QUIET_MS = 700;

export function Overlaps({ session }: { session: NoteSession }) {
  const { text, hasEdits, document, address } = session;
  const [found, setFound] = useState<Overlap[]>([]);
  const [hasFailed, setFailed] = useState(false);
  const check = async () => {
    const all = await readOverlaps(session.backend, refOf(address), text);
    setFailed(false);
    if (all.length === 0 || session.text !== text) return;
    const words = all.filter((it) => repairBox(it).length === 0);
    // Any edit counts as a review of the words, so the boxes wait for those.
    if (words.length > 0) setFound(words);
    else await session.edit(all.flatMap(repairBox));
  };
  const isSettled = document !== null && !hasEdits && !session.error && session.place?.writable;
  useEffect(() => {
    if (!isSettled) return;
    const timer = setTimeout(() => check().catch(() => setFailed(true)), QUIET_MS);
    return () => clearTimeout(timer);
  }, [text, isSettled]);
  const open = found.filter(({ word }) => text.includes(word));
  if (open.length === 0) {
    return hasFailed ? <small>This note could not be checked for overlapping edits.</small> : null;
  }
  const by = address.space ? 'by' : 'on';
  const sources = ({ wordings }: Overlap) =>
    wordings.map((it) => `“${it.text}” ${by} ${it.device}`).join(' and ');
  return (
    <Notice tone="warn">
      <p>Two edits changed the same words, and both were kept. Check this text:</p>
      <ul>{open.map((it) => <li><strong>{it.word}</strong> joins {sources(it)}</li>)}</ul>
      <Button onClick={() => setFound([])}>Hide</Button>
    </Notice>
  );
}

// Shares a vault's note in place: the space gets a copy, and a pod merges the two texts.

import { OWN_APP, findDocument } from '../model/documents.js';
import { attachmentsOf, fieldsOf, titleOf } from '../model/values.js';
import { asText } from '../notes/catalog/entry.ts';
import type { Fields } from '../types.js';
import { copyAttachments, copyDocument, deleteMoved, moveDocument, readFields } from './move.ts';
import type { Place } from './places.ts';
import { type Share, isOfNote, listShares, startShare, stopShares } from './shares.ts';

const MERGE_TIMEOUT_MS = 30_000;
const MERGE_POLL_MS = 250;

const textsOf = ({ frontMatter, body }: Fields) => ({
  frontMatter: asText(frontMatter),
  body: asText(body),
});

/** Returns the path of the copy. */
export async function shareInPlace(from: Place, to: Place, note: string) {
  const [fields, space] = [await readFields(from, note), to.space?.id ?? ''];
  const earlier = (await listShares(from.backend)).filter((it) => isOfNote(it, note));
  await stopShares(from.backend, earlier.filter((it) => it.space === space));
  const copy = await copyDocument(from, to, note, fields);
  const source = { kind: 'note', note, copy } as const;
  await startShare(from.backend, { title: titleOf(fields, 'Untitled'), space, source }, textsOf(fields));
  return copy;
}

/** Deletes the copy once the private note has its text and attachments. Returns that note's path. */
export async function withdrawNote(from: Place, to: Place, share: Share, copy: string) {
  const note = share.source.kind === 'note' ? share.source.note : copy;
  if (!(await findDocument(to.backend, { app: OWN_APP, path: note }))) {
    await stopShares(to.backend, [share]);
    return moveDocument(from, to, copy);
  }
  for (const deadline = Date.now() + MERGE_TIMEOUT_MS; ; ) {
    const [shared, own] = [await readFields(from, copy), await readFields(to, note)];
    if (JSON.stringify(textsOf(shared)) === JSON.stringify(textsOf(own))) {
      const added = addedAttachments(shared, own);
      if (added.length > 0) {
        const { attachments } = await copyAttachments(from, to, copy, { attachments: added });
        const fields = { attachments: { $arrayUnion: attachments } };
        await to.backend.call('data.update', { path: note, fields });
      }
      await deleteMoved(from, to, copy, shared);
      await stopShares(to.backend, [share]);
      return note;
    }
    if (Date.now() > deadline) {
      throw new Error('The latest edits have not reached your file. Try again while your computer is online.');
    }
    await new Promise((resolve) => setTimeout(resolve, MERGE_POLL_MS));
  }
}

/** Those added in the space, without the fields that would choose their place in the vault. */
function addedAttachments(shared: Fields, own: Fields) {
  const keyOf = (entry: Fields) => JSON.stringify([entry.target, attachmentsOf(entry).map((it) => it.name), entry.bytes]);
  const entries = ({ attachments = [] }: Fields) => [attachments].flat().map(fieldsOf);
  const known = new Set(entries(own).map(keyOf));
  return entries(shared)
    .filter((entry) => !known.has(keyOf(entry)))
    .map((entry) => Object.fromEntries(Object.entries(entry).filter(([name]) => !['path', 'version'].includes(name))));
}

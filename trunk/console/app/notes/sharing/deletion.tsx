// Deletes a note that is shared in place on both sides, and says what a deletion leaves visible.

import { Notice } from '../../components/blocks.tsx';
import { useLoad } from '../../hooks/load.ts';
import { usePod } from '../../hooks/pod.ts';
import { findDocument } from '../../model/documents.js';
import { fieldsOf, titleOf } from '../../model/values.js';
import { listText, otherReaders } from '../../share/people.ts';
import { placeOf } from '../../share/places.ts';
import { startShare, stopShares } from '../../share/shares.ts';
import { HAS_ORIGINAL } from '../../share/vault-note.ts';
import { undeleteDocuments } from '../../trash/undo.ts';
import type { Backend, Context } from '../../types.js';
import { type Address, keyOf, refOf } from '../address.ts';
import { asText } from '../catalog/entry.ts';
import { listVaults, vaultOf } from '../vault.ts';
import { linksTo } from './links.ts';
import { listNoteShares, mergedTexts } from './pairs.ts';

const isAmong = (notes: Address[], note: Address) => notes.some((it) => keyOf(it) === keyOf(note));

/** Deletes notes of one place. The user's originals go with their shared copies. */
export async function deletionOf({ backend }: Context, notes: Address[], deleteAll: (notes: Address[]) => Promise<unknown>) {
  const shares = [];
  for (const share of await listNoteShares(backend)) {
    // Notes lists a stalled share's original as a note of its own, which may have other edits.
    if (!isAmong(notes, share.copy) || share.state === 'stalled') continue;
    const original = await findDocument(backend, refOf(share.original));
    if (original) shares.push({ ...share, fields: fieldsOf(original.fields), texts: await mergedTexts(backend, share) });
  }
  const [ended, vaults] = [shares, shares.length > 0 ? await listVaults(backend) : []];
  const originals = ended.map(({ original }) => original);
  const describe = ({ original, fields }: (typeof ended)[number]) => {
    const vault = vaultOf(original.path, fields, vaults);
    return vault ? `your file ${asText(fields.path)} in “${vault.name}”` : `your original of ${titleOf(fields, 'Untitled')}`;
  };
  return {
    notes: [...notes, ...originals],
    warning: ended.length > 0 ? `This also deletes ${listText(ended.map(describe))}.` : undefined,
    async remove() {
      await deleteAll([...notes, ...originals]);
      await stopShares(backend, ended);
    },
    async undo() {
      await undeleteDocuments(backend, originals.map(refOf));
      await undeleteDocuments(backend, notes.map(refOf), notes[0].space);
      for (const { title, space, source, include, texts } of ended) {
        await startShare(backend, { title, space, source, include }, texts);
      }
    },
  };
}

/** One sentence for each counterpart of `notes` that deleting them leaves. */
export async function whatStays(backend: Backend, notes: Address[]) {
  const [shares, sentences] = [await listNoteShares(backend), new Set<string>()];
  for (const { title, original, copy } of shares) {
    const [deletesOriginal, deletesCopy] = [isAmong(notes, original), isAmong(notes, copy)];
    if (deletesOriginal === deletesCopy) continue;
    const other = deletesCopy ? original : copy;
    const place = await placeOf(backend, deletesCopy ? undefined : copy.space).catch(() => undefined);
    if (place && !(await findDocument(place.backend, refOf(other)))) continue;
    const readers = (place?.space && listText(otherReaders(place.space))) || 'the members of its space';
    sentences.add(deletesCopy ? `Your private original of ${title} stays.` : `The shared copy of ${title} stays visible to ${readers}.`);
  }
  const unowned = notes.filter((note) => note.space && !shares.some(({ copy }) => keyOf(copy) === keyOf(note)));
  const place = unowned.length > 0 && (await placeOf(backend, unowned[0].space));
  for (const note of unowned) {
    const fields = fieldsOf(place && (await findDocument(place.backend, refOf(note)))?.fields);
    if (fields[HAS_ORIGINAL] === true) sentences.add('The person who shared it keeps their private original.');
  }
  return [...sentences];
}

/** Listing links asks the cloud peer, so the dialog does not wait for it. */
export function SnapshotNotice({ notes }: { notes: Address[] }) {
  const { backend } = usePod();
  const { value = [] } = useLoad(() => linksTo(backend, notes), []);
  const titles = value.filter(({ snapshot }) => snapshot).map(({ title }) => `“${title}”`);
  if (titles.length === 0) return null;
  return <Notice tone="warn">Anyone with your link {listText(titles)} still sees it, until you revoke that under Links.</Notice>;
}

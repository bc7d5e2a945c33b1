// Shares a private note, and withdraws it. A note of a vault is shared in place: the space gets a
// copy, and a pod merges the two texts. So is any note that moving would deprive of something.

import { readAttachments, storeAttachment } from '../data/attachments.js';
import { OWN_APP, findDocument } from '../model/documents.js';
import { capitalize } from '../model/format.js';
import { attachmentsOf, fieldsOf, titleOf } from '../model/values.js';
import { asText } from '../notes/catalog/entry.ts';
import { propertiesOf } from '../notes/properties/front-matter.ts';
import { saveProperty } from '../notes/properties/save.ts';
import { type Plan, entriesOf, originOf, prepareCopy } from '../notes/sharing/copy.ts';
import type { LinkMover } from '../notes/sharing/links.ts';
import { mergedTexts } from '../notes/sharing/pairs.ts';
import type { Fields } from '../types.js';
import { createCopy, deleteMoved, moveDocument, readFields } from './move.ts';
import type { Place } from './places.ts';
import { type Share, isOfCopy, isOfNote, listShares, startShare, stopShares } from './shares.ts';

/** Marks a shared note whose deletion leaves a private original. */
export const HAS_ORIGINAL = 'hasOriginal';

const MERGE_TIMEOUT_MS = 30_000;
const MERGE_POLL_MS = 250;

/** The fields that the merge does not carry, and that the original takes from its copy at the end. */
const UNMERGED = ['items', 'pinned'];

const textsOf = (fields: Fields, names: string[]) => Object.fromEntries(names.map((name) => [name, asText(fields[name])]));

/**
 * Returns the path of the copy, and the attachments that could not be cleaned. The original is
 * kept if it `isFile` of a vault, if it `stays` for a link, or if the copy lacks anything.
 */
export async function shareNote(from: Place, to: Place, plan: Plan, { isFile, stays }: { isFile: boolean; stays: boolean }) {
  const [{ note, fields, include }, space] = [plan, to.space?.id ?? ''];
  const { copy: copied, refused, canMerge, isWhole } = await prepareCopy(from, to, plan);
  const title = titleOf(fields, 'Untitled');
  if (isFile && !canMerge) throw new Error(`“${title}” has hidden text. Include it, or remove it from the note first.`);
  if (isWhole && !isFile && !stays) {
    const copy = await createCopy(to, note, copied);
    await deleteMoved(from, to, note, fields);
    return { copy, refused };
  }
  const earlier = (await listShares(from.backend)).filter((it) => isOfNote(it, note));
  await stopShares(from.backend, earlier.filter((it) => it.space === space));
  const copy = await createCopy(to, note, { ...copied, [HAS_ORIGINAL]: true });
  const texts = textsOf(fields, include.includes('properties') ? ['frontMatter', 'body'] : ['body']);
  if (canMerge) await startShare(from.backend, { title, space, source: { kind: 'note', note, copy }, include: plan.list.include }, texts);
  return { copy, refused };
}

/** Makes a shared document private, and returns its path. */
export async function withdrawNote(from: Place, to: Place, copy: string, links: LinkMover) {
  const address = { path: copy, space: from.space?.id ?? '' };
  const share = (await listShares(to.backend)).find((it) => isOfCopy(it, address.space, copy));
  const note = share?.source.kind === 'note' && share.source.note;
  if (!note || !(await findDocument(to.backend, { app: OWN_APP, path: note }))) {
    await stopShares(to.backend, share ? [share] : []);
    return moveDocument(from, to, copy, async (path) => {
      if (copy.startsWith('notes/')) await to.backend.call('data.update', { path, fields: { [HAS_ORIGINAL]: { $delete: true } } });
      await links.move(address, path, () => true);
    });
  }
  const { shared, own, hasSameText } = await whenMerged(from, to, share, [copy, note]);
  await returnAttachments(from, to, [copy, note], addedAttachments(shared, own));
  await returnFields(to, note, shared, own);
  // The original may have properties, locations and attachments that the copy lacks.
  const copied = new Set(entriesOf(shared).map(originOf));
  const hasSameFiles = entriesOf(own).every((entry) => copied.has(originOf(entry)));
  await links.move(address, note, ({ include = [] }) => hasSameText && hasSameFiles && include.length === 0);
  await deleteMoved(from, to, copy, shared);
  await stopShares(to.backend, [share]);
  return note;
}

/** Reads both notes once the original has every edit of the copy. */
async function whenMerged(from: Place, to: Place, share: Share, [copy, note]: string[]) {
  for (const deadline = Date.now() + MERGE_TIMEOUT_MS; ; ) {
    const base = await mergedTexts(to.backend, share);
    const names = Object.keys(base).length > 0 ? Object.keys(base) : ['frontMatter', 'body'];
    const [shared, own] = [await readFields(from, copy), await readFields(to, note)];
    const [sharedTexts, ownTexts] = [shared, own].map((fields) => JSON.stringify(textsOf(fields, names)));
    const hasSameText = sharedTexts === ownTexts;
    if (hasSameText || sharedTexts === JSON.stringify(base)) return { shared, own, hasSameText };
    // An account without a computer has no pod that would merge.
    if (!share.state && !to.backend.methods.has('folder.list') && ownTexts === JSON.stringify(base)) {
      await to.backend.call('data.update', { path: note, fields: textsOf(shared, names) });
    }
    if (Date.now() > deadline) {
      const advice = share.problem ? `${capitalize(share.problem)}.` : 'Try again while your computer is online.';
      throw new Error(`The latest edits have not reached your file. ${advice}`);
    }
    await new Promise((resolve) => setTimeout(resolve, MERGE_POLL_MS));
  }
}

/** The entries that were attached in the space. */
function addedAttachments(shared: Fields, own: Fields) {
  const known = new Set(entriesOf(own).map(originOf));
  const isCopied = (entry: Fields) => entry.copiedFrom || entry.version || known.has(originOf(entry));
  return entriesOf(shared).filter((entry) => !isCopied(entry) && attachmentsOf(entry).length > 0);
}

async function returnAttachments(from: Place, to: Place, [copy, note]: string[], added: Fields[]) {
  if (added.length === 0) return;
  const files = added.map((entry) => attachmentsOf(entry)[0]);
  const contents = await readAttachments(from.backend, { app: OWN_APP, path: copy }, files);
  const entries = [];
  for (const [at, { name, type, bytes, target }] of files.entries()) {
    const content = contents[at];
    if (!content) throw new Error(`${name} is not on this device. Connect a device that has it.`);
    const { reference, sha256, mediaType } = await storeAttachment(to.backend, new File([content], name, { type }));
    // A member must not choose a place in the vault, except the one that Notes derives from the bytes.
    const isDerived = new RegExp(`^attachments/${sha256.slice(0, 8)}-[^/]+$`).test(asText(target));
    entries.push({ name, path: isDerived ? target : undefined, target, mediaType, bytes, content: reference });
  }
  // These links now lead to the attachments themselves, and to no private file.
  const paths = entries.flatMap(({ path }) => path ?? []);
  const fields = { attachments: { $arrayUnion: entries }, ...(paths.length > 0 && { receivedTargets: { $arrayRemove: paths } }) };
  await to.backend.call('data.update', { path: note, fields });
}

/** Gives the original what was added to its copy outside the merged text. */
async function returnFields({ backend }: Place, note: string, shared: Fields, own: Fields) {
  // A vault takes the title from the file.
  const names = [...UNMERGED, ...('vault' in own ? [] : ['title'])];
  const changed = names.filter((name) => name in shared && JSON.stringify(shared[name]) !== JSON.stringify(own[name]));
  const fields = Object.fromEntries(changed.map((name) => [name, shared[name]]));
  if (changed.length > 0) await backend.call('data.update', { path: note, fields });
  const known = fieldsOf(propertiesOf(own).values);
  for (const [name, value] of Object.entries(shared.frontMatter ? propertiesOf(shared).values : {})) {
    if (!(name in known)) await saveProperty(backend, { app: OWN_APP, path: note }, name, value);
  }
}

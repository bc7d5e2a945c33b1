// Makes the copy of a private note that a space gets: only what `files.outgoing` lists, as cleaned
// by `files.copy`.

import { attachmentsOf, fieldsOf } from '../../model/values.js';
import type { Include, List } from '../../share/copy-files.ts';
import { readFields } from '../../share/move.ts';
import type { Place } from '../../share/places.ts';
import type { Fields } from '../../types.js';
import { asText, asTexts } from '../catalog/entry.ts';
import { writtenTags } from '../properties/save.ts';

/** What the owner approves for one note. */
export interface Plan {
  note: string;
  fields: Fields;
  include: Include[];
  list: List;
}

/** A listed attachment, and its entry in the note. */
export type Listed = { file: List['files'][number]; entry: Fields };

export const entriesOf = ({ attachments = [] }: Fields) => [attachments].flat().map(fieldsOf);

/** Equal for an entry of a private note's `attachments`, and for its copy in a space. */
export function originOf(entry: Fields) {
  const [file] = attachmentsOf(entry);
  return asText(entry.copiedFrom) || JSON.stringify([entry.target, file?.name, file?.bytes, entry.version]);
}

export async function planNote(from: Place, note: string, include: Include[]): Promise<Plan> {
  const fields = await readFields(from, note);
  const list = await from.backend.call('files.outgoing', { source: { kind: 'note', note }, include });
  if (list.files.length === 0) throw new Error('A note in a hidden folder cannot be shared.');
  // Imports from other apps have properties that are not in the text.
  const isInText = (name: string) => asText(fields.body).includes(`${name}::`);
  const hasLabels = asTexts(fields.tags).some((tag) => !writtenTags(fields).includes(tag));
  const hasOthers = hasLabels || !Object.keys(fieldsOf(fields.properties)).every(isInText);
  if (hasOthers && ![...include, ...list.removed].includes('properties')) list.removed.push('properties');
  return { note, fields, include, list };
}

/** What must be included before the text can merge both ways. Front matter can stay out of that. */
export const blocksMerging = ({ list, fields }: Plan) =>
  list.removed.filter((kind) => kind === 'comments' || (!fields.frontMatter && /^(---|\+\+\+)/.test(asText(fields.body))));

export function listedAttachments({ list, fields }: Plan): Listed[] {
  const unused = entriesOf(fields);
  return list.files.slice(1).map((file) => {
    const at = unused.findIndex(
      (entry) => (entry.target || null) === (file.target ?? null) && attachmentsOf(entry).at(0)?.bytes === file.bytes,
    );
    return { file, entry: at < 0 ? {} : unused.splice(at, 1)[0] };
  });
}

const request = (to: Place, { note, include, list }: Plan) =>
  ({ source: { kind: 'note', note }, include, digest: list.digest, to_space: to.space?.id }) as const;

/** Stores attachments in `to`. `refused` names those that cannot be cleaned, with the reason. */
export async function copyListed(from: Place, to: Place, plan: Plan, listed: Listed[]) {
  const items = listed.map(({ file }) => ({ path: file.path }));
  const { copies } = items.length > 0 ? await from.backend.call('files.copy', { ...request(to, plan), items }) : { copies: [] };
  const refused = copies.flatMap((copy, at) => (copy.refused ? `${items[at].path} (${copy.refused})` : []));
  const entries = copies.flatMap(({ reference: content, bytes }, at): Fields[] => {
    if (!content) return [];
    const { file, entry } = listed[at];
    // The path of a vault's file would show its private directories.
    const path = entry.version ? undefined : entry.path;
    const [{ name, type: mediaType }] = attachmentsOf(content);
    return [{ name, path, target: file.target ?? undefined, mediaType, bytes, content, copiedFrom: originOf(entry) }];
  });
  return { entries, refused, isCleaned: copies.some((copy) => copy.is_cleaned) };
}

/**
 * The fields of the copy. `isWhole` tells that nothing stays behind, and `canMerge` that the text
 * is unchanged.
 */
export async function prepareCopy(from: Place, to: Place, plan: Plan) {
  const { fields, include, list } = plan;
  const { attachments, frontMatter, properties, links, ...others } = fields;
  const isStored = attachmentsOf(fields.body).length > 0;
  const items = [{ path: list.files[0].path, as_text: !isStored }];
  const [note] = (await from.backend.call('files.copy', { ...request(to, plan), items })).copies;
  if (note.refused) throw new Error(`“${list.title}” cannot be shared: ${note.refused}.`);
  const hasProperties = include.includes('properties');
  const [front, body] = [asText(frontMatter), asText(fields.body)];
  const text = (note.text ?? '').replace(/^\uFEFF/, '');
  const cleaned = text.startsWith(front) ? text.slice(front.length) : text;
  // A checklist from Keep follows the text.
  const canMerge = !isStored && cleaned.startsWith(body);
  const { entries, refused, isCleaned } = await copyListed(from, to, plan, listedAttachments(plan));
  const plain = Object.entries(others).filter(([, value]) => attachmentsOf(value).length === 0);
  const copy: Fields = {
    ...Object.fromEntries(plain),
    ...(hasProperties && { frontMatter, properties }),
    ...(list.removed.length === 0 && { links }),
    ...(entries.length > 0 && { attachments: entries }),
    body: isStored ? note.reference : canMerge ? body : cleaned,
    ...(!isStored && !canMerge && { items: undefined }),
  };
  // A tag that no text has, such as a label from Keep, is a property.
  const mayLeave = (tag: string) => writtenTags(copy).includes(tag) || (hasProperties && !writtenTags(fields).includes(tag));
  if (copy.tags) copy.tags = asTexts(copy.tags).filter(mayLeave);
  const hasAllFiles = !isCleaned && attachmentsOf(copy).length === attachmentsOf({ ...others, attachments }).length;
  return { copy, refused, canMerge, isWhole: hasAllFiles && !note.is_cleaned && list.removed.length === 0 };
}

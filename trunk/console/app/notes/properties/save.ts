// Writes properties and tags.

import { fieldPath, fieldsOf } from '../../model/values.js';
import type { Backend, Fields, Ref } from '../../types.js';
import { asText, asTexts } from '../catalog/entry.ts';
import { tagsIn } from '../markdown/scan.ts';
import { propertiesOf, withProperty } from './front-matter.ts';

/** Sets a property, or removes it if `value` is undefined. */
export async function saveProperty(backend: Backend, ref: Ref, name: string, value: unknown) {
  const old = fieldsOf((await backend.call('data.get', ref)).document.fields);
  // Imports from other apps have properties without front matter, which would then hide them.
  const imported = old.frontMatter ? [] : Object.entries(fieldsOf(old.properties));
  const start = imported.reduce(
    (text, [key, one]) => withProperty(text, key, fieldsOf(one).$timestamp ?? one),
    asText(old.frontMatter),
  );
  const frontMatter = withProperty(start, name, value);
  const request = { ...ref, base: { frontMatter: old.frontMatter }, fields: { frontMatter } };
  if ((await backend.call('data.save', request)).collisions.length > 0) {
    throw new Error('The properties were just changed elsewhere. Try again.');
  }
  const fields = { [`properties.${fieldPath(name)}`]: value ?? { $delete: true }, ...editedNow() };
  await backend.call('data.update', { ...ref, fields });
  await saveTags(backend, ref, writtenTags(old), writtenTags({ body: old.body, frontMatter }));
}

/** Orders recent notes. Unlike assigned times, concurrent maxima do not conflict. */
export const editedNow = () => ({ editedMs: { $maximum: Date.now() } });

/** The tags in a note's properties and text. */
export function writtenTags(fields: Fields) {
  const { tags, tag } = propertiesOf(fields).values;
  const listed = asTexts(tags ?? tag).flatMap((text) => text.match(/[^\s,#]+/g) ?? []);
  return [...listed, ...tagsIn(asText(fields.body))];
}

/** Applies the difference to the `tags` field, and so keeps the tags that an app added. */
export async function saveTags(backend: Backend, ref: Ref, before: string[], after: string[]) {
  const operations = {
    $arrayRemove: before.filter((tag) => !after.includes(tag)),
    $arrayUnion: after.filter((tag) => !before.includes(tag)),
  };
  for (const [operation, tags] of Object.entries(operations)) {
    if (tags.length === 0) continue;
    await backend.call('data.update', { ...ref, fields: { tags: { [operation]: tags } } });
  }
}

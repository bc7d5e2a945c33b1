// The form for a bookmark.

import { Input, type InputsProps, openEditor } from '../records/editor.tsx';
import { changedFields, split, textOf, textsOf, timestamp } from '../records/fields.ts';
import type { Item } from '../records/items.ts';
import { webUrl } from '../records/text.ts';
import type { Context, Fields } from '../types.js';

type BookmarkForm = ReturnType<typeof bookmarkForm>;

export const bookmarkForm = (fields: Fields) => ({
  url: textOf(fields.url),
  title: textOf(fields.title),
  folder: textsOf(fields.folder).join(' / '),
  tags: textsOf(fields.tags).join(', '),
  description: textOf(fields.description),
});

export function editBookmark(context: Context, item?: Item) {
  openEditor<BookmarkForm>(context, {
    fields: { createdAt: timestamp(Date.now()) },
    ...item,
    title: item ? 'Edit bookmark' : 'New bookmark',
    collection: 'bookmarks',
    Inputs,
    toForm: bookmarkForm,
    toChanges,
  });
}

function toChanges(base: Fields, form: BookmarkForm) {
  const changes = changedFields(bookmarkForm(base), form);
  if ('url' in changes) {
    changes.url = webUrl(form.url)?.href;
    if (!changes.url) throw new Error('Enter a web address, such as https://example.org.');
  }
  if ('tags' in changes) changes.tags = split(form.tags, ',');
  if ('folder' in changes) {
    const folder = split(form.folder, '/');
    changes.folder = folder;
    // The export would mark the new folder as the browser's toolbar.
    if (folder[0] !== textsOf(base.folder)[0]) changes.toolbar = undefined;
  }
  return changes;
}

function Inputs({ form, set }: InputsProps<BookmarkForm>) {
  const text = (name: keyof BookmarkForm) => ({
    value: form[name],
    set: (value: string) => set({ [name]: value }),
  });
  return (
    <>
      <Input label="Address" inputMode="url" required {...text('url')} />
      <Input label="Title" {...text('title')} />
      <Input label="Folder" hint="For example: Recipes / Soups" {...text('folder')} />
      <Input label="Tags" hint="Separated by commas" {...text('tags')} />
      <Input label="Description" type="lines" {...text('description')} />
    </>
  );
}

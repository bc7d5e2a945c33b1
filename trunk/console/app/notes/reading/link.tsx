// Links to the web, to attachments, to notes and to tags.

import type { Parent } from '../../components/blocks.tsx';
import { Form } from '../../components/controls.tsx';
import { openDialog } from '../../components/dialog.tsx';
import { downloadAttachment } from '../../data/attachments.js';
import { usePod } from '../../hooks/pod.ts';
import type { Context } from '../../types.js';
import { showError } from '../../ui/controls.js';
import { href } from '../../ui/route.js';
import { newNoteId, noteHref, refOf } from '../address.ts';
import { findAttachment } from '../attachments.tsx';
import { folderOf, safeFolder, stemOf } from '../catalog/entry.ts';
import { isLocal } from '../markdown/scan.ts';
import { slug } from '../markdown/tree.ts';
import { useCatalog, workspaceOf } from '../workspace.ts';
import { type Source, useSource } from './source.ts';

const FILE_NAME = /\.(png|jpe?g|gif|svg|webp|avif|heic|pdf|mp[34]|ogg|mov|canvas|base)$/i;

export const isWeb = (target: string) => /^(https?:\/\/|mailto:|tel:)/i.test(target);

export function splitTarget(target: string) {
  const [name, ...headings] = target.split('#');
  return { name: name.trim(), section: headings.at(-1) ?? '' };
}

export function scrollToSection(section: string) {
  const anchor = document.querySelector(`.prose [data-anchor="${slug(section)}"]`);
  (anchor?.matches('span') ? anchor.parentElement : anchor)?.scrollIntoView();
}

export const TagLink = ({ tag }: { tag: string }) => (
  <a class="note-tag" href={href('notes', { tag })}>#{tag}</a>
);

export function Link({ target, children }: Parent<{ target: string }>) {
  const [context, source, catalog] = [usePod(), useSource(), useCatalog()];
  if (isWeb(target)) {
    return <a href={target} title={target} target="_blank" rel="noreferrer">{children}</a>;
  }
  const { name, section } = splitTarget(target);
  const file = findAttachment(source.files, target);
  const note = name ? catalog.index.resolve(source, name) : source;
  if (!note && !isLocal(target)) return <>{children}</>;
  // Until all notes are read, a better match may still appear.
  if (!file && note && (catalog.isComplete || !name)) {
    const to = noteHref(note, section ? { section } : {});
    const onClick = () => location.hash === to && scrollToSection(section);
    return <a href={to} onClick={onClick}>{children}</a>;
  }
  const onClick = (event: Event) => {
    event.preventDefault();
    const action = file
      ? downloadAttachment(source.backend, refOf(source), file)
      : openOrCreate(context, source, target);
    action.catch(showError);
  };
  const missing = !file && catalog.isComplete && { class: 'missing', title: 'Does not exist yet' };
  return <a href={location.hash} onClick={onClick} {...missing}>{children}</a>;
}

async function openOrCreate(context: Context, source: Source, target: string) {
  const [workspace, { name, section }] = [workspaceOf(context), splitTarget(target)];
  const [{ catalog }, start] = [workspace, location.hash];
  await catalog.current();
  if (location.hash !== start) return;
  const note = catalog.index.resolve(source, name);
  if (note) return location.assign(noteHref(note, section ? { section } : {}));
  if (FILE_NAME.test(name)) throw new Error(`The file “${name}” is not attached to this note.`);
  const place = catalog.places.get(source.space);
  if (!place?.writable) throw new Error(`No note “${name}” is shared with you.`);
  const create = async () => {
    const vault = catalog.index.stored(source)?.vault;
    const address = { path: `notes/${newNoteId(vault)}`, space: source.space };
    const newIn = safeFolder(folderOf(name)) || folderOf(source.file);
    await workspace.open({ address, newIn, title: stemOf(name) }).flush();
    location.assign(noteHref(address, { mode: 'edit' }));
  };
  openDialog(context, `Create ${stemOf(name)}?`, (close) => (
    <Form submit="Create note" onCancel={close} onSubmit={() => create().then(close)}>
      <p>
        There is no note with this name
        {place.space && ` in ${place.space.name}. Everyone there will see the new note`}.
      </p>
    </Form>
  ));
}

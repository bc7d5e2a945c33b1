// A row that leads to a document or file of any kind.

import type { ComponentChildren } from 'preact';
import { Icon } from '../components/blocks.tsx';
import { openDocument } from '../data/drawer.js';
import { usePod } from '../hooks/pod.ts';
import { OWN_APP, appName } from '../model/documents.js';
import { enterSpace } from '../model/spaces.js';
import { SharedMark } from '../share/mark.tsx';
import type { Ref, Space } from '../types.js';
import type { IconName } from '../ui/icons.js';
import { href } from '../ui/route.js';
import './search.css';

export interface Item extends Ref {
  space?: string | null;
  file?: { folder: string; path: string; page?: number | null } | null;
}

/** The collections that have their own screen. */
const KINDS = new Map<string, { screen: IconName; label: string }>([
  ['notes', { screen: 'notes', label: 'Note' }],
  ['contacts', { screen: 'contacts', label: 'Contact' }],
  ['events', { screen: 'calendar', label: 'Event' }],
  ['bookmarks', { screen: 'bookmarks', label: 'Bookmark' }],
]);

export const itemKey = ({ space, app, path }: Item) => `${space ?? ''} ${app} ${path}`;

/** The screen that shows an item. Other documents open in the field form. */
export function destination({ app, path, space, file }: Item) {
  const scope: Record<string, string> = space ? { space } : {};
  if (file) {
    const parent = file.path.split('/').slice(0, -1).join('/');
    if (file.page) scope.page = String(file.page);
    const link = href('files', { folder: file.folder, path: parent, file: file.path, ...scope });
    return { screen: 'files' as const, label: 'File', link };
  }
  const [collection, id, nested] = path.split('/');
  const kind = app === OWN_APP && !nested ? KINDS.get(collection) : undefined;
  return kind && { ...kind, link: href(kind.screen, { id, ...scope }) };
}

interface Props {
  item: Item;
  space?: Space;
  title: ComponentChildren;
  text: ComponentChildren;
  time?: ComponentChildren;
}

export function ItemRow({ item, space, title, text, time }: Props) {
  const context = usePod();
  const [target, { app, path }] = [destination(item), item];
  const content = (
    <>
      <span class="tile">
        <Icon name={target?.screen ?? 'data'} />
      </span>
      <span class="grow">
        <strong class="clip">{title}</strong>
        <small class="found-text">{text}</small>
        <small class="found-facts">
          <span class="clip">{target?.label ?? `${path.split('/')[0]} · ${appName(app)}`}</span>
          {time}
          <SharedMark space={space} />
        </small>
      </span>
    </>
  );
  const open = () =>
    openDocument(item.space ? enterSpace(context, item.space) : context, { app, path });
  return target ? (
    <a class="row found" href={target.link}>
      {content}
    </a>
  ) : (
    <button type="button" class="row found" onClick={open}>
      {content}
    </button>
  );
}

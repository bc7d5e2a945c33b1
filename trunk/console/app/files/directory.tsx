// One directory of a folder.

import { useMemo, useState } from 'preact/hooks';
import { Empty, Loaded, Page } from '../components/blocks.tsx';
import { Button, SearchBox } from '../components/controls.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod, useRoute } from '../hooks/pod.ts';
import { hasCode } from '../model/error.js';
import { baseName, count } from '../model/format.js';
import { Growing } from '../records/parts.tsx';
import { compareText, matches } from '../records/text.ts';
import { FileShareStatus } from '../share/file-shares.tsx';
import { SharedMark } from '../share/mark.tsx';
import { type Picked, pickFiles } from '../ui/files.js';
import { href } from '../ui/route.js';
import { PathActions, askName } from './actions.tsx';
import { type Entry, listEntries } from './contents.ts';
import { EntryLink } from './entry.tsx';
import { FolderActions } from './folder-actions.tsx';
import { type Folder, folderLink } from './folder.ts';
import { joinPath } from './names.ts';
import { NotesSetting } from './notes-setting.tsx';
import { KeepOffline } from './offline-controls.tsx';
import { Preview } from './preview.tsx';
import { RewindButton } from './rewind.tsx';
import { SyncStatus } from './sync-status.tsx';
import { hasThumbnail } from './thumbnails.ts';
import { upload, useDrop } from './upload.tsx';

type Props = { folder: Folder; path: string };

export function Directory({ folder, path }: Props) {
  const context = usePod();
  const state = useLive(() => listDirectory({ folder, path }), []);
  const take = (picked: Picked[]) => upload(context, folder, path, picked);
  useDrop(take);
  const create = () =>
    askName(context, { title: 'New folder', submit: 'Create' }, async (name) => {
      const inner = joinPath(path, name);
      await folder.backend.call('files.put', { folder: folder.id, path: inner, directory: true });
      return folderLink(folder, { path: inner });
    });
  const actions = (
    <>
      {folder.place.writable && (
        <>
          <Button kind="primary" onClick={async () => take(await pickFiles('files'))}>
            Upload
          </Button>
          <Button icon="new-folder" label="New folder" onClick={create} />
          <RewindButton folder={folder} path={path} />
        </>
      )}
      <PathActions folder={folder} path={path} />
      {!path && <FolderActions folder={folder} />}
    </>
  );
  return (
    <div class="file-directory">
      <Page title={baseName(path) || folder.name} actions={actions}>
        <Breadcrumbs folder={folder} path={path} />
        {!path && <SyncStatus folder={folder} />}
        {!folder.place.space && <FileShareStatus folder={folder.id} path={path} />}
        <KeepOffline folder={folder} path={path} />
        <NotesSetting folder={folder} path={path} />
        <Loaded state={state}>{(entries) => <Entries {...{ folder, entries }} />}</Loaded>
      </Page>
    </div>
  );
}

/** A directory may exist only through its files, and then goes with the last one. */
const listDirectory = ({ folder, path }: Props) =>
  listEntries(folder, path).catch((error: unknown) => {
    if (path && hasCode(error, 'not-found')) return [];
    throw error;
  });

function Breadcrumbs({ folder, path }: Props) {
  const parts = path ? path.split('/') : [];
  return (
    <nav class="actions file-crumbs" aria-label="Location">
      <a href={href('files')}>All folders</a>
      {parts.map((_, depth) => (
        <a key={depth} href={folderLink(folder, { path: joinPath(...parts.slice(0, depth)) })}>
          {parts[depth - 1] ?? folder.name}
        </a>
      ))}
      <SharedMark space={folder.place.space} />
    </nav>
  );
}

function Entries({ folder, entries }: { folder: Folder; entries: Entry[] }) {
  const file = useRoute().params.get('file');
  const [query, setQuery] = useState('');
  const [chosenGrid, setGrid] = useState<boolean>();
  const [chosenOrder, setOrder] = useState<string>();
  const pictures = useMemo(() => entries.filter(hasThumbnail).length, [entries]);
  const isAlbum = pictures > entries.length / 2;
  const [isGrid, order] = [chosenGrid ?? isAlbum, chosenOrder ?? (isAlbum ? 'date' : 'name')];
  const found = useMemo(() => arrange(entries, query, order), [entries, query, order]);
  const row = (entry: Entry) => (
    <EntryLink key={entry.path + entry.version} {...{ folder, entry, isGrid }} />
  );
  return (
    <>
      <div class="toolbar file-tools" hidden={entries.length === 0}>
        <SearchBox label="Filter files" value={query} onInput={setQuery} />
        <select
          aria-label="Order"
          value={order}
          onChange={(event) => setOrder(event.currentTarget.value)}
        >
          <option value="name">Name</option>
          <option value="date">Newest</option>
        </select>
        <Button onClick={() => setGrid(!isGrid)}>{isGrid ? 'List' : 'Grid'}</Button>
      </div>
      {found.length === 0 ? (
        <Empty icon="files" title={entries.length > 0 ? 'No file matches' : 'No files here'} />
      ) : (
        <Growing items={found}>
          {(shown) => <div class={isGrid ? 'file-grid' : 'card'}>{shown.map(row)}</div>}
        </Growing>
      )}
      {found.length > 0 && <small>{count(found.length, 'item')}</small>}
      {file && <Preview folder={folder} path={file} entries={entries} order={found} />}
    </>
  );
}

/** Filters and sorts entries. Directories come first, always by name. */
function arrange(entries: Entry[], query: string, order: string) {
  const rank = ({ kind, mtime_ms }: Entry) =>
    kind === 'directory' ? Number.MAX_SAFE_INTEGER : Number(order === 'date' && mtime_ms);
  return entries
    .filter(({ path }) => matches(query, [baseName(path)]))
    .sort((a, b) => rank(b) - rank(a) || compareText(a.path, b.path));
}

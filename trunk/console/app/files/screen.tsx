// Files: the list of synced folders, or one of them.

import { Empty, Icon, Loaded, Page } from '../components/blocks.tsx';
import { Button, LinkButton } from '../components/controls.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod, useRoute } from '../hooks/pod.ts';
import { compareText } from '../records/text.ts';
import { SharedMark, Warnings } from '../share/mark.tsx';
import { fromPlaces } from '../share/places.ts';
import { pickFiles } from '../ui/files.js';
import { href } from '../ui/route.js';
import { newFolder, syncFolder } from './add-folder.tsx';
import { DeletedFolders } from './deleted-folders.tsx';
import { Directory } from './directory.tsx';
import { type Folder, folderLink, foldersIn } from './folder.ts';
import { parentOf } from './names.ts';
import { syncText, useSyncStatus } from './sync-status.tsx';
import { chooseDestination, useDrop } from './upload.tsx';
import './files.css';

export function Files() {
  const { backend } = usePod();
  const { params } = useRoute();
  const state = useLive(() => fromPlaces(backend, foldersIn), [backend]);
  const named = params.get('folder');
  const path = params.get('path') ?? parentOf(params.get('file') ?? '');
  const isNamed = ({ id, name, space = '' }: Folder) =>
    (id === named || name === named) && space === (params.get('space') ?? '');
  return (
    <Loaded state={state}>
      {({ items, warnings }) => {
        const folder = items.find(isNamed);
        if (folder) return <Directory key={folderLink(folder, { path })} {...{ folder, path }} />;
        const missing = named ? ['That folder is not available on this device.'] : [];
        return <Folders folders={items} warnings={[...missing, ...warnings]} />;
      }}
    </Loaded>
  );
}

function Folders({ folders, warnings }: { folders: Folder[]; warnings: string[] }) {
  const context = usePod();
  const { statusOf, deleted } = useSyncStatus();
  const upload = async () => chooseDestination(context, await pickFiles('files'));
  useDrop((picked) => chooseDestination(context, picked));
  const actions = (
    <>
      <Button kind="primary" icon="import" onClick={upload}>
        Upload
      </Button>
      <Button onClick={() => newFolder(context)}>New folder</Button>
      {context.backend.methods.has('console.folder.pick') && (
        <Button onClick={() => syncFolder(context)}>Sync a folder</Button>
      )}
      <LinkButton icon="trash" label="Deleted files" href={href('trash')} />
    </>
  );
  const row = (folder: Folder) => (
    <a key={folderLink(folder)} class="record-row" href={folderLink(folder)}>
      <span class="tile good">
        <Icon name="folder" />
      </span>
      <span class="grow">
        <strong class="clip">{folder.name}</strong>
        <small class="clip">{syncText(statusOf(folder))}</small>
        <SharedMark space={folder.place.space} />
      </span>
    </a>
  );
  return (
    <Page title="Files" actions={actions}>
      <Warnings of={warnings} />
      <div class="card">
        {folders.toSorted((a, b) => compareText(a.name, b.name)).map(row)}
        {folders.length === 0 && (
          <Empty icon="files" title="No files yet" detail="Add photos and documents to start." />
        )}
      </div>
      <DeletedFolders deleted={deleted} />
    </Page>
  );
}

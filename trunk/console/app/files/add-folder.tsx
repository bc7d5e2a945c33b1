// Creates folders, and syncs them with a directory of this computer.

import { useState } from 'preact/hooks';
import { Loaded, Notice } from '../components/blocks.tsx';
import { Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { PickedFolder } from '../components/picked-folder.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { capitalize, count, size } from '../model/format.js';
import { everyoneIn } from '../share/people.ts';
import type { Context, Methods } from '../types.js';
import { askName } from './actions.tsx';
import { DirectionField, MODES, type Mode } from './direction.tsx';
import { type Folder, folderLink } from './folder.ts';
import { NotesChoice, useNotesChoice } from './notes-setting.tsx';
import { type Selection, SelectionField, pathsOf } from './selection.tsx';

export function newFolder(context: Context) {
  askName(context, { title: 'New folder', submit: 'Create' }, async (name) =>
    folderLink(await context.backend.call('files.create', { name })),
  );
}

/** Without `folder`, the directory's name decides which folder it creates or joins. */
export function syncFolder(context: Context, folder?: Folder) {
  openDialog(context, 'Sync a folder', (close) => (
    <PickedFolder purpose="sync" onCancel={close}>
      {(dir) => <Confirm {...{ dir, folder, close }} />}
    </PickedFolder>
  ));
}

const MERGE = 'Merge their files';

type Answer = Methods['folder.add']['answer'];
type Props = { dir: string; folder?: Folder; close: () => void };

function Confirm({ dir, folder, close }: Props) {
  const { backend, monitor } = usePod();
  const choice = useNotesChoice(dir, folder);
  const { notes } = choice;
  const [chosenMode, setMode] = useState<Mode>();
  const [selection, setSelection] = useState<Selection>();
  const mode = notes ? undefined : chosenMode;
  const request = { dir, notes, mode, only: selection, name: folder?.name, space: folder?.space };
  const plan = useLoad(
    (signal) => backend.call('console.folder.add', { ...request, dry_run: true }, { signal }),
    [notes, mode, selection],
  );
  const add = async () => {
    const { id } = (
      await backend.call('console.folder.add', { ...request, only: pathsOf(selection) })
    ).folder;
    await monitor.refresh();
    location.assign(folderLink({ id, space: folder?.space }));
    close();
  };
  // A user who started from a folder has already chosen it.
  const asks = (planned: Answer) => !folder && planned.joined && planned.preview?.unrelated;
  const space = folder?.place.space;
  return (
    <>
      <strong>{dir}</strong>
      {!folder && <NotesChoice {...choice} />}
      {!notes && (
        <DirectionField mode={mode ?? plan.value?.folder.mode ?? 'two-way'} set={setMode} />
      )}
      {folder && <SelectionField folder={folder} selection={selection} set={setSelection} />}
      {space && <Notice tone="warn">Its files become visible to {everyoneIn(space)}.</Notice>}
      <Loaded state={{ ...plan, loading: plan.loading || choice.loading }}>
        {(planned) => (
          <Form submit={asks(planned) ? MERGE : 'Start syncing'} onSubmit={add} onCancel={close}>
            {asks(planned) && (
              <Notice tone="warn">
                This directory has no file in common with the folder “{planned.folder.name}”. Merge
                their files on all devices? To keep them apart, cancel and rename the directory.
              </Notice>
            )}
            {planned.folder.disk_warning && (
              <Notice tone="warn">{capitalize(planned.folder.disk_warning)}</Notice>
            )}
            <ul>
              {effects(planned).map((text) => (
                <li key={text}>{text}</li>
              ))}
            </ul>
          </Form>
        )}
      </Loaded>
    </>
  );
}

function effects({ joined, folder, preview: plan }: Answer) {
  const files = (number: number) => count(number, 'file');
  return [
    joined && `Joins the folder “${folder.name}”`,
    plan?.upload && `Adds ${files(plan.upload)} (${size(plan.upload_bytes)}) to Rhizome`,
    plan?.download && `Writes ${files(plan.download)} (${size(plan.download_bytes)}) to this disk`,
    plan?.stale && `Updates ${files(plan.stale)} on this disk`,
    plan?.conflicts && `Keeps both versions of ${files(plan.conflicts)}`,
    plan?.deleted && `Asks you about ${files(plan.deleted)} deleted elsewhere`,
    plan?.unsynced && `Leaves ${files(plan.unsynced)} different from the folder`,
    MODES[folder.mode ?? 'two-way'].effect,
  ].filter((text) => typeof text === 'string');
}

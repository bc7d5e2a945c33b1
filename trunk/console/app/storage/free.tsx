// Deletes the trash or the old versions of folders permanently, after showing what that frees.

import { useState } from 'preact/hooks';
import { Loaded, Notice } from '../components/blocks.tsx';
import { Done, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { capitalize, count, size } from '../model/format.js';
import type { Api, Backend, Context } from '../types.js';
import { type FolderStatus, expire, keyOf, labelOf } from './usage.ts';

type Result = Api['FolderExpireAnswer'] & { folder: FolderStatus };
type Props = { only?: FolderStatus; trash: boolean; close(): void };

/** Without `only`, for all folders. */
export const emptyTrash = (context: Context, only?: FolderStatus) =>
  openDialog(context, 'Empty trash?', (close) => <Free trash {...{ only, close }} />);

export const deleteOldVersions = (context: Context, only: FolderStatus) =>
  openDialog(context, 'Delete old versions?', (close) => (
    <Free trash={false} {...{ only, close }} />
  ));

/** A folder that fails does not keep the others from being freed. */
async function expireAll(
  backend: Backend,
  folders: FolderStatus[],
  trash: boolean,
  isDryRun: boolean,
) {
  const results: Result[] = [];
  for (const folder of folders) {
    const failed = (error: Error) => ({
      versions: 0,
      bytes: 0,
      dry_run: isDryRun,
      refused: error.message,
    });
    results.push({
      folder,
      ...(await expire(backend, folder, { trash, dry_run: isDryRun }).catch(failed)),
    });
  }
  return results;
}

const isFreed = ({ versions, refused }: Result) => versions > 0 && !refused;

function Free({ only, trash, close }: Props) {
  const { backend, monitor } = usePod();
  const [results, setResults] = useState<Result[]>();
  const plan = useLoad(async () => {
    const folders = only ? [only] : (await backend.call('folder.list', {})).folders;
    return expireAll(backend, folders, trash, true);
  }, []);
  if (results) {
    const freed = results.filter(isFreed);
    const bytes = freed.reduce((sum, it) => sum + it.bytes, 0);
    return (
      <Done close={close}>
        {freed.length > 0 && <Notice tone="good">Deleted {size(bytes)} permanently.</Notice>}
        <Obstacles results={results} />
      </Done>
    );
  }
  const documents = trash && !only && (
    <p class="muted">
      Deleted notes, contacts and events stay for as long as History, under Storage, keeps them.
    </p>
  );
  const confirm = (planned: Result[]) => {
    const due = planned.filter(isFreed);
    if (due.length === 0) {
      return (
        <Done close={close}>
          <Obstacles results={planned} />
          {!planned.some(({ refused }) => refused) && <p>There are no files to delete.</p>}
          {documents}
        </Done>
      );
    }
    const free = async () => {
      setResults(
        await expireAll(
          backend,
          due.map(({ folder }) => folder),
          trash,
          false,
        ),
      );
      await monitor.refresh();
    };
    return (
      <Form submit="Delete permanently" kind="danger" onSubmit={free} onCancel={close}>
        <p>
          This deletes{' '}
          {trash ? 'the files in the trash' : 'the trash and all earlier versions of files'} on all
          devices
          {due.some(({ folder }) => folder.space) && ', and for everyone you share them with'}. It
          cannot be undone. Current files and existing backups stay.
        </p>
        <ul>
          {due.map(({ folder, versions, bytes }) => (
            <li
              key={keyOf(folder)}
            >{`${labelOf(folder)}: ${size(bytes)} in ${count(versions, 'version')}`}</li>
          ))}
        </ul>
        <Obstacles results={planned} />
        <p class="muted">
          Other devices, and a cloud peer that is under half full, free the space after 14 days.
        </p>
        {documents}
      </Form>
    );
  };
  return <Loaded state={plan}>{confirm}</Loaded>;
}

const Obstacles = ({ results }: { results: Result[] }) => (
  <>
    {results
      .filter(({ refused, waiting }) => refused || waiting)
      .map(({ folder, refused, waiting }) => (
        <Notice key={keyOf(folder)} tone="warn">
          {labelOf(folder)}: {refused ? 'nothing is deleted' : 'the space returns later'}.{' '}
          {capitalize(refused ?? waiting ?? '')}
        </Notice>
      ))}
  </>
);

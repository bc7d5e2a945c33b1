// How a folder syncs with this computer's disk.

import { useEffect } from 'preact/hooks';
import { ErrorNotice, Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { capitalize, count } from '../model/format.js';
import { confirmAction } from '../share/confirm.tsx';
import type { Methods } from '../types.js';
import { syncFolder } from './add-folder.tsx';
import { DirectionForm } from './direction.tsx';
import type { Folder } from './folder.ts';
import { SelectionForm } from './selection.tsx';

type Status = Methods['folder.pause']['answer'];
type Verb = 'pause' | 'resume' | 'remove' | 'confirm' | 'restore';

/** Scans and held deletions change no document, so no event reports them. */
const REFRESH_MS = 3000;

export function useSyncStatus() {
  const { backend } = usePod();
  const hasDisk = backend.methods.has('folder.list');
  const load = async (): Promise<Methods['folder.list']['answer']> =>
    hasDisk ? backend.call('folder.list', {}) : { folders: [] };
  const { value, error, reload } = useLive(load, [backend]);
  useEffect(() => {
    const timer = setInterval(() => hasDisk && !document.hidden && reload(), REFRESH_MS);
    return () => clearInterval(timer);
  }, [reload]);
  const statusOf = ({ id, space }: Folder) =>
    value?.folders.find((it) => it.id === id && (it.space ?? undefined) === space);
  return { folders: value?.folders, deleted: value?.deleted ?? [], statusOf, error, reload };
}

const MODE_NOTES = {
  'two-way': '',
  'send-only': ' · only sends changes',
  'receive-only': ' · only receives changes',
  'upload-only': ' · only uploads, and keeps files that you delete there',
};

export function syncText(status?: Status) {
  if (!status?.dir) return '';
  if (status.held || status.skipped.some(({ failed }) => failed)) return 'Needs your attention';
  if (status.state === 'paused') return `Paused · ${status.dir}`;
  const note = MODE_NOTES[status.mode ?? 'two-way'];
  const part = status.only.length > 0 ? ` · ${count(status.only.length, 'selected path')}` : '';
  return `${status.state === 'idle' ? 'Synced' : 'Syncing'} with ${status.dir}${note}${part}`;
}

export function SyncStatus({ folder }: { folder: Folder }) {
  const context = usePod();
  const { statusOf, error, reload } = useSyncStatus();
  const status = statusOf(folder);
  if (!status) return error ? <ErrorNotice error={error} /> : null;
  const { dir, reason, skipped } = status;
  if (!dir) {
    return (
      <div class="actions">
        <Button kind="quiet" icon="laptop" onClick={() => syncFolder(context, folder)}>
          Sync with this computer
        </Button>
      </div>
    );
  }
  const act = (verb: Verb) => folder.backend.call(`folder.${verb}`, { folder: dir }).then(reload);
  const [title, submit] = [`Stop syncing ${folder.name}?`, 'Stop syncing'];
  const body = <p>The files stay in {dir} and in Rhizome, but no longer follow each other.</p>;
  const stop = () => confirmAction(context, { title, submit, body }, () => act('remove'));
  const isPaused = status.state === 'paused';
  const select = () =>
    openDialog(context, 'Choose what to sync', (close) => (
      <SelectionForm {...{ folder, dir, close }} only={status.only} />
    ));
  const direct = () =>
    openDialog(context, 'Change direction', (close) => (
      <DirectionForm {...{ dir, close }} current={status.mode ?? 'two-way'} />
    ));
  return (
    <>
      <details
        class="file-sync"
        open={isPaused || skipped.some(({ failed }) => failed) || undefined}
      >
        <summary class="muted">{syncText(status)}</summary>
        <div class="actions">
          <Button onClick={() => act(isPaused ? 'resume' : 'pause')}>
            {isPaused ? 'Resume' : 'Pause'}
          </Button>
          <Button onClick={select}>Choose what to sync</Button>
          {!folder.notes && <Button onClick={direct}>Change direction</Button>}
          {reason && <Button onClick={() => syncFolder(context, folder)}>Find the folder</Button>}
          <Button onClick={stop}>{submit}</Button>
        </div>
        {skipped.map((it) => (
          <small key={it.path}>{`${it.path} is not synced: ${it.reason}`}</small>
        ))}
      </details>
      {reason && <Notice tone="warn">{capitalize(reason)}</Notice>}
      {status.held && <HeldDeletions held={status.held} act={act} />}
    </>
  );
}

type HeldProps = { held: NonNullable<Status['held']>; act: (verb: Verb) => unknown };

const HeldDeletions = ({ held: { outgoing, incoming, paths }, act }: HeldProps) => (
  <Notice tone="warn">
    <div class="stack">
      <p>
        {outgoing > 0 && `${count(outgoing, 'file')} disappeared from this computer. `}
        {incoming > 0 && `Another device deleted ${count(incoming, 'file')}. `}
        For example: {paths.slice(0, 3).join(', ')}
      </p>
      <div class="actions">
        <Button onClick={() => act('restore')}>Bring them back</Button>
        <Button onClick={() => act('confirm')}>Delete everywhere</Button>
      </div>
    </div>
  </Notice>
);

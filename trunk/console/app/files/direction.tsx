// The directions in which a directory of this computer syncs.

import { useState } from 'preact/hooks';
import { Form } from '../components/controls.tsx';
import { usePod } from '../hooks/pod.ts';
import { Select } from '../records/editor.tsx';
import type { Api } from '../types.js';

export type Mode = Api['FolderMode'];

export const MODES: Record<Mode, { name: string; effect: string }> = {
  'two-way': { name: 'Both ways', effect: 'Syncs later changes and deletions in both directions' },
  'send-only': {
    name: 'Only send',
    effect: 'Sends changes and deletions from this computer, and never changes its files',
  },
  'upload-only': {
    name: 'Only upload',
    effect: 'Uploads new and changed files, and keeps those that you delete on this computer',
  },
  'receive-only': {
    name: 'Only receive',
    effect: 'Receives changes from other devices. Changes on this computer are not saved',
  },
};

export const DirectionField = ({ mode, set }: { mode: Mode; set(mode: Mode): void }) => (
  <Select
    label="Direction"
    options={Object.entries(MODES).map(([id, { name }]) => [id, name])}
    value={mode}
    set={(value) => set(value as Mode)}
  />
);

export function DirectionForm({
  dir,
  current,
  close,
}: {
  dir: string;
  current: Mode;
  close(): void;
}) {
  const { backend, monitor } = usePod();
  const [mode, setMode] = useState(current);
  const save = async () => {
    if (mode !== current) await backend.call('console.folder.mode', { folder: dir, mode });
    await monitor.refresh();
    close();
  };
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <DirectionField mode={mode} set={setMode} />
      <p role="status">
        {MODES[mode].effect}.
        {mode === 'two-way' &&
          current !== mode &&
          ' It first catches up with all changes on both sides.'}
      </p>
    </Form>
  );
}

// Chooses the paths of a folder that this computer's disk has.

import { useState } from 'preact/hooks';
import { Loaded, Notice } from '../components/blocks.tsx';
import { Button, Form } from '../components/controls.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { PodError } from '../model/error.js';
import { baseName, capitalize } from '../model/format.js';
import { Check } from '../records/editor.tsx';
import { Growing } from '../records/parts.tsx';
import { listEntries } from './contents.ts';
import type { Folder } from './folder.ts';
import { joinPath, parentOf } from './names.ts';

/** `undefined` selects the whole folder. */
export type Selection = string[] | undefined;

const isBelow = (path: string, directory: string) => path.startsWith(`${directory}/`);

/** The `only` of a request, in which an empty list means everything. */
export function pathsOf(selection: Selection) {
  if (selection?.length === 0) throw new Error('Choose at least one folder or file.');
  return selection ?? [];
}

type FieldProps = { folder: Folder; selection: Selection; set(selection: Selection): void };

export const SelectionField = ({ folder, selection, set }: FieldProps) => (
  <>
    <Check
      label="Sync everything in this folder"
      value={!selection}
      set={(isAll) => set(isAll ? undefined : [])}
    />
    {selection && <Paths folder={folder} selected={selection} set={set} />}
  </>
);

function Paths({ folder, selected, set }: Omit<FieldProps, 'selection'> & { selected: string[] }) {
  const [directory, open] = useState('');
  const state = useLoad(async () => {
    const kinds = new Map(
      (await listEntries(folder, directory)).map(({ path, kind }) => [path, kind]),
    );
    return [...kinds].sort(([, a], [, b]) => Number(b === 'directory') - Number(a === 'directory'));
  }, [directory]);
  const without = (path: string) => selected.filter((it) => it !== path && !isBelow(it, path));
  const choice = ([path, kind]: [string, string]) => {
    const isInherited = selected.some((it) => isBelow(path, it));
    return (
      <div key={path} class="toolbar">
        <label class="check grow">
          <input
            type="checkbox"
            checked={isInherited || selected.includes(path)}
            indeterminate={selected.some((it) => isBelow(it, path))}
            disabled={isInherited}
            onChange={(event) =>
              set(event.currentTarget.checked ? [...without(path), path] : without(path))
            }
          />
          <span class="clip">{baseName(path)}</span>
        </label>
        {kind === 'directory' && (
          <Button
            kind="quiet"
            icon="forward"
            label={`Open ${baseName(path)}`}
            onClick={() => open(path)}
          />
        )}
      </div>
    );
  };
  return (
    <>
      <div class="toolbar">
        {directory && <Button icon="back" label="Up" onClick={() => open(parentOf(directory))} />}
        <strong class="clip">{joinPath(folder.name, directory)}</strong>
      </div>
      <div class="file-choices">
        <Loaded state={state}>
          {(entries) => <Growing items={entries}>{(shown) => shown.map(choice)}</Growing>}
        </Loaded>
      </div>
      <small class="file-paths">Selected: {selected.join(', ') || 'nothing yet'}</small>
    </>
  );
}

type FormProps = { folder: Folder; dir: string; only: string[]; close(): void };

export function SelectionForm({ folder, dir, only, close }: FormProps) {
  const { monitor } = usePod();
  const [selection, setSelection] = useState<Selection>(only.length > 0 ? only : undefined);
  // Set once the pod has refused to leave files with one copy.
  const [risk, setRisk] = useState<string>();
  const save = async () => {
    try {
      await folder.backend.call('folder.only', {
        folder: dir,
        paths: pathsOf(selection),
        force: Boolean(risk),
      });
    } catch (error) {
      if (error instanceof PodError && error.hint?.includes('--force'))
        return setRisk(error.message);
      throw error;
    }
    await monitor.refresh();
    close();
  };
  const select = (next: Selection) => {
    setSelection(next);
    setRisk(undefined);
  };
  return (
    <Form
      submit={risk ? 'Save anyway' : 'Save'}
      kind={risk ? 'danger' : 'primary'}
      onSubmit={save}
      onCancel={close}
    >
      <SelectionField folder={folder} selection={selection} set={select} />
      <p class="muted">
        Nothing is deleted. You can then delete the rest from this computer’s disk, and it stays in
        Rhizome.
      </p>
      {risk && <Notice tone="warn">{capitalize(risk)}.</Notice>}
    </Form>
  );
}

// Sharing, renaming, moving and deleting a file or a directory.

import { useState } from 'preact/hooks';
import { Loaded } from '../components/blocks.tsx';
import { Button, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { baseName } from '../model/format.js';
import { brokenLinks } from '../notes/catalog/organize.ts';
import { moveWithLinks } from '../notes/move-files.ts';
import { sharedBelow } from '../photos/copies.ts';
import { withSharedCopies } from '../photos/withdraw.ts';
import { Input } from '../records/editor.tsx';
import { confirmDelete } from '../share/delete.tsx';
import { shareFiles } from '../share/share-files.tsx';
import { undoableDeletion } from '../trash/undo.ts';
import type { Context } from '../types.js';
import { showError } from '../ui/controls.js';
import { listEntries } from './contents.ts';
import { type Folder, folderLink } from './folder.ts';
import { joinPath, parentOf } from './names.ts';

/** `version` is that of a file. A directory has none. */
type Props = { folder: Folder; path: string; version?: string };

export function PathActions({ folder, path, version }: Props) {
  const context = usePod();
  const { id, space, backend } = folder;
  const name = baseName(path);
  const moveTo = async (to: string) => {
    const failed = to === path ? [] : await moveWithLinks(context, folder, path, to);
    if (failed.length > 0) showError(new Error(brokenLinks(failed)));
    return folderLink(folder, version ? { file: to } : { path: to });
  };
  const rename = () =>
    askName(context, { title: `Rename ${name}`, submit: 'Rename', name }, (next) =>
      moveTo(joinPath(parentOf(path), next)),
    );
  const move = () =>
    openDialog(context, `Move ${name}`, (close) => <Move {...{ folder, path, moveTo, close }} />);
  const deletion = { folder: id, path, base: version, recursive: !version };
  const remove = async () => {
    const photos = await sharedBelow(folder, path);
    await confirmDelete(context, {
      title: version ? name : `${name} and all its files`,
      space,
      ...(await withSharedCopies(context, photos, undoableDeletion(backend, deletion))),
      onDeleted: () => location.replace(folderLink(folder, { path: parentOf(path) })),
    });
  };
  const share = () => shareFiles(context, { folder: id, path: path || undefined, space });
  return (
    <>
      <Button icon="spaces" label="Share" onClick={share} />
      {path && folder.place.writable && (
        <>
          <Button icon="edit" label="Rename" onClick={rename} />
          <Button icon="move" label="Move" onClick={move} />
          <Button icon="trash" label="Delete" onClick={remove} />
        </>
      )}
    </>
  );
}

type Question = { title: string; submit: string; name?: string };

/** Returns the address to show afterwards. */
type Apply = (name: string) => Promise<string>;

export function askName(context: Context, question: Question, apply: Apply) {
  openDialog(context, question.title, (close) => <NameForm {...{ ...question, apply, close }} />);
}

async function finish({ monitor }: Context, address: string, close: () => void) {
  location.assign(address);
  await monitor.refresh();
  close();
}

function NameForm({ submit, apply, close, ...given }: Question & { apply: Apply; close(): void }) {
  const context = usePod();
  const [name, setName] = useState(given.name ?? '');
  const save = async () => {
    if (!name.trim() || name.includes('/')) throw new Error('Enter a name without slashes.');
    await finish(context, await apply(name.trim().normalize()), close);
  };
  return (
    <Form submit={submit} onSubmit={save} onCancel={close}>
      <Input label="Name" required value={name} set={setName} />
    </Form>
  );
}

function Move({ folder, path, moveTo, close }: Props & { moveTo: Apply; close(): void }) {
  const context = usePod();
  const [target, setTarget] = useState(parentOf(path));
  const state = useLoad(async () => {
    const entries = await listEntries(folder, target);
    return entries.filter((it) => it.kind === 'directory' && it.path !== path);
  }, [target]);
  const save = async () => finish(context, await moveTo(joinPath(target, baseName(path))), close);
  const choice = (entry: { path: string }) => (
    <Button key={entry.path} icon="folder" onClick={() => setTarget(entry.path)}>
      {baseName(entry.path)}
    </Button>
  );
  return (
    <Form submit="Move here" onSubmit={save} onCancel={close}>
      <div class="toolbar">
        {target && <Button icon="back" label="Up" onClick={() => setTarget(parentOf(target))} />}
        <strong>{joinPath(folder.name, target)}</strong>
      </div>
      <Loaded state={state}>{(entries) => <div class="actions">{entries.map(choice)}</div>}</Loaded>
    </Form>
  );
}

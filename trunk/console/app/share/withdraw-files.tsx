// Takes a folder, directory or file out of a space.

import { useRef, useState } from 'preact/hooks';
import { Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { type Entry, listEntries } from '../files/contents.ts';
import { joinPath } from '../files/names.ts';
import { usePod } from '../hooks/pod.ts';
import { hasCode } from '../model/error.js';
import { baseName } from '../model/format.js';
import { inSpace } from '../model/spaces.js';
import { Check } from '../records/editor.tsx';
import { revokeInvites } from '../spaces/members.tsx';
import type { Backend, Context, Space } from '../types.js';
import { href } from '../ui/route.js';
import { EVERYTHING, copyItems } from './copy-files.ts';
import { type FileShare, listFileShares } from './file-shares.tsx';
import { everyoneIn } from './people.ts';
import { feedsFolder } from './shares.ts';

/** The private folder for the copies. Files that members added or changed exist nowhere else. */
const KEPT = 'No longer shared';

/** The folder in which version 0.2.0 put the files that were shared one at a time. */
const SINGLE_FILES = 'Shared files';

/** What a pod adds to the name of a copy whose path is taken. */
const BESIDE = / \(conflict original [0-9a-f]{8}\)/;

type Shared = { space: Space; folder: string; path: string };

interface Plan extends Shared {
  name: string;
  /** The shares that would put files at the path again. */
  shares: FileShare[];
  /** Whether they have no other files. */
  isWhole: boolean;
}

export async function withdrawFiles(context: Context, shared: Shared, onDone: () => void) {
  const [{ backend }, { space, folder, path }] = [context, shared];
  if (!backend.methods.has('share.stop') && (await feedsFolder(backend, space.id, folder)))
    throw new Error('Your computer keeps this folder up to date. Stop sharing it there.');
  const inside = inSpace(backend, space.id);
  const { folders } = await inside.call('files.folders', {});
  const folderName = folders.find(({ id }) => id === folder)?.name ?? 'folder';
  const isSingle = Boolean(path) && folderName.startsWith(SINGLE_FILES);
  // The copy may have a conflict name, or one that a member gave it.
  const request = { folder, path, limit: 10_000 };
  const history = isSingle ? await inside.call('files.history', request) : undefined;
  const names = history?.entries.flatMap((it) => [it.path, it.path.replace(BESIDE, '')]);
  const shares = (await listFileShares(backend)).filter(
    ({ source, space: id, title }) =>
      id === space.id && source.target === folder && (!names || names.includes(title)),
  );
  const plan = { ...shared, name: baseName(path) || folderName, shares, isWhole: !path || isSingle };
  openDialog(context, `Stop sharing ${path || folderName}?`, (close) => (
    <WithdrawForm {...{ plan, close, onDone }} />
  ));
}

function WithdrawForm({ plan, close, onDone }: { plan: Plan; close(): void; onDone(): void }) {
  const context = usePod();
  const { space, folder, path, shares, isWhole } = plan;
  const [keepsCopy, setKeepsCopy] = useState(true);
  const kept = useRef<string[]>([]).current;
  const withdraw = async () => {
    const backend = inSpace(context.backend, space.id);
    const stop = async (withdraws: boolean) => {
      for (const { id, stopped } of await listFileShares(context.backend)) {
        if (shares.some((it) => it.id === id) && (withdraws || !stopped))
          await context.backend.call('share.stop', { id, withdraw: withdraws });
      }
    };
    await stop(false);
    await revokeInvites(context, space.id);
    if (keepsCopy) kept.push(...(await keepCopy(context.backend, plan)));
    if (isWhole) await stop(true);
    await backend.call('files.withdraw', { folder, versions: kept });
    const left = await entriesAt(backend, folder, path, false);
    for (const top of new Set(left.map((entry) => entry.path)))
      await backend.call('files.delete', { folder, path: top, recursive: true });
    close();
    onDone();
    location.replace(href('files'));
    await context.monitor.refresh();
  };
  const running = shares.filter(({ stopped }) => !stopped);
  return (
    <Form submit="Stop sharing" onSubmit={withdraw} onCancel={close}>
      <p>
        The shared files are deleted for {everyoneIn(space)}, also from synced folders. Open invites
        to {space.name} stop working. What people have saved elsewhere stays with them.
      </p>
      {running.map(({ id, title }) => (
        <p key={id}>
          Your original “{title}” stays, and its changes are no longer shared.
          {!isWhole && ' Its other shared files stay visible.'}
        </p>
      ))}
      <Check
        label={`Keep a private copy in “${KEPT}”, without hidden files and links`}
        value={keepsCopy}
        set={setKeepsCopy}
      />
      <p>
        Members, and anyone you invite later, can still find in Trash{' '}
        {keepsCopy
          ? 'only hidden files, and files that members deleted earlier.'
          : isWhole && shares.length > 0
            ? 'the files that members added, changed or deleted.'
            : 'all these files.'}
      </p>
    </Form>
  );
}

/** The entry at a path, if there is one, or those of the whole folder. */
async function entriesAt(backend: Backend, folder: string, path: string, recursive: boolean) {
  const list = (at: string, isDeep: boolean) => listEntries({ backend, id: folder }, at, isDeep);
  if (!path) return list('', recursive);
  const top = await backend.call('files.stat', { folder, path }).catch((error: unknown) => {
    if (!hasCode(error, 'not-found')) throw error;
  });
  if (!top) return [];
  return recursive && top.kind === 'directory' ? list(path, true) : [top];
}

/** Returns the versions of which there is a private copy now. */
async function keepCopy(own: Backend, { space, folder, path, name }: Plan) {
  const backend = inSpace(own, space.id);
  const files = (await entriesAt(backend, folder, path, true)).filter((it) => it.kind === 'file');
  const below = (it: Entry) => it.path.slice(path ? path.length + 1 : 0);
  const items = files.map((it) => ({ sha256: it.sha256, to: joinPath(name, below(it)) }));
  const { id } = await own.call('files.create', { name: KEPT });
  const source = { kind: 'path', folder, path } as const;
  const copies = await copyItems({ backend, source, include: EVERYTHING }, { folder: id }, items);
  return files.filter((_, at) => copies[at].entry).map(({ version }) => version);
}

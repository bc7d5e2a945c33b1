// Takes a folder, directory or file out of a space.

import { listEntries } from '../files/contents.ts';
import { inSpace } from '../model/spaces.js';
import { revokeInvites } from '../spaces/members.tsx';
import type { Context, Space } from '../types.js';
import { href } from '../ui/route.js';
import { confirmAction } from './confirm.tsx';
import { SINGLE_FILES, copyFile, selectFiles } from './copy-files.ts';
import { everyoneIn } from './people.ts';
import { listShares, stopShares } from './shares.ts';

/** The private folder for the copies. Files that members added or changed exist nowhere else. */
const KEPT = 'No longer shared';

/** What a pod adds to the name of a copy whose path is taken. */
const BESIDE = / \(conflict original [0-9a-f]{8}\)/;

type Shared = { space: Space; folder: string; path?: string };

export async function withdrawFiles(context: Context, shared: Shared, onDone: () => void) {
  const { space, folder, path } = shared;
  const backend = inSpace(context.backend, space.id);
  const { target, omitted } = await selectFiles(backend, folder, path);
  const shares = await sharesInto(context, shared);
  let keepsCopy = true;
  const body = (
    <>
      <p>
        The shared files are deleted for {everyoneIn(space)}, also from synced folders. Open invites
        to {space.name} stop working.
      </p>
      <p>Members, and anyone you invite later, can still find the files in Trash.</p>
      {shares.map(({ path: key, title }) => (
        <p key={key}>Your original “{title}” stays, and its changes are no longer shared.</p>
      ))}
      <label class="check">
        <input type="checkbox" defaultChecked onChange={() => (keepsCopy = !keepsCopy)} />
        Keep a private copy in “{KEPT}”{omitted > 0 && ', without hidden files and links'}
      </label>
    </>
  );
  const question = { title: `Stop sharing ${path ?? target}?`, submit: 'Stop sharing', body };
  confirmAction(context, question, async () => {
    await stopShares(context.backend, shares);
    await revokeInvites(context, space.id);
    const entries = path ? [{ path }] : await listEntries({ backend, id: folder }, '');
    if (keepsCopy) await keepCopy(context, shared);
    for (const top of new Set(entries.map((entry) => entry.path)))
      await backend.call('files.delete', { folder, path: top, recursive: true });
    onDone();
    location.replace(href('files'));
  });
}

/** The shares that would put files at this path again. */
async function sharesInto({ backend }: Context, { space, folder, path }: Shared) {
  const shared = inSpace(backend, space.id);
  const { folders } = await shared.call('files.folders', {});
  const isSingle = path && folders.some(({ id, name }) => id === folder && name === SINGLE_FILES);
  // The copy may have a conflict name, or one that a member gave it.
  const history = isSingle ? await shared.call('files.history', { folder, path, limit: 10_000 }) : undefined;
  const names = history?.entries.flatMap((it) => [it.path, it.path.replace(BESIDE, '')]);
  return (await listShares(backend)).filter(({ source, ...share }) => {
    const isInto = share.space === space.id && source.kind === 'files' && source.target === folder;
    return isInto && (!names || names.includes(share.title));
  });
}

async function keepCopy({ backend }: Context, { space, folder, path }: Shared) {
  const from = inSpace(backend, space.id);
  const selection = await selectFiles(from, folder, path);
  await backend.call('files.create', { name: KEPT });
  for (const file of selection.files) {
    const copy = { ...file, path: `${selection.target}/${file.path}` };
    await copyFile(from, backend, { ...selection, target: KEPT }, copy);
  }
}

// The deleted folders that can still be restored.

import { Button } from '../components/controls.tsx';
import { usePod } from '../hooks/pod.ts';
import { count } from '../model/format.js';
import { inSpace } from '../model/spaces.js';
import type { Methods } from '../types.js';

type Status = Methods['folder.undelete']['answer'];

export function DeletedFolders({ deleted }: { deleted: Status[] }) {
  const { backend, monitor } = usePod();
  if (deleted.length === 0) return null;
  const restore = async ({ id, space }: Status) => {
    await (space ? inSpace(backend, space) : backend).call('folder.undelete', { folder: id });
    await monitor.refresh();
  };
  const row = (folder: Status) => (
    <div key={`${folder.space}/${folder.id}`} class="record-row">
      <span class="grow">
        <strong class="clip">{folder.name}</strong>
        <small class="clip">
          {['Deleted', count(folder.files, 'file'), folder.space_name].filter(Boolean).join(' · ')}
        </small>
      </span>
      <Button onClick={() => restore(folder)}>Restore</Button>
    </div>
  );
  return <div class="card">{deleted.map(row)}</div>;
}

// A file or a directory in the list or the grid.

import { Icon } from '../components/blocks.tsx';
import { useLoad } from '../hooks/load.ts';
import { useAbortable, usePod } from '../hooks/pod.ts';
import { baseName, dateTime, size } from '../model/format.js';
import { useVisible } from '../records/parts.tsx';
import type { Entry } from './contents.ts';
import { derivedOf } from './derived.ts';
import { type Folder, folderLink } from './folder.ts';
import { hasThumbnail, thumbnail } from './thumbnails.ts';

type Props = { folder: Folder; entry: Entry };

/** The version tells concurrent files at one path apart. */
export const entryLink = (folder: Folder, { kind, path, version }: Entry) =>
  folderLink(folder, kind === 'directory' ? { path } : { file: path, version });

export const entryDetail = ({ bytes, mtime_ms }: Entry) => `${size(bytes)} · ${dateTime(mtime_ms)}`;

export function EntryLink({ folder, entry, isGrid }: Props & { isGrid: boolean }) {
  const [name, isDirectory] = [baseName(entry.path), entry.kind === 'directory'];
  return (
    <a class={isGrid ? 'file-cell' : 'record-row'} href={entryLink(folder, entry)} title={name}>
      {hasThumbnail(entry) ? (
        <Thumbnail folder={folder} entry={entry} />
      ) : (
        <span class={isDirectory ? 'tile good' : 'tile'}>
          <Icon name={isDirectory ? 'folder' : 'notes'} />
        </span>
      )}
      <span class="grow">
        <strong class="clip">{name}</strong>
        {!isGrid && !isDirectory && <small>{entryDetail(entry)}</small>}
      </span>
    </a>
  );
}

/** Holds its picture only near the screen. If that fails, the preview names the cause. */
function Thumbnail({ folder, entry }: Props) {
  const [ref, visible] = useVisible<HTMLSpanElement>();
  const load = async (signal: AbortSignal) => {
    if (!visible) return '';
    return thumbnail({ folder, entry, derived: await derivedOf(folder, entry.sha256) }, signal);
  };
  const { value, reload } = useLoad(load, [visible, entry.sha256]);
  const { monitor } = usePod();
  // A pod may still derive the picture.
  useAbortable(
    (signal) => void (visible && !value && monitor.on('data', signal, reload)),
    [reload, value],
  );
  return (
    <span ref={ref} class="tile file-thumbnail">
      {value ? <img src={value} alt="" draggable={false} /> : <Icon name="picture" />}
    </span>
  );
}

// The files of one directory: pictures and videos as a grid, and the others as a list.

import { useEffect, useRef, useState } from 'preact/hooks';
import { Icon, Row } from '../app/components/blocks.tsx';
import { mediaOf } from '../app/files/names.ts';
import { baseName, count, size } from '../app/model/format.js';
import { usePicture } from './hooks.ts';
import type { SharedFile, Stored } from './listing.ts';

const PAGE_FILES = 200;

/** A picture without a thumbnail stands in for it up to this size. */
const ORIGINAL_BYTES_MAX = 8e6;

const isVisual = (file: SharedFile) =>
  Boolean(file.thumbnail) || ['image', 'video'].includes(mediaOf(file.path)?.kind ?? '');

/** The files directly in `directory`, in the order in which they are shown. */
export function filesIn(files: SharedFile[], directory: string) {
  const own = files.filter(({ path }) => path.startsWith(directory) && !path.includes('/', directory.length));
  return [...own.filter((file) => !isVisual(file)), ...own.filter(isVisual)];
}

interface Props {
  files: SharedFile[];
  /** Empty, or ends with a slash. */
  directory: string;
  open(file: SharedFile): void;
  enter(directory: string): void;
}

export function Browse({ files, directory, open, enter }: Props) {
  const [limit, setLimit] = useState(PAGE_FILES);
  const [own, below] = [filesIn(files, directory), new Map<string, number>()];
  for (const { path } of files.filter((file) => file.path.startsWith(directory))) {
    const inner = path.slice(0, path.indexOf('/', directory.length) + 1);
    if (inner) below.set(inner, (below.get(inner) ?? 0) + 1);
  }
  const name = (path: string, act: () => void) => <button class="text" onClick={act}>{baseName(path)}</button>;
  const shown = own.slice(0, limit);
  const rows = [
    ...Array.from(below, ([path, total]) => (
      <Row key={path} icon="folder" title={name(path.slice(0, -1), () => enter(path))} detail={count(total, 'file')} />
    )),
    ...shown.filter((file) => !isVisual(file)).map((file) => (
      <Row key={file.path} icon="notes" title={name(file.path, () => open(file))} detail={size(file.bytes)} />
    )),
  ];
  return (
    <>
      {rows.length > 0 && <div class="card">{rows}</div>}
      <div class="tiles">
        {shown.filter(isVisual).map((file) => <Tile key={file.path} file={file} open={open} />)}
      </div>
      {own.length > limit && (
        <button class="button secondary" onClick={() => setLimit(limit + PAGE_FILES)}>Show more</button>
      )}
    </>
  );
}

function Tile({ file, open }: Pick<Props, 'open'> & { file: SharedFile }) {
  const [element, [isSeen, setSeen]] = [useRef<HTMLButtonElement>(null), useState(false)];
  useEffect(() => {
    const observer = new IntersectionObserver((all) => all.some((it) => it.isIntersecting) && setSeen(true));
    if (element.current) observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  const media = mediaOf(file.path);
  const original = media?.kind === 'image' && file.bytes <= ORIGINAL_BYTES_MAX ? file : undefined;
  const [stored, type] = file.thumbnail ? [file.thumbnail, 'image/jpeg'] : [original, media?.type];
  return (
    <button ref={element} onClick={() => open(file)}>
      <Icon name="picture" />
      <small>{baseName(file.path)}</small>
      {isSeen && stored && type && <Thumbnail {...{ stored, type }} />}
      {media?.kind === 'video' && <span class="badge plain">Video</span>}
    </button>
  );
}

/** It covers the file's name, which remains if it cannot be shown. */
function Thumbnail({ stored, type }: { stored: Stored; type: string }) {
  const [{ value }, [isBroken, setBroken]] = [usePicture(stored, type), useState(false)];
  return value && !isBroken ? <img src={value} alt="" onError={() => setBroken(true)} /> : null;
}

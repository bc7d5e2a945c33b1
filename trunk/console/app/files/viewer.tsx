// Shows a file's contents without ever running them.

import { useState } from 'preact/hooks';
import { Empty, Loaded } from '../components/blocks.tsx';
import { useLoad } from '../hooks/load.ts';
import { baseName, size } from '../model/format.js';
import { dataUrl } from '../ui/files.js';
import { type Entry, type FolderRef, openFile } from './contents.ts';
import { derivedOf } from './derived.ts';
import { type Media, extension, mediaOf, needsPreview } from './names.ts';
import { PdfView } from './pdf-view.tsx';
import { PICTURE_BYTES_MAX, derivedPicture } from './thumbnails.ts';
import { Video } from './video.tsx';

const BYTES_MAX = { image: PICTURE_BYTES_MAX, audio: 200e6, text: 1e6, pdf: 200e6 };

/** `source` is an address, the text, or the reason why there is no preview. A blob is a PDF. */
type Shown = { kind: Media['kind'] | 'text' | 'none'; source: string } | Blob;

export function Viewer({ folder, entry }: { folder: FolderRef; entry: Entry }) {
  const state = useLoad((signal) => load(folder, entry, signal), []);
  const [isBroken, setBroken] = useState(false);
  const show = (shown: Shown) => {
    if (shown instanceof Blob) return <PdfView file={shown} />;
    const { kind, source } = shown;
    const media = { src: source, onError: () => setBroken(true) };
    if (kind === 'none' || isBroken) {
      const cause = isBroken ? 'This browser cannot read the format, or it is damaged.' : source;
      return <Empty icon="notes" title="No preview" detail={`${cause} Download it to open it.`} />;
    }
    if (kind === 'image') return <img {...media} alt={baseName(entry.path)} draggable={false} />;
    if (kind === 'video') return <Video folder={folder} entry={entry} />;
    return kind === 'audio' ? <audio {...media} controls /> : <pre tabindex={0}>{source}</pre>;
  };
  return (
    <div class="file-viewer">
      <Loaded state={state}>{show}</Loaded>
    </div>
  );
}

async function load(folder: FolderRef, entry: Entry, signal: AbortSignal): Promise<Shown> {
  const none = (source: string): Shown => ({ kind: 'none', source });
  const other = extension(entry.path).toLowerCase() === 'pdf' ? 'pdf' : 'text';
  const { kind, type } = mediaOf(entry.path) ?? ({ kind: other, type: '' } as const);
  if (kind === 'video') return { kind, source: '' };
  if (kind === 'image' && (needsPreview(entry.path) || entry.bytes > BYTES_MAX.image)) {
    const source = await derivedPicture(await derivedOf(folder, entry.sha256), 'preview');
    if (source) return { kind, source };
  }
  if (entry.bytes > BYTES_MAX[kind]) {
    return none(`Files of this type have no preview above ${size(BYTES_MAX[kind])}.`);
  }
  const contents = await openFile(folder, entry, signal);
  if (kind === 'pdf') return contents;
  if (kind === 'image') return { kind, source: await dataUrl(contents, type) };
  if (kind === 'text') {
    const source = await contents.text();
    return source.includes('\0') ? none('Rhizome cannot show this format.') : { kind, source };
  }
  signal.throwIfAborted();
  // A blob URL has the console's origin, but its audio type keeps it from being a page.
  const source = URL.createObjectURL(new Blob([contents], { type }));
  signal.addEventListener('abort', () => URL.revokeObjectURL(source));
  return { kind, source };
}

// Shows a file's contents without ever running them.

import type { ComponentChild } from 'preact';
import { useState } from 'preact/hooks';
import { Empty, ErrorNotice } from '../app/components/blocks.tsx';
import { PdfView } from '../app/files/pdf-view.tsx';
import { extension, mediaOf } from '../app/files/names.ts';
import { baseName, size } from '../app/model/format.js';
import { addressOf, useLink, useOnce } from './hooks.ts';
import type { SharedFile } from './listing.ts';
import { Note, isMarkdown } from './note.tsx';

const BYTES_MAX = { image: 50e6, video: 500e6, audio: 500e6, pdf: 100e6, text: 2e6 };

const NoPreview = ({ why }: { why: string }) => (
  <Empty icon="notes" title="No preview" detail={`${why} Download it to open it.`} />
);

interface Props {
  file: SharedFile;
  /** The files that a note may show or link to. */
  files: SharedFile[];
  showsHiddenText: boolean;
  open(file: SharedFile): void;
}

export function Preview({ file, files, open, showsHiddenText }: Props) {
  const [link, [done, setDone], [isBroken, setBroken]] = [useLink(), useState(0), useState(false)];
  const media = mediaOf(file.path);
  // An animation has a still preview, and a video's is its poster.
  const small = /^(video|image\/gif)/.test(media?.type ?? '') ? undefined : file.preview;
  const ending = extension(file.path).toLowerCase();
  const other = { kind: ending === 'pdf' ? 'pdf' : 'text', type: '' } as const;
  const { kind, type } = small ? ({ kind: 'image', type: 'image/jpeg' } as const) : (media ?? other);
  const stored = small ?? file;
  const { value, error } = useOnce(async (signal): Promise<ComponentChild> => {
    if (stored.bytes > BYTES_MAX[kind]) return <NoPreview why={`It has ${size(file.bytes)}.`} />;
    const contents = await link.read(stored, signal, (bytes) => setDone((sum) => sum + bytes));
    if (kind === 'pdf') return <PdfView file={contents} />;
    if (kind === 'text') {
      const text = await contents.text();
      if (text.includes('\0')) return <NoPreview why="This page cannot show its format." />;
      return isMarkdown(file) ? <Note {...{ text, file, files, open, showsHiddenText }} /> : <pre tabindex={0}>{text}</pre>;
    }
    const source = { src: await addressOf(contents, type, signal), onError: () => setBroken(true) };
    if (kind === 'image') return <img {...source} alt={file.caption || baseName(file.path)} />;
    if (kind === 'audio') return <audio {...source} controls />;
    // Without a decoder, only the sound would play.
    const check = ({ currentTarget }: { currentTarget: HTMLVideoElement }) =>
      setBroken(currentTarget.videoWidth === 0);
    return <video {...source} controls playsinline onLoadedMetadata={check} />;
  });
  if (error !== undefined) return <ErrorNotice error={error} />;
  if (isBroken) return <NoPreview why="This browser cannot read its format." />;
  return (
    <div class="preview">
      {value ?? <progress aria-label="Loading" aria-busy value={done} max={stored.bytes || 1} />}
      {file.caption && <p>{file.caption}</p>}
    </div>
  );
}

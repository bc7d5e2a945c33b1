// Plays a video by ranges, and says why if the browser cannot.

import { useState } from 'preact/hooks';
import { Loaded, Notice } from '../components/blocks.tsx';
import { useLoad } from '../hooks/load.ts';
import { size } from '../model/format.js';
import { type Entry, type FolderRef, contentKey, openFile, readChunk } from './contents.ts';
import { mediaOf } from './names.ts';

/** Without an address for ranges, the whole video is downloaded first. */
const WHOLE_BYTES_MAX = 200e6;

const UNSUPPORTED = `This browser cannot play this video’s format, or the video is damaged. Many
  phones record in HEVC (H.265), which not every browser can decode. Download the video to play it
  in another app.`;

const INTERRUPTED = 'The video stopped loading. Check the connection, and open it again.';

type Props = { folder: FolderRef; entry: Entry; poster?: string; onEnded?(): void };

/** With `onEnded`, it starts at once and has no controls. */
export function Video({ folder, entry, poster, onEnded }: Props) {
  const state = useLoad((signal) => videoAddress(folder, entry, signal), [entry.sha256]);
  const [problem, setProblem] = useState('');
  const check = ({ currentTarget: { error, videoWidth } }: { currentTarget: HTMLVideoElement }) => {
    if (error?.code === MediaError.MEDIA_ERR_NETWORK) setProblem(INTERRUPTED);
    // Without a decoder for the picture, browsers play only the sound and report no error.
    else if (error || videoWidth === 0) setProblem(UNSUPPORTED);
  };
  return (
    <Loaded state={state}>
      {(src) =>
        problem ? (
          <Notice tone="warn">{problem}</Notice>
        ) : (
          <video
            {...{ src, poster, onEnded }}
            controls={!onEnded}
            autoplay={Boolean(onEnded)}
            preload="metadata"
            playsinline
            onError={check}
            onLoadedMetadata={check}
          />
        )
      }
    </Loaded>
  );
}

async function videoAddress(folder: FolderRef, entry: Entry, signal: AbortSignal) {
  const { backend, id, space } = folder;
  const saved = await backend.offline?.saved(contentKey(folder, entry));
  if (!saved) {
    // The element would report unavailable contents as an unsupported format.
    await readChunk(folder, entry, { length: 1 }, signal);
    const { url } = await backend.call('console.video', {
      folder: id,
      version: entry.version,
      space,
    });
    if (url) return url;
    if (entry.bytes > WHOLE_BYTES_MAX) {
      throw new Error(
        `This browser cannot play videos above ${size(WHOLE_BYTES_MAX)}. Download it.`,
      );
    }
  }
  const contents = saved ?? (await openFile(folder, entry, signal));
  signal.throwIfAborted();
  // A blob URL has the console's origin, but its video type keeps it from being a page.
  const type = mediaOf(entry.path)?.type === 'video/webm' ? 'video/webm' : 'video/mp4';
  const url = URL.createObjectURL(new Blob([contents], { type }));
  signal.addEventListener('abort', () => URL.revokeObjectURL(url));
  return url;
}

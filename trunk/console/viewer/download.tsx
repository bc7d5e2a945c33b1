// Saves one file, or several as a ZIP archive. Nothing is saved unless all of it is verified.

import { useState } from 'preact/hooks';
import { zip } from '../../../sdk/js/src/account/zip.js';
import { ErrorNotice, Icon } from '../app/components/blocks.tsx';
import { useAction } from '../app/hooks/action.ts';
import { baseName } from '../app/model/format.js';
import { saveFile } from '../app/ui/files.js';
import { useLink } from './hooks.ts';
import { type SharedFile, safeName } from './listing.ts';

export const totalOf = (files: SharedFile[]) => files.reduce((sum, { bytes }) => sum + bytes, 0);

/** With `archive`, the files are saved as `archive.zip`. */
export function Download({ files, archive }: { files: SharedFile[]; archive?: string }) {
  const [link, [done, setDone]] = [useLink(), useState(0)];
  const count = (bytes: number) => setDone((before) => before + bytes);
  async function* entries() {
    for (const file of files) yield { name: file.path, chunks: link.chunks(file) };
  }
  const { run, busy, error } = useAction(async () => {
    setDone(0);
    if (!archive) return saveFile(baseName(files[0].path), await link.read(files[0], undefined, count));
    const parts: Blob[] = [];
    for await (const part of zip(entries())) {
      parts.push(new Blob([part as Uint8Array<ArrayBuffer>]));
      count(part.length);
    }
    saveFile(`${safeName(archive)}.zip`, new Blob(parts));
  });
  return (
    <>
      <button class="button primary" aria-disabled={busy || undefined} onClick={run}>
        <Icon name="download" />
        {archive ? 'Download all' : 'Download'}
      </button>
      {busy && <progress aria-label="Downloading" value={done} max={totalOf(files)} />}
      {error !== undefined && <ErrorNotice error={error} />}
    </>
  );
}

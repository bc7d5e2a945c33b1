// Uploads: dropping files, choosing their folder, progress and failures.

import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLoad } from '../hooks/load.ts';
import { useAbortable, usePod } from '../hooks/pod.ts';
import { hasCode } from '../model/error.js';
import { baseName, count } from '../model/format.js';
import { Input, Select } from '../records/editor.tsx';
import { fromPlaces } from '../share/places.ts';
import type { Context } from '../types.js';
import { showError } from '../ui/controls.js';
import { toast } from '../ui/dialog.js';
import { type Picked, droppedFiles } from '../ui/files.js';
import { type Entry, type FolderRef, hasContents, hashOf, uploadFile } from './contents.ts';
import { type Folder, folderLink, foldersIn } from './folder.ts';
import { joinPath, mediaOf } from './names.ts';

/** Takes the files that are dropped anywhere on the page. */
export function useDrop(take: (picked: Picked[]) => unknown) {
  useAbortable((signal) => {
    const handle = (event: DragEvent) => {
      if (!event.dataTransfer?.types.includes('Files')) return;
      event.preventDefault();
      if (event.type === 'drop') droppedFiles(event.dataTransfer).then(take).catch(showError);
    };
    addEventListener('dragover', handle, { signal });
    addEventListener('drop', handle, { signal });
  }, []);
}

export async function chooseDestination(context: Context, picked: Picked[]) {
  if (picked.length === 0) return;
  const { items } = await fromPlaces(context.backend, foldersIn);
  const folders = items.filter(({ place }) => place.writable);
  openDialog(context, `Upload ${count(picked.length, 'file')}`, (close) => (
    <Destination {...{ folders, picked, close }} />
  ));
}

type DestinationProps = { folders: Folder[]; picked: Picked[]; close: () => void };

function Destination({ folders, picked, close }: DestinationProps) {
  const context = usePod();
  const { backend } = context;
  const [name, setName] = useState(picked.every((it) => mediaOf(it.path)) ? 'Photos' : 'Documents');
  const [index, setIndex] = useState(folders.findIndex((it) => !it.space && it.name === name));
  const options = folders.map(({ name: text, place: { space } }, at): [string, string] => [
    String(at),
    space ? `${text} (shared with ${space.name})` : text,
  ]);
  const start = async () => {
    const folder = folders[index] ?? { ...(await backend.call('files.create', { name })), backend };
    await context.monitor.refresh();
    close();
    location.assign(folderLink(folder));
    upload(context, folder, '', picked);
  };
  return (
    <Form submit="Upload" onSubmit={start} onCancel={close}>
      <Select
        label="Folder"
        options={[...options, ['-1', 'A new folder']]}
        value={String(index)}
        set={(value) => setIndex(Number(value))}
      />
      {index < 0 && <Input label="Name" required value={name} set={setName} />}
    </Form>
  );
}

export interface UploadOptions {
  /** Whether the file's contents are stored already. By default, only its own path counts. */
  isStored?(file: File, signal: AbortSignal): Promise<boolean>;
  onUploaded?(entry: Entry): Promise<unknown>;
  /** Whether the user does not care which name a file gets. */
  ignoresNames?: boolean;
  withoutLocation?: boolean;
}

type Job = { folder: FolderRef; files: Picked[]; options: UploadOptions; isRunning: boolean };

let running = 0;

/** Each upload ends with a refresh, so that screens may skip costly reloads until then. */
export const isUploading = () => running > 0;

export function upload(
  context: Context,
  folder: FolderRef,
  directory: string,
  picked: Picked[],
  options: UploadOptions = {},
) {
  if (picked.length === 0) return;
  const files = picked.map((it) => ({ ...it, path: joinPath(directory, it.path).normalize() }));
  const job = { folder, files, options, isRunning: true };
  openDialog(context, 'Upload', (close) => <Progress job={job} close={close} />, {
    hasEdits: () => job.isRunning,
  });
}

function Progress({ job, close }: { job: Job; close: () => void }) {
  const context = usePod();
  const [done, setDone] = useState(0);
  const total = job.files.length;
  const { value: report } = useLoad(async (signal) => {
    running += 1;
    const result = await uploadAll(job, signal, setDone).finally(() => (running -= 1));
    job.isRunning = false;
    await context.monitor.refresh();
    if (result.remarks.length + result.skipped > 0 || signal.aborted) return result;
    close();
    toast(`Uploaded ${count(total, 'file')}`);
    return undefined;
  }, []);
  if (!report) {
    return (
      <div class="progress">
        {`File ${Math.floor(done) + 1} of ${total}`}
        <progress aria-label="Upload" value={done} max={total} />
        <Button onClick={close}>Stop</Button>
      </div>
    );
  }
  const { failed, remarks, skipped } = report;
  const retry = () => {
    close();
    upload(context, job.folder, '', failed, job.options);
  };
  return (
    <>
      <Notice tone={failed.length > 0 ? 'bad' : 'good'}>
        {`Uploaded ${total - failed.length - skipped} of ${count(total, 'file')}.`}
        {skipped > 0 && ` Skipped ${count(skipped, 'file')} that you already have.`}
      </Notice>
      <ul>
        {remarks.map((text, index) => (
          <li key={index}>{text}</li>
        ))}
      </ul>
      <div class="actions end">
        {failed.length > 0 && <Button onClick={retry}>Try again</Button>}
        <Button onClick={close}>Done</Button>
      </div>
    </>
  );
}

/** One file's failure does not stop the others. */
async function uploadAll(job: Job, signal: AbortSignal, show: (at: number) => void) {
  const { folder, files, options } = job;
  const report = { failed: [] as Picked[], remarks: [] as string[], skipped: 0 };
  const numbers = new Map<string, number>();
  for (const [index, { path, file }] of files.entries()) {
    const onProgress = (bytes: number) => show(index + bytes / Math.max(file.size, 1));
    try {
      signal.throwIfAborted();
      onProgress(0);
      if (await (options.isStored?.(file, signal) ?? isAtPath(folder, { path, file }, signal))) {
        report.skipped += 1;
        continue;
      }
      const terms = { numbers, signal, onProgress, withoutLocation: options.withoutLocation };
      const saved = await uploadFile(folder, { path, file, ...terms });
      await options.onUploaded?.(saved);
      if (saved.path === path || options.ignoresNames) continue;
      report.remarks.push(`${path} exists, so yours is named ${baseName(saved.path)}.`);
    } catch (error) {
      report.failed.push({ path, file });
      report.remarks.push(`${path}: ${error instanceof Error ? error.message : error}`);
    }
  }
  return report;
}

async function isAtPath(folder: FolderRef, { path, file }: Picked, signal: AbortSignal) {
  try {
    const entry = await folder.backend.call('files.stat', { folder: folder.id, path });
    if (entry.kind !== 'file' || entry.bytes !== file.size) return false;
    return entry.sha256 === (await hashOf(file, signal)) && (await hasContents(folder, entry, signal));
  } catch (error) {
    if (hasCode(error, 'not-found')) return false;
    throw error;
  }
}

// Restoring an identity, first steps: finding its copy on a cloud peer or in a backup.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { Progress } from '../components/meter.tsx';
import { WordsField } from '../devices/words-field.tsx';
import { usePod } from '../hooks/pod.ts';
import { dateTime } from '../model/format.js';
import { Input, Select } from '../records/editor.tsx';
import type { Api, Context, PinSource } from '../types.js';
import { BucketFields, FolderField, NO_BUCKET, bucketOf, expandHome } from './fields.tsx';
import { type Found, Restore, progressOf } from './restore.tsx';

/** The name of a pin's block or root. See docs/format/pins.md. */
const PIN_FILE = /(^|-)baf[a-z2-7]{50,}$/;

/** The part of a path that is inside a pin's folder. */
const INSIDE_PIN = /[/\\]rhizome-pins([/\\].*)?$/;

const PART_OF_PIN =
  'This file is one piece of an automatic backup. Under Backup folder, choose the folder that contains “rhizome-pins”.';

const SOURCES = { peer: 'From a cloud peer', backup: 'From a backup', s3: 'From S3' };

type Request = Api['RecoveryRestoreRequest'];
type Pin = PinSource & { words: string };
type Report = (progress: ComponentChildren) => void;
type Step = { pin: Pin; backups: Api['DatedBackup'][] } | { request: Request; found: Found };

export function recover(outer: Context) {
  const context = { ...outer, backend: outer.backend.forIdentity(undefined) };
  openDialog(context, 'Recover', (close) => <Recover close={close} />);
}

function Recover({ close }: { close(): void }) {
  const [step, setStep] = useState<Step>();
  const [progress, report] = useState<ComponentChildren>();
  const advance = (next: (report: Report) => Promise<Step>) =>
    next(report)
      .then(setStep)
      .finally(() => report(undefined));
  if (!step) return <Source {...{ advance, progress }} />;
  return 'pin' in step ? (
    <Dates {...step} {...{ advance, progress }} />
  ) : (
    <Restore {...step} close={close} />
  );
}

type StepProps = {
  advance(next: (report: Report) => Promise<Step>): Promise<void>;
  progress: ComponentChildren;
};

function Source({ advance, progress }: StepProps) {
  const context = usePod();
  const [source, setSource] = useState('peer');
  const [[words, setWords], [peer, setPeer], [folder, setFolder]] = [
    useState(''),
    useState(''),
    useState(''),
  ];
  const [[files, setFiles], [spaces, setSpaces]] = [useState<File[]>([]), useState<File[]>([])];
  const [bucket, setBucket] = useState(NO_BUCKET);
  const find = async (report: Report) => {
    report(
      <Progress>
        {source === 'peer' ? 'Contacting your cloud peer…' : 'Reading the backup…'}
      </Progress>,
    );
    if (source === 'peer') return inspect(context, { words, peer: peer.trim() }, report);
    if (source === 's3') return datesOf(context, { words, bucket: bucketOf(bucket) });
    const [file, path] = [files.at(0), expandHome(context.backend, folder)];
    if (file && !PIN_FILE.test(file.name))
      return inspect(context, { words, file: await upload(context, file, spaces) }, report);
    if (!path) throw new Error(file ? PART_OF_PIN : 'Choose a backup folder or a backup file.');
    return datesOf(context, { words, folder: path.replace(INSIDE_PIN, '/') });
  };
  const choose = (id: string) => {
    setSource(id);
    if (id !== source) [setFiles, setSpaces].forEach((set) => set([]));
  };
  const hint = 'The folder of your automatic backups, on the computer that runs your pod.';
  return (
    <Form submit="Find my data" onSubmit={() => advance(find)}>
      <WordsField onInput={setWords} />
      <div class="tabs">
        {Object.entries(SOURCES).map(([id, name]) => (
          <button key={id} type="button" aria-pressed={id === source} onClick={() => choose(id)}>
            {name}
          </button>
        ))}
      </div>
      {source === 'peer' && (
        <Input
          label="Cloud peer address"
          hint="Its address or invitation."
          required
          value={peer}
          set={setPeer}
        />
      )}
      {source === 's3' && <BucketFields value={bucket} set={setBucket} />}
      {source === 'backup' && (
        <>
          <FolderField
            label="Backup folder"
            hint={hint}
            value={folder}
            set={setFolder}
            isOptional
          />
          <Field label="Backup file" hint="Instead of a folder: a backup that ends in “.car”.">
            <input
              type="file"
              onChange={(event) => setFiles([...(event.currentTarget.files ?? [])])}
            />
          </Field>
          <Field
            label="Space files"
            hint="If a folder ending in “.spaces” is beside the file, choose all its files."
          >
            <input
              type="file"
              multiple
              onChange={(event) => setSpaces([...(event.currentTarget.files ?? [])])}
            />
          </Field>
        </>
      )}
      {progress}
    </Form>
  );
}

function Dates({ pin, backups, advance, progress }: StepProps & Extract<Step, { pin: Pin }>) {
  const context = usePod();
  const [date, setDate] = useState('');
  // Without a time, the pod takes the backup with the newest data.
  const options = backups
    .flatMap(({ created_ms: ms, left_out: missing }) => (ms ? [{ ms, missing }] : []))
    .map(({ ms, missing }, index): [string, string] => [
      index === 0 ? '' : String(ms),
      `${dateTime(ms)}${index === 0 ? ' (newest)' : ''}${missing > 0 ? ' (incomplete)' : ''}`,
    ]);
  const read = async (report: Report) => {
    report(<Progress>Reading the backup…</Progress>);
    const [file, isEarlier] = [`${(await openTransfer(context)).id}/backup.car`, date !== ''];
    const request = { ...pin, to: file, at_ms: isEarlier ? Number(date) : undefined };
    await context.backend.call('console.pin.export', request, { signal: context.signal });
    return inspect(
      context,
      { words: pin.words, file, offline: isEarlier, isolate: isEarlier },
      report,
    );
  };
  return (
    <Form submit="Continue" onSubmit={() => advance(read)}>
      <Select label="Date" options={options} value={date} set={setDate} />
      {progress}
    </Form>
  );
}

async function openTransfer({ backend, signal }: Context) {
  const transfer = await backend.transfer('backup');
  signal.addEventListener('abort', transfer.discard);
  return transfer;
}

async function upload(context: Context, file: File, spaces: File[]) {
  const transfer = await openTransfer(context);
  await transfer.upload('backup.car', file, context.signal);
  for (const one of spaces)
    await transfer.upload(`backup.car.spaces/${one.name}`, one, context.signal);
  return `${transfer.id}/backup.car`;
}

async function datesOf({ backend, signal }: Context, pin: Pin): Promise<Step> {
  const { backups } = await backend.call('console.pin.history', pin, { signal });
  if (backups.length > 0) return { pin, backups };
  throw new Error(
    `This ${'bucket' in pin ? 'bucket' : 'folder'} has no backups for these recovery words.`,
  );
}

async function inspect(
  { backend, signal }: Context,
  request: Request,
  report: Report,
): Promise<Step> {
  const found: Found[] = [];
  const onEvent = (event: Api['RecoveryRestoreEvent']) => {
    if ('devices' in event) found.push(event);
    else if ('device' in event) report(progressOf(event));
  };
  await backend.call('recovery.restore', { ...request, dry_run: true }, { signal, onEvent });
  return { request, found: found[0] };
}

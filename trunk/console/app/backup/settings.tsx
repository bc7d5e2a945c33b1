// Where automatic backups go, how often they run and how many are kept.

import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { Progress } from '../components/meter.tsx';
import { usePod } from '../hooks/pod.ts';
import { count } from '../model/format.js';
import { Select } from '../records/editor.tsx';
import type { Context } from '../types.js';
import { BucketFields, FolderField, NO_BUCKET, bucketOf, expandHome } from './fields.tsx';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const UNITS = Object.entries({ week: 7 * DAY_MS, day: DAY_MS, hour: HOUR_MS });

/** Existing backups: a pin, or without `name` the schedule of full backup files. */
export type Saved = { name?: string; address: string; interval_ms: number; keep?: number | null };

function every(ms: number) {
  const [unit, length] = UNITS.find(([, it]) => ms % it === 0) ?? ['minute', MINUTE_MS];
  return `Every ${ms === length ? unit : count(ms / length, unit)}`;
}

export const describeSettings = ({ interval_ms: ms, keep }: Saved) =>
  `${every(ms)}, keeping ${count(keep ?? 1, 'backup')}`;

export const editBackups = (context: Context, saved?: Saved) =>
  openDialog(context, 'Automatic backups', (close) => <Settings {...{ saved, close }} />);

/** Repeating a new pin's settings after a failed run must change that pin, not add another. */
function nameFor({ monitor }: Context, kind: string, address: string) {
  const pins = monitor.status.pins ?? [];
  const same = pins.find((pin) => pin.address === address && !pin.read_only);
  let name = same?.name ?? kind;
  for (let number = 2; !same && pins.some((pin) => pin.name === name); number += 1)
    name = `${kind}-${number}`;
  return name;
}

function Settings({ saved, close }: { saved?: Saved; close(): void }) {
  const context = usePod();
  const { backend, monitor } = context;
  const [kind, setKind] = useState(saved?.address.startsWith('s3:') ? 's3' : 'disk');
  const [folder, setFolder] = useState(saved?.address ?? '');
  const [bucket, setBucket] = useState({
    ...NO_BUCKET,
    bucket: saved?.address.replace(/^s3:\/\//, '') ?? '',
  });
  const [interval, setInterval] = useState(String(saved?.interval_ms ?? DAY_MS));
  const [keep, setKeep] = useState(String(saved ? (saved.keep ?? 1) : 30));
  const [isRunning, setRunning] = useState(false);
  // A pin whose first run fails is saved all the same, and its row shows the failure.
  const store = () => {
    const timing = { interval_ms: Number(interval), keep: Number(keep) };
    if (kind === 's3') {
      const target = bucketOf(bucket);
      const name = saved?.name ?? nameFor(context, kind, target.address);
      return backend.call('console.pin.bucket', { name, bucket: target, ...timing });
    }
    const settings = { folder: expandHome(backend, folder), ...timing };
    if (saved && !saved.name) return backend.call('backup.schedule', settings);
    return backend.call('pin.schedule', {
      name: saved?.name ?? nameFor(context, kind, settings.folder),
      ...settings,
    });
  };
  const save = async () => {
    const stored = store();
    setRunning(true);
    await stored.finally(() => setRunning(false));
    await monitor.refresh();
    close();
  };
  const intervals = [HOUR_MS, 6 * HOUR_MS, DAY_MS, 7 * DAY_MS, saved?.interval_ms ?? DAY_MS];
  const hint = 'On the computer that runs your pod, ideally on another disk.';
  return (
    <Form submit="Save and back up" onSubmit={save} onCancel={close}>
      {!saved && (
        <Select
          label="Back up to"
          options={[
            ['disk', 'A folder or disk'],
            ['s3', 'S3 storage'],
          ]}
          value={kind}
          set={setKind}
        />
      )}
      {kind === 's3' ? (
        <BucketFields value={bucket} set={setBucket} isSaved={Boolean(saved)} />
      ) : (
        <FolderField
          label="Folder"
          hint={hint}
          value={folder}
          set={setFolder}
          isFixed={Boolean(saved?.name)}
        />
      )}
      <div class="columns">
        <Select
          label="How often"
          options={intervals.map((ms) => [String(ms), every(ms)])}
          value={interval}
          set={setInterval}
        />
        <Field label="Backups to keep">
          <input
            type="number"
            min={1}
            required
            value={keep}
            onInput={(event) => setKeep(event.currentTarget.value)}
          />
        </Field>
      </div>
      {kind === 's3' && (
        <Notice tone="plain">
          A restore needs these details too. Keep them with your recovery kit.
        </Notice>
      )}
      <p class="muted">
        Backups run while the pod is running, and older ones are deleted. Only your recovery kit
        opens them.
      </p>
      {isRunning && <Progress>Writing and verifying a backup…</Progress>}
    </Form>
  );
}

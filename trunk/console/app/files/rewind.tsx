// Returns a folder or a directory to an earlier time.

import { useState } from 'preact/hooks';
import { Loaded } from '../components/blocks.tsx';
import { Button, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { baseName, capitalize, count } from '../model/format.js';
import { toast } from '../ui/dialog.js';
import type { Folder } from './folder.ts';

const PATHS_SHOWN = 8;
const HOUR_MS = 3_600_000;

type Props = { folder: Folder; path: string };

export function RewindButton({ folder, path }: Props) {
  const context = usePod();
  const title = `Restore ${baseName(path) || folder.name} to an earlier time`;
  const open = () => openDialog(context, title, (close) => <Rewind {...{ folder, path, close }} />);
  return <Button icon="timeline" label="Restore to an earlier time" onClick={open} />;
}

/** The value of a `datetime-local` field. */
const localTime = (ms: number) =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);

function Rewind({ folder, path, close }: Props & { close(): void }) {
  const { monitor } = usePod();
  const [time, setTime] = useState(localTime(Date.now() - HOUR_MS));
  const restore = async (isDryRun: boolean) => {
    const ms = new Date(time).getTime();
    if (!(ms >= 0 && ms <= Date.now())) throw new Error('Choose a date and time in the past.');
    return folder.backend.call('files.restore', {
      folder: folder.id,
      path,
      at_ms: ms,
      dry_run: isDryRun,
    });
  };
  const plan = useLoad(() => restore(true), [time]);
  const submit = async () => {
    const { changed } = await restore(false);
    await monitor.refresh();
    close();
    toast(`Restored ${count(changed, 'item')}`);
  };
  const hint = `This folder keeps earlier versions for ${count(folder.keep_days, 'day')}.`;
  return (
    <Form submit="Restore" onSubmit={submit} onCancel={close}>
      <Field label="Date and time" hint={hint}>
        <input
          type="datetime-local"
          step="1"
          required
          value={time}
          onInput={(event) => setTime(event.currentTarget.value)}
        />
      </Field>
      {plan.error instanceof Error ? (
        <p role="status">{capitalize(plan.error.message)}</p>
      ) : (
        <Loaded state={plan}>{(planned) => <Changes {...planned} />}</Loaded>
      )}
      <p class="muted">
        Files that were added later stay. Current contents remain under each file’s Versions.
      </p>
    </Form>
  );
}

function Changes({ changed, paths }: { changed: number; paths: string[] }) {
  if (changed === 0) return <p role="status">Nothing has been changed or deleted since then.</p>;
  return (
    <div role="status">
      <p>This brings back {count(changed, 'item')} on all devices:</p>
      <ul class="file-paths">
        {paths.slice(0, PATHS_SHOWN).map((it) => (
          <li key={it}>{it}</li>
        ))}
        {changed > PATHS_SHOWN && <li>and {(changed - PATHS_SHOWN).toLocaleString()} more</li>}
      </ul>
    </div>
  );
}

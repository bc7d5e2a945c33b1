// Restoring an identity, last steps: what is lost, where the folders go, and what came back.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Dom } from '../components/bridge.tsx';
import { Button, Done, Field, Form } from '../components/controls.tsx';
import { Progress } from '../components/meter.tsx';
import { holdingNotices } from '../flows/holdings.js';
import { adviceFor } from '../home/advice.ts';
import { usePod } from '../hooks/pod.ts';
import { ago, capitalize, count } from '../model/format.js';
import { Check } from '../records/editor.tsx';
import type { Api, Methods } from '../types.js';

export type Found = Extract<Api['RecoveryRestoreEvent'], { event: 'found' }>;

type Result = Methods['recovery.restore']['answer'];

const ISOLATED =
  'This computer will not contact your cloud peer or other devices, which would send your later changes. ' +
  'Keep those devices off this network while you use the earlier date.';

export function progressOf(event: Api['RecoveryRestoreEvent']) {
  if ('documents' in event)
    return (
      <Progress value={event.documents} max={event.documents_total}>
        Restoring documents…
      </Progress>
    );
  if (event.event === 'files')
    return (
      <Progress value={event.progress.done} max={event.progress.total}>
        Writing {event.folder}…
      </Progress>
    );
  if (event.event === 'attachments')
    return (
      <Progress value={event.here} max={event.total}>
        Restoring attachments…
      </Progress>
    );
  return (
    <Progress>
      {event.event === 'waiting' ? `Waiting for ${event.device}…` : 'Restoring documents…'}
    </Progress>
  );
}

export function Restore({
  request,
  found,
  close,
}: {
  request: Api['RecoveryRestoreRequest'];
  found: Found;
  close(): void;
}) {
  const { backend, monitor, signal } = usePod();
  const [[name, setName], [place, setPlace]] = [useState(''), useState('')];
  const [lost, setLost] = useState<string[]>([]);
  const [progress, report] = useState<ComponentChildren>();
  const [result, setResult] = useState<Result>();
  if (result)
    return (
      <Done close={close}>
        <Outcome result={result} isFromFile={Boolean(request.file)} />
      </Done>
    );
  const restore = async () => {
    const choices = { lost, folders_to: place || undefined, name: name.trim() || undefined };
    const restored = await backend
      .call(
        'recovery.restore',
        { ...request, ...choices },
        { signal, onEvent: (event) => report(progressOf(event)) },
      )
      .finally(() => report(undefined));
    await monitor.refresh();
    setResult(restored);
  };
  // The pod accepts only a directory from the system's dialog, so the user cannot type one.
  const choose = async () => {
    setPlace('');
    setPlace((await backend.call('console.folder.pick', {}, { signal })).dir ?? '');
  };
  const devices = found.devices.filter((device) => device.trusted || request.file);
  // This is the time of a checkpoint. Later changes cannot be read before the recovery.
  const recency = found.last_change_ms
    ? ` That includes your changes from ${ago(found.last_change_ms)} and any newer ones in it.`
    : '';
  return (
    <Form submit="Recover" onSubmit={restore}>
      <Notice tone="good">{`Found ${found.name}. Recovery restores everything in this copy.${recency}`}</Notice>
      {request.isolate && <Notice tone="warn">{ISOLATED}</Notice>}
      <fieldset>
        <legend>Which of these are permanently lost?</legend>
        {devices.map(({ id, name: label, trusted }) => (
          <Check
            key={id}
            label={trusted ? label : `${label} (cloud peer)`}
            value={lost.includes(id)}
            set={(isLost) => setLost(isLost ? [...lost, id] : lost.filter((it) => it !== id))}
          />
        ))}
        <small>
          They will be removed, and this computer takes over your spaces that depended on them.
        </small>
        {devices.length > 1 && (
          <div>
            <Button onClick={() => setLost(devices.map(({ id }) => id))}>All are lost</Button>
          </div>
        )}
      </fieldset>
      <Field label="Place for your synced folders" hint="Each gets its own folder there.">
        <input readOnly placeholder="Add them later, under Files" value={place} />
      </Field>
      <div>
        <Button icon="folder" onClick={choose}>
          Choose a place
        </Button>
      </div>
      <Field label="Device name">
        <input
          placeholder="The computer’s name"
          autocomplete="off"
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      </Field>
      {progress}
    </Form>
  );
}

function Outcome({ result, isFromFile }: { result: Result; isFromFile: boolean }) {
  const { attachments_missing: missing = 0, waiting_for: waiting = [], deleted } = result;
  const warnings = [
    deleted && `Later changes deleted ${count(deleted.documents, 'document')}. See Trash.`,
    missing > 0 && `${count(missing, 'attachment')} could not be restored.`,
    result.file_damaged && 'The backup file is damaged. Make a new one.',
    waiting.length > 0 &&
      `New changes await confirmation from ${waiting.join(', ')}. Remove lost devices under Devices.`,
  ].filter((text) => typeof text === 'string');
  return (
    <>
      <Notice tone="good">Restored {count(result.documents, 'document')}.</Notice>
      <Dom render={() => holdingNotices(result.holdings)} />
      {result.guided?.folders?.map(folderNotice)}
      {isFromFile && (
        <Notice tone="plain">To resume automatic backups, set them up again under Backup.</Notice>
      )}
      {warnings.map((text) => (
        <Notice key={text} tone="warn">
          {text}
        </Notice>
      ))}
    </>
  );
}

const folderNotice = ({
  name,
  dir,
  files,
  read_only: isReadOnly,
  problem,
  missing = [],
  hint,
}: Api['RestoredFolder']) => (
  <Notice key={name} tone={problem ? 'warn' : 'good'}>
    {dir
      ? `Folder ${name} is in ${dir} (${count(files, 'file')}).`
      : `Folder ${name} was not written.`}
    {isReadOnly && ' Changes there are not saved while its space is read-only.'}
    {problem && ` ${capitalize(problem)}.`}
    {missing.length > 0 && (
      <details>
        <summary>Missing files</summary>
        {missing.map(({ path, reason }) => (
          <div key={path}>
            <small>{`${path}: ${reason}`}</small>
          </div>
        ))}
      </details>
    )}
    {hint && (
      <div>
        <small>{adviceFor(hint).text}</small>
      </div>
    )}
  </Notice>
);

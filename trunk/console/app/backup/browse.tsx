// Browses the files in a dated backup, and copies some of them out.

import { useState } from 'preact/hooks';
import { Empty, Loaded, Notice, Row } from '../components/blocks.tsx';
import { Button, Done, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { Progress } from '../components/meter.tsx';
import { PickedFolder } from '../components/picked-folder.tsx';
import { WordsField } from '../devices/words-field.tsx';
import { parentOf } from '../files/names.ts';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { baseName, capitalize, count, dateTime, size } from '../model/format.js';
import { Select } from '../records/editor.tsx';
import { Growing } from '../records/parts.tsx';
import type { Api, BackupCopy, BackupEntry, Context } from '../types.js';

const SKIPPED_SHOWN = 20;

type Backup = { name: string; root: string; words: string };

export function browseBackups(context: Context, name: string) {
  const { signal } = openDialog(context, 'Browse backups', () => <Browser name={name} />, {
    shape: 'wide',
  });
  // If this fails, the pod closes the backup when it has been idle.
  signal.addEventListener('abort', () =>
    context.backend.call('console.backup.close', {}).catch(() => {}),
  );
}

function Browser({ name }: { name: string }) {
  const { backend, monitor, signal } = usePod();
  const [typed, setTyped] = useState('');
  const [words, setWords] = useState<string>();
  const state = useLoad(async () => {
    const { backups } = await backend.call('console.pin.history', { name }, { signal });
    const kit = monitor.status.identity?.kit_here
      ? await backend.call('recovery.kit', {})
      : undefined;
    return { backups: backups.filter(({ created_ms: ms }) => ms), kit: kit?.words };
  }, []);
  const unlock = async (root: string) => {
    await backend.call('console.backup.read', { name, root, words: typed, path: '' }, { signal });
    setWords(typed);
  };
  return (
    <Loaded state={state}>
      {({ backups, kit }) => {
        const known = words ?? kit;
        if (backups.length === 0) return <Empty icon="backup" title="No backups yet" />;
        if (known) return <Dates {...{ name, backups }} words={known} />;
        return (
          <Form
            submit="Open backup"
            onSubmit={() => unlock((backups.find((it) => !it.damaged) ?? backups[0]).root)}
          >
            <WordsField onInput={setTyped} />
          </Form>
        );
      }}
    </Loaded>
  );
}

function Dates({ name, words, backups }: Omit<Backup, 'root'> & { backups: Api['DatedBackup'][] }) {
  const [root, setRoot] = useState(backups[0].root);
  const [path, setPath] = useState('');
  const options = backups.map(
    ({ root: id, created_ms: ms, left_out: missing, damaged }): [string, string] => [
      id,
      `${dateTime(ms ?? 0)}${damaged ? ' (damaged)' : missing > 0 ? ' (incomplete)' : ''}`,
    ],
  );
  return (
    <>
      <Select label="Date" options={options} value={root} set={setRoot} />
      <Listing backup={{ name, root, words }} path={path} open={setPath} />
    </>
  );
}

function Listing({
  backup,
  path,
  open,
}: {
  backup: Backup;
  path: string;
  open(path: string): void;
}) {
  const context = usePod();
  const state = useLoad(
    (signal) => context.backend.call('console.backup.read', { ...backup, path }, { signal }),
    [backup.root, path],
  );
  const copy = (from: string) =>
    openDialog(context, `Copy ${baseName(from) || 'all folders'}`, (close) => (
      <PickedFolder purpose="sync" onCancel={close}>
        {(to) => <Copy {...{ backup, to, close }} path={from} />}
      </PickedFolder>
    ));
  const row = ({ path: inner, kind, files, bytes, mtime_ms: ms }: BackupEntry) => {
    const [name, isDirectory] = [baseName(inner), kind === 'directory'];
    const detail = [
      isDirectory && count(files, 'file'),
      size(bytes),
      !isDirectory && ms && dateTime(ms),
    ];
    return (
      <Row
        key={kind + inner}
        icon={isDirectory ? 'folder' : 'notes'}
        title={name}
        detail={detail.filter(Boolean).join(' · ')}
      >
        <Button kind="quiet" icon="download" label={`Copy ${name}`} onClick={() => copy(inner)} />
        {isDirectory && (
          <Button kind="quiet" icon="forward" label={`Open ${name}`} onClick={() => open(inner)} />
        )}
      </Row>
    );
  };
  const isDirectory = ({ kind }: BackupEntry) => Number(kind === 'directory');
  return (
    <>
      <div class="toolbar">
        {path && <Button icon="back" label="Up" onClick={() => open(parentOf(path))} />}
        <strong class="grow clip">{path || 'All folders'}</strong>
        <Button icon="download" onClick={() => copy(path)}>
          Copy all
        </Button>
      </div>
      <Loaded state={state}>
        {({ value, warnings }) => {
          const entries = (value as BackupEntry[]).toSorted(
            (a, b) => isDirectory(b) - isDirectory(a),
          );
          return (
            <>
              <Caveats warnings={warnings} />
              <div class="card file-paths">
                <Growing items={entries}>{(shown) => shown.map(row)}</Growing>
                {entries.length === 0 && <Empty icon="files" title="No files here" />}
              </div>
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function Copy({
  backup,
  path,
  to,
  close,
}: {
  backup: Backup;
  path: string;
  to: string;
  close(): void;
}) {
  const { backend } = usePod();
  const state = useLoad(
    (signal) => backend.call('console.backup.read', { ...backup, path, to }, { signal }),
    [],
  );
  if (state.loading) return <Progress>Copying…</Progress>;
  return (
    <Done close={close}>
      <Loaded state={state}>
        {({ value, warnings, is_complete: isComplete }) => {
          const { files, bytes, skipped, to: written } = value as BackupCopy;
          const failures = skipped
            .slice(0, SKIPPED_SHOWN)
            .map((it) => `could not copy ${it.path}: ${it.reason}`);
          const more = skipped.length - failures.length;
          return (
            <div class="stack file-paths">
              <Notice tone={isComplete ? 'good' : 'warn'}>
                Copied {count(files, 'file')} ({size(bytes)}) to {written}
              </Notice>
              <Caveats
                warnings={[
                  ...warnings,
                  ...failures,
                  ...(more > 0 ? [`${more} more could not be copied`] : []),
                ]}
              />
            </div>
          );
        }}
      </Loaded>
    </Done>
  );
}

const Caveats = ({ warnings }: { warnings: string[] }) => (
  <>
    {warnings.map((text) => (
      <Notice key={text} tone="warn">
        {capitalize(text)}.
      </Notice>
    ))}
  </>
);

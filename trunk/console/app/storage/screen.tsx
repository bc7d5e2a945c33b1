// Storage: what takes up space, and how to free it.

import { useState } from 'preact/hooks';
import { Badge, Card, Empty, ErrorNotice, Loaded, Page, Row } from '../components/blocks.tsx';
import { Dom } from '../components/bridge.tsx';
import { Button, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { Share } from '../components/meter.tsx';
import { folderLink } from '../files/folder.ts';
import { useLive } from '../hooks/load.ts';
import { usePod, useStatus } from '../hooks/pod.ts';
import { count, size } from '../model/format.js';
import { inSpace } from '../model/spaces.js';
import { Select } from '../records/editor.tsx';
import { retentionCard } from '../settings/retention.tsx';
import { deleteOldVersions, emptyTrash } from './free.tsx';
import { type FolderStatus, expire, isFull, keyOf, labelOf } from './usage.ts';

const GIB = 2 ** 30;
const KEEP_DAYS = [7, 30, 90, 365];

export function Storage() {
  const context = usePod();
  const empty = (
    <Button icon="trash" onClick={() => emptyTrash(context)}>
      Empty trash
    </Button>
  );
  return (
    <Page title="Storage" subtitle="What takes up space, and how to free it." actions={empty}>
      <CloudStorage />
      <Folders />
      <ThisComputer />
      <Dom render={retentionCard} />
    </Page>
  );
}

function CloudStorage() {
  const [{ backend }, status] = [usePod(), useStatus()];
  const { value } = useLive(() => backend.call('peer.list', {}), []);
  const hosts = value?.peers.filter(({ device }) => !device.trusted) ?? [];
  if (hosts.length === 0) return null;
  return (
    <Card title="Cloud storage">
      <div class="padded stack">
        {hosts.map(({ device, holds_bytes: used, quota_bytes: quota }) => (
          <Share key={device.id} value={quota ? (used ?? 0) : 0} max={quota ?? 0}>
            <strong class="grow clip">{device.name}</strong>
            {isFull(status, device) && <Badge tone="bad">Full</Badge>}
            {typeof used === 'number' ? size(used) : 'An unknown amount'}
            {quota ? ` of ${size(quota)}` : ''} used
          </Share>
        ))}
        {hosts.some(({ device }) => isFull(status, device)) && (
          <p class="muted">
            Spaces that your cloud peer hosts also use its storage, and are not counted here. It is
            full once a file does not fit.
          </p>
        )}
      </div>
    </Card>
  );
}

function Folders() {
  const { backend } = usePod();
  const state = useLive(() => backend.call('folder.list', {}), []);
  return (
    <Card title="By folder">
      <Loaded state={state}>
        {({ folders }) => (
          <>
            {folders
              .toSorted((a, b) => b.bytes - a.bytes)
              .map((folder) => (
                <FolderRow key={keyOf(folder)} folder={folder} />
              ))}
            {folders.length === 0 && <Empty icon="files" title="No folders yet" />}
          </>
        )}
      </Loaded>
    </Card>
  );
}

function FolderRow({ folder }: { folder: FolderStatus }) {
  const context = usePod();
  const measure = (trash: boolean) => expire(context.backend, folder, { trash, dry_run: true });
  const { value, error } = useLive(
    () => Promise.all([measure(true), measure(false)]),
    [folder.dir],
  );
  const [label, [trash, ended]] = [labelOf(folder), value ?? []];
  const amounts = [
    `${count(folder.files, 'file')}: ${size(folder.bytes)}`,
    trash && `Trash: ${size(trash.bytes)}`,
    trash && ended && `Old versions: ${size(Math.max(ended.bytes - trash.bytes, 0))}`,
  ];
  const detail = (
    <>
      {amounts.filter(Boolean).join(' · ')}
      {error !== undefined && <ErrorNotice error={error} />}
    </>
  );
  const keep = () =>
    openDialog(context, `History of ${label}`, (close) => <Keep {...{ folder, close }} />);
  const link = (
    <a href={folderLink({ id: folder.id, space: folder.space ?? undefined })}>{label}</a>
  );
  return (
    <Row icon="folder" title={link} detail={detail}>
      <Button
        kind="quiet"
        label={`Kept ${count(folder.keep_days, 'day')}: ${label}`}
        onClick={keep}
      >
        Kept {count(folder.keep_days, 'day')}
      </Button>
      {trash && ended && ended.versions > trash.versions && (
        <Button
          label={`Delete old versions: ${label}`}
          onClick={() => deleteOldVersions(context, folder)}
        >
          Delete old versions
        </Button>
      )}
      {trash && trash.versions > 0 && (
        <Button label={`Empty trash: ${label}`} onClick={() => emptyTrash(context, folder)}>
          Empty trash
        </Button>
      )}
    </Row>
  );
}

function Keep({ folder, close }: { folder: FolderStatus; close(): void }) {
  const { backend, monitor } = usePod();
  const [days, setDays] = useState(String(folder.keep_days));
  const save = async () => {
    const place = folder.space ? inSpace(backend, folder.space) : backend;
    await place.call('folder.keep', { folder: folder.dir ?? folder.id, days: Number(days) });
    await monitor.refresh();
    close();
  };
  const choices = [...KEEP_DAYS, folder.keep_days].sort((a, b) => a - b);
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <Select
        label="Keep deleted files and old versions for"
        hint="Older ones are deleted permanently, on all devices."
        options={choices.map((it) => [String(it), count(it, 'day')])}
        value={days}
        set={setDays}
      />
    </Form>
  );
}

function ThisComputer() {
  const [context, { storage }] = [usePod(), useStatus()];
  const state = useLive(() => context.backend.call('folder.cache', {}), []);
  const free =
    typeof storage.free_bytes === 'number' ? `${size(storage.free_bytes)} free on its disk` : '';
  const change = (limit?: number | null) =>
    openDialog(context, 'Copies on this computer', (close) => <Cache {...{ limit, close }} />);
  return (
    <Card title="This computer">
      <Row
        icon="laptop"
        title={`Rhizome uses ${size(storage.segment_bytes + storage.index_bytes)}`}
        detail={free}
      />
      <Loaded state={state}>
        {({ limit_bytes: limit, cached_bytes: cached, kept_bytes: kept }) => (
          <Row
            icon="files"
            title={`Encrypted copies of files: ${size(cached + kept)}`}
            detail={
              typeof limit === 'number'
                ? `Beyond ${size(limit)}, files that your cloud peer has are left to it.`
                : 'This computer keeps all files and old versions.'
            }
          >
            <Button label="Change copies" onClick={() => change(limit)}>
              Change
            </Button>
          </Row>
        )}
      </Loaded>
    </Card>
  );
}

function Cache({ limit, close }: { limit?: number | null; close(): void }) {
  const { backend, monitor } = usePod();
  const [choice, setChoice] = useState(String(limit ?? 'all'));
  const save = async () => {
    await backend.call(
      'folder.cache',
      choice === 'all' ? { keep_all: true } : { limit_bytes: Number(choice) },
    );
    await monitor.refresh();
    close();
  };
  const limits = [2 * GIB, 20e9, 200e9, limit ?? 2 * GIB].sort((a, b) => a - b);
  const options = limits.map((it): [string, string] => [String(it), `Up to ${size(it)}`]);
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <Select
        label="Keep"
        hint="Your synced folders stay as they are. With a limit, old versions may be only on your cloud peer."
        options={[...options, ['all', 'Everything']]}
        value={choice}
        set={setChoice}
      />
    </Form>
  );
}

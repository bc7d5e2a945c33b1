// Status: is the data safe, where is it, and what needs attention.

import { Badge, Card, Empty, Icon, Loaded } from '../components/blocks.tsx';
import { LinkButton } from '../components/controls.tsx';
import { Share } from '../components/meter.tsx';
import { Attention } from '../home/attention.tsx';
import { useLive, useLoad } from '../hooks/load.ts';
import { useAbortable, usePod, useStatus } from '../hooks/pod.ts';
import { copyState, presence, thisDevice } from '../model/devices.js';
import { appName, listCollections } from '../model/documents.js';
import { size } from '../model/format.js';
import { isFull } from '../storage/usage.ts';
import type { Device } from '../types.js';
import { href } from '../ui/route.js';
import { Risks } from './risks.tsx';
import { Verdict } from './verdict.tsx';

const COLLECTIONS_SHOWN = 5;

export const StatusScreen = () => (
  <div class="page stack">
    <Verdict />
    <Risks />
    <Attention />
    <Card title="Where your data is" action={<a href={href('devices')}>Manage devices</a>}>
      <DeviceMap />
    </Card>
    <SyncedFolders />
    <div class="columns cards">
      <Card title="Collections" action={<a href={href('data')}>Browse</a>}>
        <Collections />
      </Card>
      <Card title="Storage on this device" action={<a href={href('storage')}>Free up space</a>}>
        <StorageByKind />
      </Card>
    </div>
  </div>
);

function DeviceMap() {
  const { devices } = useStatus();
  const [self, others] = [thisDevice(devices), devices.filter((device) => !device.this)];
  return (
    <div class="map">
      {self ? (
        <DeviceNode device={self} />
      ) : (
        <div class="node vacant">This device is not linked</div>
      )}
      <ul>
        {others.map((device) => (
          <li key={device.id} class={device.connected ? 'online' : undefined}>
            <DeviceNode device={device} />
          </li>
        ))}
        {others.length === 0 && (
          <li>
            <div class="node vacant">No other copy yet</div>
          </li>
        )}
      </ul>
    </div>
  );
}

function DeviceNode({ device }: { device: Device }) {
  const status = useStatus();
  const isNew = status.linked?.some(({ name, identity }) => name === device.name && !identity);
  const [state, tone] = copyState(device, isFull(status, device));
  return (
    <div class="node">
      <span class={`tile ${device.this || device.connected ? 'good' : 'plain'}`}>
        <Icon name={device.kind} />
      </span>
      <div class="grow">
        <div class="toolbar">
          <strong class="clip">{device.name}</strong>
          {isNew && <Badge>New</Badge>}
        </div>
        <small>
          {presence(device)}
          {!device.trusted && ' · encrypted'}
        </small>
      </div>
      {!device.this && <Badge tone={tone}>{state}</Badge>}
    </div>
  );
}

function SyncedFolders() {
  const folders = useStatus().holdings?.filter(({ kind }) => kind === 'folder') ?? [];
  if (folders.length === 0) return null;
  return (
    <Card title="Synced folders" action={<a href={href('files')}>Open Files</a>}>
      <div class="padded stack">
        {folders.map(({ id, name }) => (
          <strong key={id} class="clip">
            {name}
          </strong>
        ))}
      </div>
    </Card>
  );
}

function Collections() {
  const { backend } = usePod();
  const state = useLive(async () => {
    const all = await listCollections(backend);
    return all.toSorted((a, b) => b.documents - a.documents).slice(0, COLLECTIONS_SHOWN);
  }, []);
  const none = (
    <Empty
      icon="folder"
      title="Nothing here yet"
      detail="Bring in what you have, or start writing."
    >
      <LinkButton kind="primary" href={href('import')}>
        Import files
      </LinkButton>
      <LinkButton href={href('notes')}>Write a note</LinkButton>
    </Empty>
  );
  return (
    <Loaded state={state}>
      {(shown) =>
        shown.length === 0 ? (
          none
        ) : (
          <div class="padded stack">
            {shown.map(({ app, path, documents }) => (
              <Share
                key={`${app} ${path}`}
                href={href('data', { app, collection: path })}
                value={documents}
                max={shown[0].documents}
              >
                <strong class="clip">{path}</strong>
                <small class="clip grow">{appName(app)}</small>
                {documents.toLocaleString()}
              </Share>
            ))}
          </div>
        )
      }
    </Loaded>
  );
}

function StorageByKind() {
  const [{ backend }, { storage: used }] = [usePod(), useStatus()];
  const state = useLoad(() => backend.call('console.storage', {}), []);
  // A reload keeps the last value on the screen.
  useAbortable(() => void state.reload(), [used.segment_bytes]);
  const counts = {
    Documents: used.documents,
    Attachments: used.attachments ?? 0,
    Changes: used.events,
  };
  const kinds = (attached: number) =>
    Object.entries({
      'Documents and history': used.segment_bytes - attached,
      'Attached files': attached,
      Index: used.index_bytes,
    }).filter(([, bytes]) => bytes > 0);
  return (
    <div class="padded stack">
      <dl class="stats">
        {Object.entries(counts).map(([name, value]) => fact(name, value.toLocaleString()))}
      </dl>
      <Loaded state={state}>
        {({ attachment_bytes: attached }) =>
          kinds(attached).map(([name, bytes]) => (
            <Share key={name} value={bytes} max={used.segment_bytes + used.index_bytes}>
              <span class="grow">{name}</span>
              {size(bytes)}
            </Share>
          ))
        }
      </Loaded>
      {typeof used.free_bytes === 'number' && (
        <dl class="facts">{fact('Free on disk', size(used.free_bytes))}</dl>
      )}
    </div>
  );
}

const fact = (name: string, value: string) => (
  <div key={name}>
    <dt>{name}</dt>
    <dd>{value}</dd>
  </div>
);

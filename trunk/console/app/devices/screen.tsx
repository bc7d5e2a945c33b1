// Devices and cloud peers.

import { Badge, Card, Empty, Loaded, Page, Row } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { removeDevice, renameDevice, testConnection } from '../flows/device.js';
import { addPeer, linkDevice } from '../flows/link.js';
import { useLoad } from '../hooks/load.ts';
import { useAbortable, usePod, useStatus } from '../hooks/pod.ts';
import { copyState, presenceAndPath } from '../model/devices.js';
import { size } from '../model/format.js';
import { isFull } from '../storage/usage.ts';
import type { Api, Device } from '../types.js';
import { movePeer } from './move.tsx';
import { replaceDevice } from './replace.tsx';

export function Devices() {
  const context = usePod();
  const own = useStatus().devices.filter((device) => device.trusted);
  const link = (
    <Button kind="primary" icon="plus" onClick={() => linkDevice(context)}>
      Link a device
    </Button>
  );
  const add = (
    <Button icon="plus" onClick={() => addPeer(context)}>
      Add a cloud peer
    </Button>
  );
  return (
    <Page title="Devices" subtitle="Every place that holds a copy of your data.">
      <Card title="Your devices" action={link}>
        {own.map((device) => (
          <DeviceRow key={device.id} device={device} detail={presenceAndPath(device)} />
        ))}
      </Card>
      <Card title="Cloud peers" action={add}>
        <Peers />
      </Card>
    </Page>
  );
}

function Peers() {
  const { backend, monitor } = usePod();
  const load = async () => (await backend.call('peer.list', {})).peers.filter(({ device }) => !device.trusted);
  const state = useLoad(load, []);
  useAbortable((signal) => monitor.on('status', signal, state.reload), [monitor, state.reload]);
  const none = (
    <Empty
      icon="cloud-peer"
      title="No cloud peer"
      detail="A cloud peer keeps an encrypted copy that it cannot read, so you can recover after losing every device."
    />
  );
  const peerRow = (peer: Api['Peer']) => <DeviceRow key={peer.device.id} device={peer.device} detail={describe(peer)} />;
  return <Loaded state={state}>{(peers) => (peers.length > 0 ? peers.map(peerRow) : none)}</Loaded>;
}

function describe({ device, addresses, holds_bytes: used, quota_bytes: quota, last_error: error }: Api['Peer']) {
  const usage = used && `${size(used)}${quota ? ` of ${size(quota)}` : ''} used`;
  return [presenceAndPath(device), addresses[0], usage, !device.connected && error].filter(Boolean).join(' · ');
}

function DeviceRow({ device, detail }: { device: Device; detail: string }) {
  const context = usePod();
  const { name, this: isThis } = device;
  const [state, tone] = copyState(device, isFull(useStatus(), device));
  const replace = () =>
    !device.trusted && device.connected
      ? movePeer(context, device)
      : replaceDevice(context, device, { linkNew: () => linkDevice(context, device) });
  return (
    <Row icon={device.kind} title={name} detail={detail}>
      {!isThis && <Badge tone={tone}>{state}</Badge>}
      {!isThis && (
        <Button kind="quiet" label={`Test ${name}`} onClick={() => testConnection(context, device)}>
          Test
        </Button>
      )}
      {!isThis && <Button kind="quiet" icon="restore" label={`Replace ${name}`} onClick={replace} />}
      <Button kind="quiet" icon="edit" label={`Rename ${name}`} onClick={() => renameDevice(context, device)} />
      {!isThis && (
        <Button kind="quiet" icon="trash" label={`Remove ${name}`} onClick={() => removeDevice(context, device)} />
      )}
    </Row>
  );
}

// The account's devices, and removing one.

import { useState } from 'preact/hooks';
import { Card, Row } from '../../app/components/blocks.tsx';
import { Button, Form } from '../../app/components/controls.tsx';
import { openDialog } from '../../app/components/dialog.tsx';
import { usePod, useStatus } from '../../app/hooks/pod.ts';
import { PodError } from '../../app/model/error.js';
import type { Device } from '../../app/types.js';
import { useAdminDialog } from './admin.tsx';
import { NEEDS_WORDS } from './errors.ts';
import { LinkDevice } from './link.tsx';
import { type AccountProps, KitForm } from './parts.tsx';

export function Devices({ account }: AccountProps) {
  const [context, openAsAdmin] = [usePod(), useAdminDialog(account)];
  const devices = useStatus().devices.filter((device) => device.trusted);
  devices.sort((a, b) => Number(b.this) - Number(a.this));
  const link = () => openAsAdmin('Link a device', (close) => <LinkDevice {...{ account, close }} />);
  const remove = (device: Device) =>
    openDialog(context, `Remove ${device.name}?`, (close) => (
      <Remove account={account} device={device} close={close} />
    ));
  return (
    <Card title="Devices" action={<Button onClick={link}>Link a device</Button>}>
      {devices.map((device) => (
        <Row key={device.id} icon={device.kind} title={device.name} detail={detailOf(device)}>
          {!device.this && (
            <Button icon="trash" label={`Remove ${device.name}`} onClick={() => remove(device)} />
          )}
        </Row>
      ))}
    </Card>
  );
}

/** The id tells devices with the same name apart. */
function detailOf({ id, connected, this: isThis }: Device) {
  return `${isThis ? 'This device' : connected ? 'Online' : 'Not connected'} · ${id.slice(0, 4)}`;
}

function Remove({ account, device, close }: AccountProps & { device: Device; close(): void }) {
  const { monitor } = usePod();
  const [needsWords, setNeedsWords] = useState(false);
  const remove = async (kit?: string) => {
    try {
      await account.remove(device.id, kit);
    } catch (error) {
      if (!kit && error instanceof PodError && error.id === NEEDS_WORDS) return setNeedsWords(true);
      throw error;
    }
    await monitor.refresh();
    close();
  };
  const Question = needsWords ? KitForm : Form;
  return (
    <Question submit="Remove" kind="danger" onSubmit={remove} onCancel={close}>
      <p>
        It stops syncing and cannot read anything new. It keeps what it already has. Changes that it
        has not sent yet will not arrive.
      </p>
    </Question>
  );
}

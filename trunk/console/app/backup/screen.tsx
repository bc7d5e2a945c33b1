// Backup: the recovery kit, automatic backups and downloads.

import { Badge, Card, Page, Row } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { saveKit, testRecovery } from '../flows/kit.js';
import { usePod, useStatus } from '../hooks/pod.ts';
import { AutomaticBackups } from './automatic.tsx';
import { Downloads } from './downloads.tsx';

export const Backup = () => (
  <Page title="Backup" subtitle="Make sure you can get everything back, or take it elsewhere.">
    <Recovery />
    {usePod().backend.methods.has('pin.list') && <AutomaticBackups />}
    <Downloads />
  </Page>
);

function Recovery() {
  const [context, { identity, devices, pins = [] }] = [usePod(), useStatus()];
  const hasCopy = pins.length > 0 || devices.some((device) => device.kind === 'cloud-peer');
  const test = hasCopy
    ? 'Try a recovery from your cloud peer or automatic backups without changing anything.'
    : 'Available once you have added a cloud peer or automatic backups.';
  const checked = identity?.kit_confirmed ? (
    <Badge tone="good">Checked</Badge>
  ) : (
    <Badge>Created on another device</Badge>
  );
  return (
    <Card title="Recovery">
      <Row
        icon="key"
        title={`Recovery kit ${identity?.kit_key_id}`}
        detail="24 words that open your backups and your cloud peer’s copy."
      >
        {identity?.kit_here ? (
          <>
            <Badge tone="warn">Not saved</Badge>
            <Button kind="primary" onClick={() => saveKit(context)}>
              Show kit
            </Button>
          </>
        ) : (
          checked
        )}
      </Row>
      <Row icon="cloud-peer" title="Recovery test" detail={test}>
        <Button disabled={!hasCopy} onClick={() => testRecovery(context)}>
          Test recovery
        </Button>
      </Row>
    </Card>
  );
}

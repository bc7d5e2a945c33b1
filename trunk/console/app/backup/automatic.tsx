// Automatic backups: pins, and the schedule of full backup files.

import { Fragment } from 'preact';
import { Badge, Card, Loaded, Row } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { lacksOf, requireComplete } from '../flows/holdings.js';
import { useLoad } from '../hooks/load.ts';
import { useAbortable, usePod } from '../hooks/pod.ts';
import { capitalize, count, dateTime, size } from '../model/format.js';
import type { Api } from '../types.js';
import { toast } from '../ui/dialog.js';
import { browseBackups } from './browse.tsx';
import { describeSettings, editBackups } from './settings.tsx';

type Pin = Api['PinStatus'];

const FILES_SHOWN = 3;
const TURNED_OFF = 'Turned off; existing backups are kept';
const BENEFIT =
  'Keep dated, encrypted backups on another disk or in S3 storage. Each adds only what changed.';

export function AutomaticBackups() {
  const context = usePod();
  const { backend, monitor } = context;
  const state = useLoad(
    () => Promise.all([backend.call('pin.list', {}), backend.call('backup.list', {})]),
    [],
  );
  useAbortable((signal) => monitor.on('status', signal, state.reload), [monitor, state.reload]);
  const add = Boolean(state.value?.[0].pins.length) && (
    <Button icon="plus" onClick={() => editBackups(context)}>
      Add a place
    </Button>
  );
  return (
    <Card title="Automatic backups" action={add}>
      <Loaded state={state}>
        {([{ pins }, { schedule }]) => (
          <>
            {pins.map((pin) => (
              <Fragment key={pin.name}>
                <PinSettings pin={pin} />
                <PinResult pin={pin} />
              </Fragment>
            ))}
            {schedule && <Schedule {...schedule} />}
            {pins.length === 0 && (
              <Row
                icon="folder"
                title={schedule ? 'Use less space for backups' : 'No automatic backups'}
                detail={BENEFIT}
              >
                <Button onClick={() => editBackups(context)}>Set up backups</Button>
              </Row>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

function PinSettings({ pin }: { pin: Pin }) {
  const context = usePod();
  const { name, address } = pin;
  const turnOff = async () => {
    await context.backend.call('pin.unschedule', { name });
    await context.monitor.refresh();
    toast(TURNED_OFF);
  };
  const isIpfs = /^(kubo|service):/.test(address);
  return (
    <Row
      icon={isIpfs || address.startsWith('s3:') ? 'cloud-peer' : 'folder'}
      title={describeSettings(pin)}
      detail={address}
    >
      <Button kind="quiet" label={`Turn off: ${name}`} onClick={turnOff}>
        Turn off
      </Button>
      {!isIpfs && (
        <Button kind="quiet" label={`Change: ${name}`} onClick={() => editBackups(context, pin)}>
          Change
        </Button>
      )}
    </Row>
  );
}

function PinResult({ pin }: { pin: Pin }) {
  const context = usePod();
  const { name, last, failure } = pin;
  const run = async (method: 'pin.sync' | 'pin.verify', done: string) => {
    const { pins } = await context.backend.call(method, { name });
    await context.monitor.refresh();
    if (pins[0].failure) throw new Error(pins[0].failure.message);
    requireComplete(pins[0].last ?? {});
    toast(done);
  };
  const lines = [
    last &&
      `${dateTime(last.at_ms)} · checked ${last.blocks_audited.toLocaleString()} of ${count(last.blocks, 'block')}`,
    ...lacksOf(last?.holdings),
    pin.unsaved && 'These settings are saved only once this computer has free space.',
    failure && capitalize(failure.message),
  ].filter((line) => typeof line === 'string');
  const title = last?.oldest_ms
    ? `${count(last.backups ?? 1, 'backup')} since ${dateTime(last.oldest_ms)}`
    : name;
  return (
    <Row
      icon={failure ? 'bad' : 'backup'}
      title={title}
      detail={lines.map((line) => (
        <div key={line}>{line}</div>
      ))}
    >
      <PinBadge {...pin} />
      {context.backend.methods.has('console.backup.read') && (
        <Button label={`Browse: ${name}`} onClick={() => browseBackups(context, name)}>
          Browse
        </Button>
      )}
      <Button
        label={`Back up now: ${name}`}
        onClick={() => run('pin.sync', 'The backup is up to date')}
      >
        Back up now
      </Button>
      <Button
        label={`Verify: ${name}`}
        onClick={() => run('pin.verify', 'Every block was checked')}
      >
        Verify
      </Button>
    </Row>
  );
}

function PinBadge({ last, failure }: Pin) {
  if (failure) return <Badge tone="bad">Failed</Badge>;
  if (!last) return <Badge>Uploading</Badge>;
  if (last.left_out > 0) return <Badge tone="warn">Incomplete</Badge>;
  if (last.backups_damaged?.length) return <Badge tone="warn">Older backup damaged</Badge>;
  return last.blocks_damaged > 0 ? (
    <Badge tone="warn">Repaired</Badge>
  ) : (
    <Badge tone="good">Checked</Badge>
  );
}

function Schedule({ folder, interval_ms, keep, files, failure }: Api['Schedule']) {
  const context = usePod();
  const saved = { address: folder, interval_ms, keep };
  const turnOff = async () => {
    await context.backend.call('backup.unschedule', {});
    await context.monitor.refresh();
    toast(TURNED_OFF);
  };
  const backUp = async () => {
    const backup = await context.backend.call('backup.create', {});
    await context.monitor.refresh();
    requireComplete(backup);
    toast('Backup saved');
  };
  return (
    <>
      <Row icon="folder" title={describeSettings(saved)} detail={`Full copies in ${folder}`}>
        <Button kind="quiet" onClick={turnOff}>
          Turn off
        </Button>
        <Button kind="quiet" onClick={() => editBackups(context, saved)}>
          Change
        </Button>
        <Button onClick={backUp}>Back up now</Button>
      </Row>
      {failure && (
        <Row icon="bad" title={dateTime(failure.at_ms)} detail={capitalize(failure.message)}>
          <Badge tone="bad">Failed</Badge>
        </Row>
      )}
      {files.slice(-FILES_SHOWN).reverse().map(fileRow)}
    </>
  );
}

function fileRow({
  path,
  created_ms: created,
  bytes,
  left_out: missing,
  holdings = [],
}: Api['BackupFile']) {
  const failed = holdings.find((it) => it.state === 'incomplete' || it.state === 'missing');
  const lack =
    missing > 0
      ? `Lacks ${count(missing, 'attachment')}`
      : failed && `${failed.name} is ${failed.state}`;
  return (
    <Row
      key={path}
      icon="backup"
      title={dateTime(created)}
      detail={`${size(bytes)} · ${path.split(/[/\\]/).at(-1)}`}
    >
      <Badge tone={lack ? 'warn' : 'good'}>{lack ?? 'Verified'}</Badge>
    </Row>
  );
}

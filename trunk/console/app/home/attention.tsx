// What the user should do to keep their data safe.

import { recover } from '../backup/recover.tsx';
import { Card, Row } from '../components/blocks.tsx';
import { Dom, mount } from '../components/bridge.tsx';
import { Button, LinkButton } from '../components/controls.tsx';
import { conflictsRow } from '../conflicts/row.ts';
import { quarantineRow } from '../data/quarantine.js';
import { deviceWarningRow } from '../devices/warnings.tsx';
import { testConnection } from '../flows/device.js';
import { joinIdentity } from '../flows/identity.js';
import { saveKit, testRecovery } from '../flows/kit.js';
import { addPeer, linkDevice } from '../flows/link.js';
import { usePod, useStatus } from '../hooks/pod.ts';
import { presence, thisDevice } from '../model/devices.js';
import { ago, capitalize, count } from '../model/format.js';
import { durableDevices } from '../model/safety.js';
import { isAboutFullHost, isFull, isOutOfSpace } from '../storage/usage.ts';
import type { Api, Context, Status } from '../types.js';
import { href } from '../ui/route.js';
import { repair } from './health.tsx';
import { RemedyRow } from './remedy.tsx';

export const attention = (context: Context) => mount(context, <Attention isHome />);

export function Attention({ isHome = false }: { isHome?: boolean }) {
  const [context, status] = [usePod(), useStatus()];
  const rows = [
    isHome && lostRow(status),
    fullRow(status),
    ...faults(context, status),
    ...warningRows(context, status),
    ...reviews(status),
    ...reminders(context, status),
    ...newDevices(status),
    backupRow(status),
  ].filter(Boolean);
  return rows.length > 0 ? <Card title="Needs your attention">{rows}</Card> : null;
}

function lostRow({ safety }: Status) {
  const lost = (safety?.risks ?? []).filter(({ kind }) => kind === 'lost');
  const total = lost.reduce((sum, risk) => sum + risk.count, 0);
  const advice = 'Lost files can be copied back from a backup, or abandoned.';
  return (
    total > 0 && (
      <Row key="lost" icon="bad" title={count(total, 'lost file')} detail={advice}>
        <LinkButton kind="primary" href={href('status')}>
          Review lost files
        </LinkButton>
      </Row>
    )
  );
}

/** One row for a full device. It replaces the warning that each folder has about it. */
function fullRow(status: Status) {
  const { state, devices, warnings = [] } = status;
  if (!isOutOfSpace(state) && !warnings.some(isAboutFullHost)) return false;
  const full = devices.find((device) => isFull(status, device));
  const title = full?.trusted ? `The disk of ${full.name} is full` : 'Your cloud storage is full';
  const [step] = isOutOfSpace(state)
    ? (state.action ?? '').split('; to free ')
    : ['ask its operator for more space'];
  const detail = `Files that do not fit have no copy there. ${capitalize(step)}. Emptying the trash also frees space.`;
  return (
    <Row key="full" icon="bad" title={title} detail={detail}>
      <LinkButton kind="primary" href={href('storage')}>
        Review storage
      </LinkButton>
    </Row>
  );
}

/** Whether the warning says that the pod contacts no peer after a restore to an earlier date. */
const isIsolation = ({ what, action }: Api['Finding']) =>
  what === 'backup' && /^to sync again, delete /.test(action ?? '');

function faults(context: Context, { state, storage, devices, warnings = [] }: Status) {
  const awaited = devices.find(
    (device) => device.name === state.who && !device.this && !device.connected,
  );
  const needsKit = storage.restoring || state.is === 'locked';
  const isUnlinked = !needsKit && !thisDevice(devices);
  const isOther = state.is === 'needs-attention' && !isUnlinked && !needsKit && !storage.damaged;
  return [
    storage.damaged && (
      <Row
        key="damaged"
        icon="bad"
        title="Some stored data is damaged"
        detail="Your other devices may have good copies."
      >
        <Button onClick={() => repair(context)}>Repair</Button>
      </Row>
    ),
    needsKit && (
      <Row
        key="recover"
        icon="key"
        title="Finish recovering"
        detail="Documents may be missing until then."
      >
        <Button onClick={() => recover(context)}>Continue</Button>
      </Row>
    ),
    isUnlinked && (
      <Row
        key="unlinked"
        icon="devices"
        title="This device is not linked"
        detail="It keeps what it has, but does not sync."
      >
        <Button onClick={() => joinIdentity(context)}>Link again</Button>
      </Row>
    ),
    isOther && !isOutOfSpace(state) && (
      <RemedyRow
        key="next"
        icon="bad"
        title="Suggested next step"
        action={state.action}
        otherwise="health"
      />
    ),
    state.is === 'low-disk' && (
      <Row
        key="disk"
        icon="bad"
        title="This computer’s disk is almost full"
        detail="Changes cannot be saved once it is."
      >
        <LinkButton href={href('storage')}>Review storage</LinkButton>
      </Row>
    ),
    awaited && !warnings.some(isIsolation) && (
      <Row
        key="awaited"
        icon={awaited.kind}
        title={`Waiting for ${awaited.name}`}
        detail={presence(awaited)}
      >
        <Button onClick={() => testConnection(context, awaited)}>Test connection</Button>
      </Row>
    ),
  ];
}

function warningRows(context: Context, { warnings = [], troubled = [] }: Status) {
  // Conflicts and a full cloud peer have rows of their own.
  const others = warnings.filter((it) => it.what !== 'conflicts' && !isAboutFullHost(it));
  return [
    ...others.map(
      (it) => deviceWarningRow(context, it) ?? <Warning key={it.what + it.detail} {...it} />,
    ),
    ...troubled.map(({ name, reason }) => (
      <Row key={`identity ${name}`} icon="person" title={`Identity ${name}`} detail={reason}>
        <LinkButton href={href('settings')}>Switch identity</LinkButton>
      </Row>
    )),
  ];
}

/** Other details may start with a name that the user chose, which must keep its case. */
const sentenceCase = (text: string) =>
  /^(the|this|your|some) /.test(text) ? capitalize(text) : text;

function Warning(warning: Api['Finding']) {
  const { what, detail = '', action } = warning;
  if (isIsolation(warning)) {
    const why = `${capitalize(detail)}, because a peer would send your later changes.`;
    return (
      <Row
        icon="warn"
        title="This computer is isolated"
        detail={`${why} ${capitalize(action ?? '')}`}
      />
    );
  }
  if (what === 'backup') {
    return (
      <Row icon="backup" title="Check your backups" detail={capitalize(detail)}>
        <LinkButton href={href('backup')}>Review backups</LinkButton>
      </Row>
    );
  }
  if (what === 'conflict copies') {
    return (
      <Row icon="conflicts" title={detail} detail="Both versions are kept until you choose.">
        <LinkButton href={href('conflicts')}>Review copies</LinkButton>
      </Row>
    );
  }
  const title = what === 'space' ? `Space ${detail}` : sentenceCase(detail);
  const otherwise = what === 'space' ? 'spaces' : what === 'folder' ? 'folder' : undefined;
  return <RemedyRow icon="warn" about={detail} {...{ title, action, otherwise }} />;
}

/** The phone app shares these rows. */
function reviews(status: Status) {
  const [conflicts, waiting] = [status.conflicts ?? 0, status.quarantine?.waiting ?? 0];
  return [
    conflicts > 0 && <Dom key="conflicts" render={() => conflictsRow(status)} deps={[conflicts]} />,
    waiting > 0 && <Dom key="quarantine" render={() => quarantineRow(status)} deps={[waiting]} />,
  ];
}

function reminders(context: Context, status: Status) {
  const [{ identity }, others] = [status, durableDevices(status)];
  const inUse = status.storage.documents > 0 || others.length > 0;
  const isLast = others.length > 0 && !others.some((device) => device.trusted);
  return [
    inUse && identity?.kit_here && (
      <Row
        key="kit"
        icon="key"
        title="Save your recovery kit"
        detail="It is the only way back if you lose all your devices."
      >
        <Button kind="primary" onClick={() => saveKit(context)}>
          Show kit
        </Button>
      </Row>
    ),
    isLast && !identity?.kit_here && !identity?.kit_confirmed && (
      <Row
        key="untested"
        icon="key"
        title="Check that you have your recovery kit"
        detail="This is your last device."
      >
        <Button onClick={() => testRecovery(context)}>Test recovery</Button>
      </Row>
    ),
    others.length === 0 && (
      <Row
        key="copy"
        icon="devices"
        title="Keep a second copy"
        detail="On another device, or encrypted on a cloud peer."
      >
        <Button onClick={() => linkDevice(context)}>Link a device</Button>
        <Button onClick={() => addPeer(context)}>Add a cloud peer</Button>
      </Row>
    ),
  ];
}

/** The map marks every new device; this is for those that were approved elsewhere. */
const newDevices = ({ linked = [], devices }: Status) =>
  linked
    .filter(
      ({ removed, identity, by }) => !removed && (identity || by !== thisDevice(devices)?.name),
    )
    .map(({ name, by, at_ms: ms, identity }) => (
      <Row
        key={`new ${name} ${ms}`}
        icon="devices"
        title={`New device: ${name}`}
        detail={`Linked by ${by ?? 'the recovery kit'} ${ago(ms)}. Remove it if that was not you.`}
      >
        <LinkButton href={href(identity ? 'settings' : 'devices')}>Review</LinkButton>
      </Row>
    ));

/** The step after saving the kit. It returns after a recovery, which restores no schedule. */
function backupRow({ identity, storage, backup, pins = [] }: Status) {
  if (storage.documents === 0 || identity?.kit_here || backup || pins.length > 0) return false;
  const detail = 'This computer makes none. A backup also protects you from mistakes that sync.';
  return (
    <Row key="backup" icon="backup" title="Set up automatic backups" detail={detail}>
      <LinkButton href={href('backup')}>Set up</LinkButton>
    </Row>
  );
}

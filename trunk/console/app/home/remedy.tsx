// A problem that the pod reports, with the buttons that resolve it.

import type { ComponentChildren } from 'preact';
import { type Parent, Row } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { recover } from '../backup/recover.tsx';
import { folderLink } from '../files/folder.ts';
import { joinIdentity } from '../flows/identity.js';
import { addPeer } from '../flows/link.js';
import { usePod } from '../hooks/pod.ts';
import { inSpace } from '../model/spaces.js';
import { joinSpace } from '../spaces/lifecycle.js';
import type { Api, Context } from '../types.js';
import type { IconName } from '../ui/icons.js';
import { href } from '../ui/route.js';
import { type Step, adviceFor } from './advice.ts';
import { checkHealth, repair } from './health.tsx';
import { keepDevice, prune, reformSpace, rescueSpace } from './last-resorts.tsx';

type Holding = Api['HoldingStatus'];

/** Returns the address to go to, if any. */
type Run = (context: Context, holding: Holding | undefined, action: string) => unknown;

/** A folder's id among the holdings is `FOLDER` or `SPACE/FOLDER`. */
function folderOf(holding?: Holding) {
  if (holding?.kind !== 'folder') return undefined;
  const [id, space] = holding.id.split('/').reverse();
  return { id, space: space as string | undefined };
}

const openFolder: Run = (_, holding) => {
  const folder = folderOf(holding);
  return folder ? folderLink(folder) : href('files');
};

const resume: Run = async ({ backend, monitor }, holding) => {
  const folder = folderOf(holding);
  if (!folder) return href('files');
  await (folder.space ? inSpace(backend, folder.space) : backend).call('folder.resume', {
    folder: folder.id,
  });
  await monitor.refresh();
};

const checkpoint: Run = async ({ backend, monitor }, space) => {
  await (space ? inSpace(backend, space.id) : backend).call('snapshot.create', {});
  await monitor.refresh();
};

const hostSpace: Run = async ({ backend, monitor }, holding) => {
  if (holding?.kind !== 'space') return href('spaces');
  await backend.call('space.host', { space: holding.id });
  await monitor.refresh();
};

const forSpace =
  (run: (context: Context, space: Holding) => unknown): Run =>
  (context, holding) =>
    holding?.kind === 'space' ? run(context, holding) : href('spaces');

const STEPS: Record<Step, [label: string, Run]> = {
  'add-peer': ['Add a cloud peer', (context) => addPeer(context)],
  backup: ['Review backups', () => href('backup')],
  checkpoint: ['Try again', checkpoint],
  conflicts: ['Review changes', () => href('conflicts')],
  devices: ['Review devices', () => href('devices')],
  folder: ['Open folder', openFolder],
  health: ['Run health check', (context) => checkHealth(context)],
  'host-space': ['Use my cloud peer', hostSpace],
  'join-space': ['Use a new invite', (context) => joinSpace(context)],
  'keep-device': ['Keep it', (context, _, action) => keepDevice(context, action)],
  prune: [
    'Delete history',
    (context, space, action) =>
      !space && action.includes(' --space ') ? href('spaces') : prune(context, space),
  ],
  rebuild: ['Rebuild index', (context) => checkHealth(context, true)],
  recover: ['Recover', (context) => recover(context)],
  'reform-space': ['Continue from here', forSpace(reformSpace)],
  relink: ['Link again', (context) => joinIdentity(context)],
  repair: ['Repair', (context) => repair(context)],
  'rescue-space': ['Use recovery kit', forSpace(rescueSpace)],
  resume: ['Resume', resume],
  settings: ['Open Settings', () => href('settings')],
  sites: ['Review sites', () => href('sites')],
  spaces: ['Review spaces', () => href('spaces')],
  storage: ['Review storage', () => href('storage')],
};

type Props = Parent<{
  icon: IconName;
  title: string;
  /** The pod's suggestion. */
  action?: string | null;
  /** Starts with the name of the folder or space concerned, and a colon. */
  about?: string;
  /** Shown above the advice. */
  detail?: ComponentChildren;
  /** Offered if the suggestion has no step of its own. */
  otherwise?: Step;
  onLeave?(): void;
}>;

export function RemedyRow({
  icon,
  title,
  action,
  about = '',
  detail,
  otherwise,
  onLeave,
  children,
}: Props) {
  const context = usePod();
  const { text, steps, command } = adviceFor(action);
  const named =
    context.monitor.status.holdings?.filter(({ name }) => about.startsWith(`${name}: `)) ?? [];
  const take = async (step: Step) => {
    const kind = ['folder', 'resume'].includes(step) ? 'folder' : 'space';
    const candidates = named.filter((it) => it.kind === kind);
    const address = await STEPS[step][1](
      context,
      candidates.length === 1 ? candidates[0] : undefined,
      action ?? '',
    );
    if (typeof address !== 'string') return;
    onLeave?.();
    location.assign(address);
  };
  const body = (
    <>
      {detail}
      <span class="risk-line">{text}</span>
      {command && (
        <details class="risk-line">
          <summary>In a terminal</summary>
          {command}
        </details>
      )}
    </>
  );
  return (
    <Row icon={icon} title={title} detail={body}>
      {(steps.length === 0 && otherwise ? [otherwise] : steps).map((step) => (
        <Button key={step} onClick={() => take(step)}>
          {STEPS[step][0]}
        </Button>
      ))}
      {children}
    </Row>
  );
}

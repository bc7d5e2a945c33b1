// Invites to a space: a web link that opens the phone app, or a message to a handle.

import { useState } from 'preact/hooks';
import { Loaded, Notice } from '../components/blocks.tsx';
import { Button, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { listCollections } from '../model/documents.js';
import { inSpace } from '../model/spaces.js';
import { fieldsOf } from '../model/values.js';
import { confirmingKey } from '../spaces/inbox.js';
import type { Backend, Context, Methods, Space } from '../types.js';
import { toast } from '../ui/dialog.js';
import { type Member, ROLE_NAMES, listText } from './people.ts';

const DAY_S = 24 * 60 * 60;

export type Invite = Methods['space.invite']['answer'] & { to?: string };
type Terms = Omit<Methods['space.invite']['request'], 'space'>;

/** The address of the phone app, if this device knows one. */
export async function appAddress({ backend, monitor }: Context) {
  const { console_url: configured } = fieldsOf(monitor.status.config);
  if (typeof configured === 'string') return configured;
  const { peers } = await backend.call('peer.list', {});
  const address = peers
    .filter(({ device }) => device.kind === 'cloud-peer')
    .flatMap(({ addresses }) => addresses)
    .find((one) => one.startsWith('wss://'));
  return address && `https://${new URL(address).host}/app/`;
}

export async function createInvite(context: Context, space: string, terms: Terms) {
  const { hosted } = await context.backend.call('space.show', { space });
  // A browser reaches a space only through a cloud peer.
  const base = hosted ? await appAddress(context) : undefined;
  return context.backend.call('space.invite', { space, ...terms, base_url: base });
}

type RoleProps = { roles?: Member['role'][]; initial?: string; onChange(to: Member['role']): void };

export function RoleField({ roles = ['writer', 'reader'], initial, onChange }: RoleProps) {
  const [value, setValue] = useState(initial ?? roles[0]);
  const choose = (role: Member['role']) => {
    setValue(role);
    onChange(role);
  };
  return (
    <Field label="Permission">
      <select value={value} onChange={(event) => choose(roles[event.currentTarget.selectedIndex])}>
        {roles.map((role) => (
          <option key={role} value={role}>
            {role === 'owner' ? 'Owner: can also manage people' : ROLE_NAMES[role]}
          </option>
        ))}
      </select>
    </Field>
  );
}

export function InviteResult({ invite, close }: { invite: Invite; close(): void }) {
  const { link, to, confirmed } = invite;
  const isWeb = link.startsWith('http');
  const copy = () => navigator.clipboard.writeText(link).then(() => toast('Copied'));
  return (
    <div class="stack">
      {to ? (
        <Notice tone="good">Sent to {to}.</Notice>
      ) : (
        <>
          <Field label="Invite link" hint="Anyone with it can join. Send it privately.">
            <input readOnly value={link} onFocus={(event) => event.currentTarget.select()} />
          </Field>
          <p>
            {isWeb
              ? 'It opens in a phone’s browser, with no account and nothing to install.'
              : 'They paste it into Rhizome on their computer, under Spaces, Join.'}
          </p>
        </>
      )}
      {!confirmed && <Notice tone="warn">It works only after this device has synced.</Notice>}
      <div class="actions end">
        {isWeb && 'share' in navigator && (
          <Button onClick={() => navigator.share({ url: link })}>Send…</Button>
        )}
        {!to && (
          <Button kind="primary" onClick={copy}>
            Copy link
          </Button>
        )}
        <Button onClick={close}>Done</Button>
      </div>
    </div>
  );
}

export const openInvite = (context: Context, space: Space) =>
  openDialog(context, `Invite to ${space.name}`, (close) => (
    <InviteForm space={space.id} close={close} />
  ));

function InviteForm({ space, close }: { space: string; close(): void }) {
  const context = usePod();
  const { backend, monitor } = context;
  const [role, setRole] = useState<Member['role']>('writer');
  const [typed, setTyped] = useState({ uses: '1', days: '7', handle: '' });
  const [invite, setInvite] = useState<Invite>();
  const contents = useLoad(() => describeContents(inSpace(backend, space)), [space]);
  const bind = (name: keyof typeof typed) => ({
    value: typed[name],
    onInput: (event: { currentTarget: HTMLInputElement }) =>
      setTyped({ ...typed, [name]: event.currentTarget.value }),
  });
  const create = async () => {
    const terms = { role, uses: Number(typed.uses), expires_in_s: Number(typed.days) * DAY_S };
    const to = typed.handle.trim();
    const send = (trust: object) =>
      backend.call('space.send', { to, invite: { space, ...terms }, ...trust });
    setInvite({ ...(await (to ? confirmingKey(send) : createInvite(context, space, terms))), to });
    await monitor.refresh();
  };
  if (invite) return <InviteResult invite={invite} close={close} />;
  return (
    <Form submit="Create invite" onSubmit={create} onCancel={close}>
      <Loaded state={contents}>{(text) => <p class="share-summary">{text}</p>}</Loaded>
      <RoleField onChange={setRole} />
      <div class="columns">
        <Field label="Number of people">
          <input type="number" min={1} required {...bind('uses')} />
        </Field>
        <Field label="Valid for days">
          <input type="number" min={1} required {...bind('days')} />
        </Field>
      </div>
      {backend.methods.has('space.send') && (
        <Field label="Handle" hint="Leave this empty to get a link.">
          <input placeholder="ben@example.org" {...bind('handle')} />
        </Field>
      )}
    </Form>
  );
}

async function describeContents(backend: Backend) {
  const all = (await listCollections(backend)).filter(({ path }) => !path.startsWith('rhizome.'));
  const { folders } = await backend.call('files.folders', {});
  const contents = listText([
    ...all.map(({ path, documents }) => `${path} (${documents.toLocaleString()})`),
    ...folders.map(({ name }) => `the folder ${name}`),
    'its history',
    'whatever is added later',
  ]);
  return `They get everything in this space: ${contents}.`;
}

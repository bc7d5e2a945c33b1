// Chooses the people for a private item, and shows what they will get before anything is sent.

import { useRef, useState } from 'preact/hooks';
import { Notice, type Parent } from '../components/blocks.tsx';
import { Field, Form } from '../components/controls.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { dateTime } from '../model/format.js';
import type { Space } from '../types.js';
import { toast } from '../ui/dialog.js';
import { type Invite, InviteResult, RoleField, appAddress, createInvite } from './invite.tsx';
import { type Member, listText, otherReaders } from './people.ts';
import { type Place, canWrite, placeOf } from './places.ts';
import { Leaving, Lines, type Review, Staying } from './review.tsx';

/** Leaves room for a number within the pod's limit for the name of a space. */
const NAME_BYTES_MAX = 56;

type Props = Parent<{
  title: string;
  spaces: Space[];
  /** One line for each document that is sent. */
  items?: string[];
  /** The files that are sent. */
  review?: Review;
  /** Sends everything. It is called again after a failure, and must then continue. */
  send(to: Place, onProgress: (done: number, total: number) => void): Promise<unknown>;
  onSent?(to: Place): void;
  close(): void;
}>;

export function ShareForm(props: Props) {
  const { title, spaces, items = [], review, send, onSent, close, children } = props;
  const context = usePod();
  const { backend, monitor, signal } = context;
  const writable = spaces.filter(canWrite);
  // A browser can create a space only on a cloud peer of its own identity.
  const canCreate = backend.methods.has('peer.list') || monitor.status.devices.length > 1;
  const [space, setSpace] = useState(canCreate ? undefined : writable.at(0));
  const [role, setRole] = useState<Member['role']>('writer');
  const [progress, setProgress] = useState<{ value: number; max: number }>();
  const hasSent = Boolean(progress?.value);
  const [invite, setInvite] = useState<Invite>();
  const created = useRef<Space | undefined>(undefined);
  const address = useLoad(async () => (await appAddress(context)) ?? null, []);
  const share = async () => {
    const name = freeName(title, spaces);
    const request = { name, member_name: monitor.status.identity?.name };
    const { id } = space ?? (created.current ??= await backend.call('space.create', request));
    const to = await placeOf(backend, id);
    await send(to, (value, max) => {
      signal.throwIfAborted();
      setProgress({ value, max });
    });
    onSent?.(to);
    if (!space) setInvite(await createInvite(context, id, { role }));
    await monitor.refresh();
    if (!space) return;
    close();
    toast(`Shared with ${space.name}`);
  };
  if (invite) return <InviteResult invite={invite} close={close} />;
  if (!canCreate && !space) return <p>To share, first create an account under More.</p>;
  return (
    <Form submit="Share" isWaiting={review && !review.isReady} onSubmit={share} onCancel={close}>
      <Field label="Share with">
        <select
          disabled={hasSent}
          onChange={(event) => setSpace(spaces.find(({ id }) => id === event.currentTarget.value))}
        >
          {canCreate && <option value="">Someone new, by link</option>}
          {writable.map((one) => (
            <option key={one.id} value={one.id}>
              {`${one.name} (${listText(otherReaders(one)) || 'only you so far'})`}
            </option>
          ))}
        </select>
      </Field>
      {!space && <RoleField initial={role} onChange={setRole} />}
      <Summary {...{ space, items, review }} />
      {review && <Staying review={review} disabled={hasSent} />}
      {space && space.invites.length > 0 && (
        <Notice tone="warn">
          An invite to {space.name} is open until{' '}
          {dateTime(Math.max(...space.invites.map((it) => it.expires_ms)))}. Anyone who uses it also
          gets this. An owner can revoke it under Spaces.
        </Notice>
      )}
      {children}
      {!space && address.value === null && (
        <Notice tone="warn">
          They need Rhizome on a computer. For a link that works on a phone, first add a cloud peer
          with HTTPS under Devices.
        </Notice>
      )}
      {hasSent && <progress aria-label="Sharing" {...progress} />}
    </Form>
  );
}

function Summary({ space, items, review }: { space?: Space; items: string[]; review?: Review }) {
  const who = space
    ? listText([...otherReaders(space), `anyone who joins ${space.name} later`])
    : 'the person who opens your link';
  return (
    <div class="share-summary">
      <strong>This goes to {who}:</strong>
      {items.length > 0 && <Lines lines={items} />}
      {review && <Leaving review={review} />}
      <small>Earlier versions and everything else stay private.</small>
      {space && space.role !== 'owner' && <small>Only an owner can stop sharing it.</small>}
    </div>
  );
}

function freeName(title: string, spaces: Space[]) {
  // A space that is named like a handle would receive the posts for that friend.
  const plain = title.replace(/[\p{C}@]/gu, ' ').trim();
  const { read } = new TextEncoder().encodeInto(plain, new Uint8Array(NAME_BYTES_MAX));
  const stem = plain.slice(0, read).trim() || 'Shared';
  const taken = new Set(spaces.map(({ name }) => name.toLowerCase()));
  let name = stem;
  for (let number = 2; taken.has(name.toLowerCase()); number++) name = `${stem} ${number}`;
  return name;
}

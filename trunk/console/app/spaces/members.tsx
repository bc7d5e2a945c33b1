// The members and open invites of a space.

import { Card, Loaded, Row } from '../components/blocks.tsx';
import { mount } from '../components/bridge.tsx';
import { Button } from '../components/controls.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { count, dateTime } from '../model/format.js';
import { confirmAction } from '../share/confirm.tsx';
import { RoleField, openInvite } from '../share/invite.tsx';
import { type Member, ROLE_NAMES } from '../share/people.ts';
import type { Context, Space } from '../types.js';
import { warningNotices } from '../ui/blocks.js';
import { dialog } from '../ui/dialog.js';

export const members = (context: Context, id: string) => mount(context, <Members id={id} />);

export function Members({ id }: { id: string }) {
  const context = usePod();
  const state = useLive(() => context.backend.call('space.show', { space: id }), [id]);
  const invite = (space: Space) => (
    <Button kind="primary" icon="plus" onClick={() => openInvite(context, space)}>
      Invite
    </Button>
  );
  return (
    <Loaded state={state}>
      {(space) => (
        <div class="people">
          <Card title="People" action={space.role === 'owner' && invite(space)}>
            {space.members.map((member) => (
              <MemberRow key={member.id} space={space} member={member} />
            ))}
            <AccessRows space={space} />
          </Card>
        </div>
      )}
    </Loaded>
  );
}

export function showWarnings({ warnings }: Space) {
  if (warnings.length > 0) dialog('Saved').finish(warningNotices(warnings));
}

/** Part of withdrawing an item: a person who joined later could still read it in the trash. */
export async function revokeInvites({ backend }: Context, space: string) {
  const { invites } = await backend.call('space.show', { space });
  for (const { id: invite } of invites)
    showWarnings(await backend.call('space.uninvite', { space, invite }));
}

function AccessRows({ space: { id: space, role: own, invites, hosted } }: { space: Space }) {
  const { backend, monitor } = usePod();
  const refresh = () => monitor.refresh();
  const revoke = (invite: string) =>
    backend.call('space.uninvite', { space, invite }).then(showWarnings).then(refresh);
  return (
    <>
      {invites.map(({ id, role, uses_left: uses, expires_ms: expiry }) => (
        <Row
          key={id}
          icon="key"
          title={`Invite for ${count(uses, 'person', 'people')}`}
          detail={`${ROLE_NAMES[role]} · Expires ${dateTime(expiry)}`}
        >
          {own === 'owner' && <Button onClick={() => revoke(id)}>Revoke</Button>}
        </Row>
      ))}
      {own === 'owner' && !hosted && (
        <Row icon="cloud-peer" title="No cloud peer" detail="Syncs only with the owner’s computer.">
          <Button onClick={() => backend.call('space.host', { space }).then(refresh)}>
            Use my cloud peer
          </Button>
        </Row>
      )}
    </>
  );
}

function MemberRow({ space, member }: { space: Space; member: Member }) {
  const context = usePod();
  const [{ name, me }, target] = [member, { space: space.id, member: member.id }];
  const changeRole = () => {
    let { role } = member;
    const roles: Member['role'][] = ['reader', 'writer', 'owner'];
    const body = <RoleField roles={roles} initial={role} onChange={(to) => (role = to)} />;
    confirmAction(context, { title: name, submit: 'Save', body }, () =>
      context.backend.call('space.role', { ...target, role }).then(showWarnings),
    );
  };
  const remove = () => {
    const body = `They keep what they have read in ${space.name}, and get nothing new.
      All invite links stop working.`;
    const question = { title: `Remove ${name}?`, submit: 'Remove', kind: 'danger', body } as const;
    confirmAction(context, question, () =>
      context.backend.call('space.remove', target).then(showWarnings),
    );
  };
  const detail = `${ROLE_NAMES[member.role]} · ${count(member.devices, 'device')}`;
  return (
    <Row icon="person" title={me ? `${name} (you)` : name} detail={detail}>
      {space.role === 'owner' && !me && (
        <>
          <Button kind="quiet" icon="edit" label={`Permission of ${name}`} onClick={changeRole} />
          <Button kind="quiet" icon="trash" label={`Remove ${name}`} onClick={remove} />
        </>
      )}
    </Row>
  );
}

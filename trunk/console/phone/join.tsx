// Accepting an invite link. A guest needs no computer and no account.

import { useState } from 'preact/hooks';
import { Field, Form } from '../app/components/controls.tsx';
import { Replica } from './replica.js';
import { InstallFirst, Setup, restart, showSetup } from './setup.tsx';

/** An invite is base64url, whereas a route starts with `/` and a linking code with `link=`. */
export const hasInvite = () => /^#[\w-]{20,}$/.test(location.hash);

type Props = { link?: string; replica?: Replica };

/** Any site can open an invite link, so nothing is joined until the user agrees. */
export const showJoin = (props: Props = {}) => showSetup(<Join {...props} />);

function Join({ link: opened, replica }: Props) {
  const [link, setLink] = useState(opened ?? '');
  const [name, setName] = useState(replica?.identityName ?? '');
  const join = async () => {
    const request = { link, member_name: name.trim() };
    await (replica?.ask('space.join', JSON.stringify(request)) ?? Replica.joinAsGuest(request));
    restart();
  };
  return (
    <Setup
      title="You are invited"
      detail="Join to see what was shared with you. Nothing of yours is shared."
    >
      {!replica && <InstallFirst />}
      <Form submit="Join" onSubmit={join} onCancel={() => restart()}>
        {!opened && (
          <Field label="Invite link">
            <input required value={link} onInput={(it) => setLink(it.currentTarget.value)} />
          </Field>
        )}
        <Field label="Your name" hint="The others see this name.">
          <input required value={name} onInput={(it) => setName(it.currentTarget.value)} />
        </Field>
      </Form>
      <small>
        This app comes from {location.host}, whose operator you must trust with what you open
        here. If you use Rhizome on a computer, paste the link there instead, under Spaces, Join.
      </small>
    </Setup>
  );
}

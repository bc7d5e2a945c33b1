// Accepting an invite link. A guest needs no computer and no account.

import { render } from 'preact';
import { useState } from 'preact/hooks';
import { Notice } from '../app/components/blocks.tsx';
import { Field, Form } from '../app/components/controls.tsx';
import { href } from '../app/ui/route.js';
import { mustInstallFirst } from './install.js';
import { Replica } from './replica.js';

/** An invite is base64url, whereas a route starts with `/` and a linking code with `link=`. */
export const hasInvite = () => /^#[\w-]{20,}$/.test(location.hash);

type Props = { link?: string; replica?: Replica };

/** Any site can open an invite link, so nothing is joined until the user agrees. */
export function showJoin(props: Props = {}) {
  const root = document.getElementById('app') ?? document.body;
  root.replaceChildren();
  render(<Join {...props} />, root);
}

function restart() {
  history.replaceState(null, '', href('home'));
  location.reload();
}

function Join({ link: opened, replica }: Props) {
  const [link, setLink] = useState(opened ?? '');
  const [name, setName] = useState(replica?.identityName ?? '');
  const join = async () => {
    const request = { link, member_name: name.trim() };
    await (replica?.ask('space.join', JSON.stringify(request)) ?? Replica.joinAsGuest(request));
    restart();
  };
  return (
    <main class="splash">
      <img src="logo.svg" alt="" />
      <h1>You are invited</h1>
      <p class="muted">Join to see what was shared with you. Nothing of yours is shared.</p>
      <div class="setup stack">
        {!replica && mustInstallFirst() && (
          <Notice tone="warn">
            Safari may delete a tab’s data after seven days without use. To keep it, first add this
            page to your home screen, open it there and paste the link.
          </Notice>
        )}
        <Form submit="Join" onSubmit={join} onCancel={restart}>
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
      </div>
    </main>
  );
}

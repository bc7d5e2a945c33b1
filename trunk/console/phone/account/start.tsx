// Creating an account, and signing in to one.

import { Notice } from '../../app/components/blocks.tsx';
import { Button, Field, Form } from '../../app/components/controls.tsx';
import { defaultDeviceName, defaultServer } from '../linking.js';
import { Replica } from '../replica.js';
import { InstallFirst, Setup, restart, showSetup } from '../setup.tsx';
import { KitForm, VERBATIM, serverOf, useText } from './parts.tsx';

export const hasSignupLink = () => location.hash.startsWith('#signup=');

type Props = { link?: string; replica?: Replica; onLinked?: (replica: Replica) => unknown };

/** Any site can open a sign-up link, so nothing is sent until the user agrees. */
export const showSignUp = (props: Props = {}) => showSetup(<SignUp {...props} />);
export const showSignIn = (props: Props = {}) => showSetup(<SignIn {...props} />);

const NAME_HINT = 'People you share with see this name.';

function SignUp({ link: opened, replica }: Props) {
  const [link, name] = [useText(opened), useText(replica?.identityName)];
  const address = URL.canParse(addressIn(link.value)) ? new URL(addressIn(link.value)) : undefined;
  const create = async () => {
    await Replica.signUp(link.value.trim(), name.value.trim(), replica);
    restart('devices');
  };
  const detail = `An encrypted copy of your data is kept at ${address?.host ?? 'a server'}.`;
  return (
    <Setup title="Create an account" detail={`${detail} You need no email and no password.`}>
      {!replica && <InstallFirst />}
      <Form submit="Create account" onSubmit={create} onCancel={() => restart()}>
        {!hasSignupLink() && (
          <Field label="Sign-up link" hint="You get this from whoever runs the server.">
            <input {...VERBATIM} {...link} />
          </Field>
        )}
        <Field label="Your name" hint={NAME_HINT}>
          <input {...name} />
        </Field>
      </Form>
      <Button onClick={() => showSignIn({ link: opened, replica })}>
        I already have an account
      </Button>
      <Trust />
    </Setup>
  );
}

const addressIn = (link: string) => /#signup=[^@]*@(.*)/.exec(link)?.[1] ?? '';

function SignIn({ link: known, replica, onLinked }: Props) {
  const [server, name] = [useText(defaultServer()), useText(replica?.identityName)];
  const signIn = async (kit: string) => {
    const typed = server.value.trim();
    const address = `wss://${serverOf(typed).replace(/\/(app\/?)?$/, '')}`;
    const link = known ?? (addressIn(typed) ? typed : address);
    const opened = await Replica.signIn({ link, kit, as: defaultDeviceName() }, name.value.trim());
    history.replaceState(null, '', '#/');
    if (onLinked) return void (await onLinked(opened));
    await opened.close();
    restart();
  };
  return (
    <Setup title="Sign in" detail="Get your data onto this device. Your other devices keep working.">
      {replica && <Notice tone="warn">The items on this device are added to the account.</Notice>}
      <KitForm submit="Sign in" onSubmit={signIn} onCancel={() => restart()}>
        {!known && (
          <Field label="Server" hint="Noted with your recovery words. A sign-up link also works.">
            <input inputmode="url" {...VERBATIM} {...server} />
          </Field>
        )}
        <Field label="Your name" hint={NAME_HINT}>
          <input {...name} />
        </Field>
      </KitForm>
      <small>If you set up Rhizome on a computer, do not type its words here. Link instead.</small>
      <Trust />
    </Setup>
  );
}

const Trust = () => (
  <small>
    This app comes from {location.host}, whose operator could read your data by changing it.
  </small>
);

// The Account screen, for an identity that was created in a browser.

import { useState } from 'preact/hooks';
import { Card, Empty, Page, Row } from '../../app/components/blocks.tsx';
import { mount } from '../../app/components/bridge.tsx';
import { Button, Field, Form } from '../../app/components/controls.tsx';
import { openDialog } from '../../app/components/dialog.tsx';
import { usePod, useStatus } from '../../app/hooks/pod.ts';
import type { Context } from '../../app/types.js';
import type { Replica } from '../replica.js';
import { syncOf } from '../status.js';
import { Devices } from './devices.tsx';
import { serverOf, useText } from './parts.tsx';
import { Passkeys } from './passkeys.tsx';
import { showSignIn, showSignUp } from './start.tsx';
import { Storage } from './storage.tsx';
import { RecoveryWords } from './words.tsx';

type Props = { replica: Replica };

export const accountScreen = (context: Context, replica: Replica) =>
  mount(context, <AccountScreen replica={replica} />);

function AccountScreen({ replica }: Props) {
  const { removed, overruled, account: state } = syncOf(useStatus());
  const [kit, setKit] = useState<string[]>();
  const [{ account }, server] = [replica, serverOf(state.address ?? '')];
  if (removed || overruled) {
    return (
      <Page title="Account">
        <Empty icon="devices" title="This device is signed out" detail="It no longer syncs.">
          <Button onClick={() => showSignIn({ replica, link: state.address })}>Sign in</Button>
        </Empty>
      </Page>
    );
  }
  if (!state.hosted) return <NoAccount replica={replica} />;
  if (state.kit === 'unconfirmed') {
    return <RecoveryWords account={account} server={server} onChecked={setKit} />;
  }
  return (
    <Page title="Account" subtitle={`An encrypted copy of your data is at ${server}.`}>
      <Devices account={account} />
      <Passkeys account={account} kit={kit} />
      <Storage replica={replica} server={server} />
      <Details replica={replica} />
    </Page>
  );
}

const NoAccount = ({ replica }: Props) => (
  <Page title="Account">
    <Empty icon="person" title="No account yet" detail="With one, you can back up and share.">
      <Button kind="primary" onClick={() => showSignUp({ replica, link: replica.signupLink })}>
        Create an account
      </Button>
      <Button onClick={() => showSignIn({ replica })}>Sign in</Button>
    </Empty>
  </Page>
);

function Details({ replica }: Props) {
  const context = usePod();
  const rename = () =>
    openDialog(context, 'Change your name', (close) => <Rename replica={replica} close={close} />);
  return (
    <Card title="Details">
      <Row icon="person" title={replica.identityName} detail="Your name when you share from here">
        <Button icon="edit" label="Change your name" onClick={rename} />
      </Row>
    </Card>
  );
}

function Rename({ replica, close }: Props & { close(): void }) {
  const [{ monitor }, name] = [usePod(), useText(replica.identityName)];
  const save = () => {
    replica.identityName = name.value.trim();
    return monitor.refresh().then(close);
  };
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <Field label="Your name">
        <input {...name} />
      </Field>
    </Form>
  );
}

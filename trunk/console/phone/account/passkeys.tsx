// Passkeys, which stand in for the recovery words.

import type { Passkey } from '../../../../sdk/js/src/account/index.js';
import { Card, Loaded, Row } from '../../app/components/blocks.tsx';
import { Button, Field, Form } from '../../app/components/controls.tsx';
import { openDialog } from '../../app/components/dialog.tsx';
import { useLoad } from '../../app/hooks/load.ts';
import { usePod } from '../../app/hooks/pod.ts';
import { dateTime } from '../../app/model/format.js';
import { useAdminDialog } from './admin.tsx';
import { type AccountProps, KitForm, useText } from './parts.tsx';

/** `kit` holds the words if the user has just confirmed them, and need not type them. */
type Props = AccountProps & { kit?: string[] };

export function Passkeys({ account, kit }: Props) {
  const [context, openAsAdmin] = [usePod(), useAdminDialog(account)];
  const passkeys = useLoad(() => account.passkeys(), []);
  const add = () =>
    openDialog(context, 'Add a passkey', (close) => (
      <Add account={account} kit={kit} onAdded={passkeys.reload} close={close} />
    ));
  const remove = ({ id, name }: Passkey) =>
    openAsAdmin(`Remove ${name}?`, (close) => {
      const submit = () => account.removePasskey(id).then(passkeys.reload).then(close);
      return (
        <Form submit="Remove" kind="danger" onSubmit={submit} onCancel={close}>
          <p>This passkey will no longer sign you in. Make sure you have your recovery words.</p>
        </Form>
      );
    });
  const row = (passkey: Passkey) => (
    <Row key={passkey.id} icon="key" title={passkey.name} detail={dateTime(+passkey.created)}>
      <Button icon="trash" label={`Remove ${passkey.name}`} onClick={() => remove(passkey)} />
    </Row>
  );
  const none = <Row icon="key" title="No passkey" detail="Sign in without typing the words." />;
  return (
    <Card title="Passkeys" action={<Button onClick={add}>Add a passkey</Button>}>
      <Loaded state={passkeys}>{(all) => (all.length > 0 ? all.map(row) : none)}</Loaded>
    </Card>
  );
}

function Add({ account, kit, onAdded, close }: Props & { onAdded(): unknown; close(): void }) {
  const name = useText(usePod().monitor.status.identity?.name);
  const add = (given?: string) =>
    account.addPasskey({ name: name.value.trim(), kit: kit ?? given }).then(onAdded).then(close);
  const Question = kit ? Form : KitForm;
  return (
    <Question submit="Add" onSubmit={add} onCancel={close}>
      <p>A passkey works only at {location.hostname}, so keep your recovery words too.</p>
      <Field label="Passkey name">
        <input {...name} />
      </Field>
    </Question>
  );
}

// The account's space on its server: how much is used, freeing some, and changing the server.

import { useState } from 'preact/hooks';
import { Card, Notice, Row } from '../../app/components/blocks.tsx';
import { Button, Field, Form } from '../../app/components/controls.tsx';
import { openDialog } from '../../app/components/dialog.tsx';
import { useLoad } from '../../app/hooks/load.ts';
import { usePod, useStatus } from '../../app/hooks/pod.ts';
import { capitalize, size } from '../../app/model/format.js';
import type { Replica } from '../replica.js';
import { isServerFull } from '../status.js';
import { useAdminDialog } from './admin.tsx';
import { type AccountProps, KitForm, VERBATIM, serverOf, useText } from './parts.tsx';

type Props = { replica: Replica; close(): void };

export function Storage({ replica, server }: { replica: Replica; server: string }) {
  const { account } = replica;
  const [context, openAsAdmin, isFull] = [usePod(), useAdminDialog(account), isServerFull(useStatus())];
  const { value: usage, loading, reload } = useLoad(() => account.usage(), [server, isFull]);
  const free = () =>
    openAsAdmin('Delete history?', (close) => <Free replica={replica} close={() => (close(), reload())} />);
  const move = () =>
    openDialog(context, 'Change your server', (close) => <Move account={account} close={close} />);
  const limit = usage?.quotaBytes ? ` of ${size(usage.quotaBytes)}` : '';
  const unknown = loading ? 'Checking your space…' : 'Your server did not say how much is used';
  return (
    <Card title="Storage">
      <Row
        icon={usage?.full ? 'warn' : 'data'}
        title={usage ? `${size(usage.usedBytes)}${limit} used` : unknown}
        detail={
          usage?.full
            ? 'Your server is full. Delete items with attached files, then free up space.'
            : 'Deleted items and earlier versions use space until you free it.'
        }
      >
        <Button onClick={free}>Free up space</Button>
      </Row>
      <Row icon="devices" title={server} detail="Your server. It cannot read your data.">
        <Button onClick={move}>Change server</Button>
      </Row>
    </Card>
  );
}

function Free({ replica, close }: Props) {
  const submit = async () => {
    // Another device can hold up one of the two, which must not keep the server full.
    const [spaces] = await Promise.allSettled([replica.account.freeQuota()]);
    await replica.forgetHistory();
    if (spaces.status === 'rejected') throw spaces.reason;
    close();
  };
  return (
    <Form submit="Delete history" kind="danger" onSubmit={submit} onCancel={close}>
      <p>
        Earlier versions of your private items, and those you deleted, can no longer be restored.
        Your current items stay.
      </p>
      <p>
        In the spaces that you own, files that are no longer attached to an item are deleted for
        everyone, whoever added them.
      </p>
      <p>
        An attached file is deleted too if an app mentions it only in text or in a summary, or only
        on a device that has not synced. Let all your devices sync first.
      </p>
      <p>
        The server and your other devices wait up to 14 days before deleting, or less if their clock
        jumps ahead. Damage to the data on this device can become permanent. Save a copy of anything
        important first.
      </p>
    </Form>
  );
}

function Move({ account, close }: AccountProps & { close(): void }) {
  const [{ monitor }, link] = [usePod(), useText()];
  const [force, setForce] = useState<boolean>();
  const [progress, setProgress] = useState('');
  const [done, setDone] = useState<{ server: string; warnings: string[] }>();
  const onProgress = ({ space, left }: { space?: string; left: number }) =>
    setProgress(`Copying ${space ? `space ${space}` : 'your private items'}: ${left} left`);
  const submit = async (kit: string) => {
    try {
      const { warnings } = await account.move(link.value.trim(), kit, { force, onProgress });
      setDone({ server: serverOf((await account.status()).address ?? ''), warnings });
      await monitor.refresh();
    } catch (error) {
      if (error instanceof Error && error.message.includes('your handle')) setForce(false);
      throw error;
    } finally {
      setProgress('');
    }
  };
  if (done) {
    return (
      <Form submit="Done" onSubmit={close}>
        <p>Your account is now at {done.server}. Write that address next to your recovery words.</p>
        <p>Open your other devices once, and send new links for any invites that were still open.</p>
        <p>If your old server delivers this app, install it from the new one and sign in there.</p>
        {done.warnings.map((warning) => (
          <Notice key={warning} tone="warn">
            {capitalize(warning)}.
          </Notice>
        ))}
      </Form>
    );
  }
  return (
    <KitForm submit="Move my account" onSubmit={submit} onCancel={close}>
      <p>
        Your items, files and the spaces that you created are copied through this device. Keep the
        app open. If it stops, start again: your old server is used until the copy is complete.
      </p>
      <Field label="Sign-up link" hint="From the new server.">
        <input {...VERBATIM} {...link} />
      </Field>
      {force !== undefined && (
        <Field label="If your handle cannot move">
          <select onChange={(event) => setForce(event.currentTarget.value === 'drop')}>
            <option value="keep">Stop</option>
            <option value="drop">Give it up, with its unanswered invites</option>
          </select>
        </Field>
      )}
      {progress && <p role="status">{progress}</p>}
    </KitForm>
  );
}

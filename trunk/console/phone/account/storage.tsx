// The account's space on its server: how much is used, freeing some, and changing the server.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Usage } from '../../../../sdk/js/src/account/index.js';
import { Card, ErrorNotice, Notice, Row } from '../../app/components/blocks.tsx';
import { Button, Field, Form } from '../../app/components/controls.tsx';
import { openDialog } from '../../app/components/dialog.tsx';
import { useLoad } from '../../app/hooks/load.ts';
import { usePod, useStatus } from '../../app/hooks/pod.ts';
import { capitalize, size } from '../../app/model/format.js';
import type { Replica } from '../replica.js';
import { isServerFull } from '../status.js';
import { useAdminDialog } from './admin.tsx';
import { type AccountProps, KitForm, VERBATIM, serverOf, useText } from './parts.tsx';

type Props = { replica: Replica; onFreed(): void; close(): void };

const [FREE_TITLE, MOVE_TITLE] = ['Delete history?', 'Change your server'];

/** The server deletes in the background, so its usage is polled for a while. */
const USAGE_POLL_MS = 500;
const USAGE_POLLS_MAX = 16;

export function Storage({ replica, server }: { replica: Replica; server: string }) {
  const { account } = replica;
  const [context, openAsAdmin, isFull] = [usePod(), useAdminDialog(account), isServerFull(useStatus())];
  const { value: usage, loading, reload } = useLoad(() => account.usage(), [server, isFull]);
  const free = () =>
    openAsAdmin(FREE_TITLE, (close) => <Free replica={replica} onFreed={reload} close={close} />);
  const move = () =>
    openDialog(context, MOVE_TITLE, (close) => <Move account={account} close={close} />);
  const limit = usage?.quotaBytes ? ` of ${size(usage.quotaBytes)}` : '';
  const unknown = loading ? 'Checking your space…' : 'Your server did not say how much is used';
  return (
    <Card title="Storage">
      <Row
        icon={usage?.full ? 'warn' : 'data'}
        title={usage ? `${size(usage.usedBytes)}${limit} used` : unknown}
        detail={
          usage?.full
            ? 'Your server is full. Delete some files, then delete history.'
            : 'Deleted items and earlier versions use space until you delete history.'
        }
      >
        <Button onClick={free}>Delete history</Button>
      </Row>
      <Row icon="devices" title={server} detail="Your server. It cannot read your data.">
        <Button onClick={move}>Change server</Button>
      </Row>
    </Card>
  );
}

/** Runs a dialog's long operation. If the dialog closes meanwhile, a new one shows the outcome. */
function useOutcome(title: string, close: () => void) {
  const context = usePod();
  const [content, setContent] = useState<ComponentChildren>();
  const done = (children: ComponentChildren, onDone: () => void) => (
    <Form submit="Done" onSubmit={onDone}>
      {children}
    </Form>
  );
  const reopen = (children: ComponentChildren) =>
    openDialog(context, title, (closeAgain) => done(children, closeAgain));
  const run = async (operation: () => Promise<ComponentChildren>) => {
    const { signal } = context;
    try {
      const children = await operation();
      if (signal.aborted) reopen(children);
      else setContent(children);
    } catch (error) {
      if (!signal.aborted) throw error;
      if (error !== signal.reason) reopen(<ErrorNotice error={error} />);
    }
  };
  return { run, outcome: content && done(content, close) };
}

const deletesAtOnce = ({ usedBytes, quotaBytes }: Usage) => usedBytes * 2 > (quotaBytes ?? Infinity);

/** Resolves once the usage has stopped falling, or on timeout. */
async function usageAfter(account: Replica['account'], before: Usage) {
  let last = await account.usage();
  for (let polls = 0; deletesAtOnce(before) && polls < USAGE_POLLS_MAX; polls += 1) {
    await new Promise((resolve) => setTimeout(resolve, USAGE_POLL_MS));
    const next = await account.usage();
    if (last.usedBytes < before.usedBytes && next.usedBytes >= last.usedBytes) break;
    last = next;
  }
  return last;
}

function describeFreed(before: Usage, after: Usage) {
  const freed = before.usedBytes - after.usedBytes;
  const later = deletesAtOnce(after) ? '' : ' Anything that remains is freed within 14 days.';
  if (freed > 0) return `History deleted, and ${size(freed)} freed.${later}`;
  if (later) return 'History deleted. Your server frees its space in 14 days, or once it is over half full.';
  return `History deleted, but your server still uses ${size(after.usedBytes)}. If you have linked a computer, it may wait 14 days. Otherwise, delete more files.`;
}

function Free({ replica, onFreed, close }: Props) {
  const [{ account }, { run, outcome }] = [replica, useOutcome(FREE_TITLE, close)];
  const free = async () => {
    const before = await account.usage();
    // Another device can hold up one step, which must not keep the server full.
    const steps = await Promise.allSettled([account.freeQuota(), account.expireFiles()]);
    await replica.forgetHistory();
    const after = await usageAfter(account, before);
    onFreed();
    const errors = steps.flatMap((step) => (step.status === 'rejected' ? [step.reason] : []));
    return (
      <>
        <p>{describeFreed(before, after)}</p>
        {errors.map((error) => (
          <ErrorNotice key={error} error={error} />
        ))}
        <p>In a space, only a computer can free what was deleted in Files.</p>
      </>
    );
  };
  if (outcome) return outcome;
  return (
    <Form submit="Delete history" kind="danger" onSubmit={() => run(free)} onCancel={close}>
      <p>
        This permanently deletes your Trash and all earlier versions of your private items and files.
        Current ones stay. In spaces that you own, files that are no longer attached to an item are
        deleted for everyone.
      </p>
      <p>
        Sync your other devices and save a copy first. A file is lost too if only an unsynced device
        uses it, or an app mentions it only in text or a summary.
      </p>
      <p>If your server is over half full, deletion is immediate. Otherwise it waits up to 14 days.</p>
    </Form>
  );
}

type MovedProps = { server: string; warnings: string[]; alreadyThere?: boolean };

const Moved = ({ server, warnings, alreadyThere }: MovedProps) => (
  <>
    {alreadyThere ? (
      <p>Your account is already at {server}. Keep that address next to your recovery words.</p>
    ) : (
      <>
        <p>Your account is now at {server}. Write that address next to your recovery words.</p>
        <p>Open your other devices once, and send new links for any invites that were still open.</p>
        <p>If your old server delivers this app, install it from the new one and sign in there.</p>
      </>
    )}
    {warnings.map((warning) => (
      <Notice key={warning} tone="warn">
        {capitalize(warning)}.
      </Notice>
    ))}
  </>
);

function Move({ account, close }: AccountProps & { close(): void }) {
  const [{ monitor, signal }, link] = [usePod(), useText()];
  const [force, setForce] = useState<boolean>();
  const [progress, setProgress] = useState('');
  const { run, outcome } = useOutcome(MOVE_TITLE, close);
  const onProgress = ({ space, left }: { space?: string; left: number }) =>
    setProgress(`Copying ${space ? `space ${space}` : 'your private items'}: ${left} left`);
  const move = async (kit: string) => {
    try {
      const { warnings, alreadyThere } = await account.move(link.value.trim(), kit, { force, onProgress, signal });
      const server = serverOf((await account.status()).address ?? '');
      await monitor.refresh();
      return <Moved {...{ server, warnings, alreadyThere }} />;
    } catch (error) {
      if (error instanceof Error && error.message.includes('your handle')) setForce(false);
      throw error;
    } finally {
      setProgress('');
    }
  };
  if (outcome) return outcome;
  return (
    <KitForm submit="Move my account" onSubmit={(kit) => run(() => move(kit))} onCancel={close}>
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

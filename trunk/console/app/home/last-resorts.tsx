// The remedies that cannot be undone. Each asks first, and then shows what the pod reported.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Notice, type Parent } from '../components/blocks.tsx';
import { Done, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { WordsField } from '../devices/words-field.tsx';
import { usePod } from '../hooks/pod.ts';
import { capitalize, size } from '../model/format.js';
import type { Api, Context } from '../types.js';
import { href } from '../ui/route.js';

type Space = Api['HoldingStatus'];
type Props = Parent<{ submit: string; run(): Promise<ComponentChildren>; close(): void }>;

function Confirm({ submit, run, close, children }: Props) {
  const { monitor } = usePod();
  const [result, setResult] = useState<ComponentChildren>();
  if (result) return <Done close={close}>{result}</Done>;
  const onSubmit = async () => {
    const shown = await run();
    await monitor.refresh();
    setResult(shown);
  };
  return (
    <Form kind="danger" onCancel={close} {...{ submit, onSubmit }}>
      {children}
    </Form>
  );
}

const outcome = (text: string, warnings: string[] = []) => (
  <>
    <Notice tone="good">{text}</Notice>
    {warnings.map((warning) => (
      <Notice key={warning} tone="warn">
        {capitalize(warning.replace(/^the space has a new voter; |; later, run: .*/, ''))}.
      </Notice>
    ))}
  </>
);

export function reformSpace(context: Context, { id, name }: Space) {
  const run = async () => {
    const { warnings } = await context.backend.call('console.space.reform', { space: id });
    return outcome(`${name} continues from this computer’s copy.`, warnings);
  };
  openDialog(context, `Continue ${name} from this computer?`, (close) => (
    <Confirm submit="Continue" {...{ run, close }}>
      <p>If the host is only switched off, wait instead: syncing resumes when it is back.</p>
      <p>
        The other members’ changes are merged as they reconnect. They may need a new invite, and
        anything that only the host had is lost.
      </p>
    </Confirm>
  ));
}

export function rescueSpace(context: Context, { id, name }: Space) {
  let words = '';
  const run = async () => {
    const { warnings } = await context.backend.call('console.space.rescue', { space: id, words });
    return outcome(`Your access to ${name} is restored.`, warnings);
  };
  openDialog(context, `Restore your access to ${name}`, (close) => (
    <Confirm submit="Restore access" {...{ run, close }}>
      <p>If a device was stolen, first remove it under Devices.</p>
      <WordsField onInput={(typed) => (words = typed)} />
    </Confirm>
  ));
}

/** The pod's `action` names the device. If that name is ambiguous, this leads to Devices. */
export function keepDevice(context: Context, action: string) {
  const { backend, monitor } = context;
  const named = monitor.status.devices.filter(({ name }) => action.includes(`; to keep ${name}: `));
  if (named.length !== 1) return href('devices');
  const [{ id, name }] = named;
  const run = async () => {
    await backend.call('console.device.keep', { device: id });
    return outcome(`${name} stays linked.`);
  };
  return openDialog(context, `Keep ${name}?`, (close) => (
    <Confirm submit="Keep" {...{ run, close }}>
      <p>Its removal did not take effect. If you keep it, it can read and change all your data.</p>
    </Confirm>
  ));
}

export function prune(context: Context, space?: Space) {
  const run = async () => {
    const { needed, freed_bytes: freed } = await context.backend.call('console.snapshot.prune', {
      space: space?.id,
    });
    if (!needed) return outcome(`Freed ${size(freed)}.`);
    const reason = needed.replace(/, or discard .*/, '');
    return <Notice tone="warn">{`Nothing was deleted: ${reason}.`}</Notice>;
  };
  openDialog(context, 'Delete history from this computer?', (close) => (
    <Confirm submit="Delete" {...{ run, close }}>
      <p>Your documents and files stay, but this computer can no longer undo earlier changes.</p>
    </Confirm>
  ));
}

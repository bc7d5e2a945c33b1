// The warnings about this device's role and key, each with the buttons that resolve it.

import { useState } from 'preact/hooks';
import { Row } from '../components/blocks.tsx';
import { Button, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { joinIdentity } from '../flows/identity.js';
import { usePod } from '../hooks/pod.ts';
import type { Api, Context } from '../types.js';
import { WordsField } from './words-field.tsx';

/** The row for such a warning, or `undefined` for any other. */
export function deviceWarningRow(context: Context, { what, detail = '' }: Api['Finding']) {
  const { backend, monitor } = context;
  const keepKey = () => backend.call('device.copied', { new_computer: false }).then(() => monitor.refresh());
  const getKey = () => backend.call('device.copied', { new_computer: true }).then(() => joinIdentity(context, true));
  switch (what) {
    case 'admin': {
      const promote = () => openDialog(context, 'Make this device an admin', (close) => <Promote close={close} />);
      const why = 'Only an admin can link devices and free the space of old files. Bring one online, or use your recovery kit.';
      return (
        <Row key={what} icon="devices" title="No admin device has been seen" detail={why}>
          <Button onClick={promote}>Make this an admin</Button>
        </Row>
      );
    }
    case 'copied': {
      const question = 'Rhizome’s folder was copied here. Is the original still in use on another computer?';
      return (
        <Row key={what} icon="devices" title="Is this a new computer?" detail={question}>
          <Button onClick={keepKey}>No, it was restored</Button>
          <Button onClick={getKey}>Yes, link it</Button>
        </Row>
      );
    }
    case 'shared key': {
      const why = 'Neither can be removed alone. Link the newer one as a device of its own.';
      return (
        <Row key={what} icon="warn" title="Two computers act as this device" detail={why}>
          <Button onClick={keepKey}>The other is gone</Button>
          <Button onClick={getKey}>Link this one</Button>
        </Row>
      );
    }
    case 'rollback': {
      const dismiss = () => backend.call('alarm.dismiss', {}).then(() => monitor.refresh());
      const advice = `${detail.split('. Unless ')[0]}. If nobody restored it from a backup, remove it.`;
      return (
        <Row key={what} icon="warn" title="A device was restored" detail={advice}>
          <Button onClick={dismiss}>Dismiss</Button>
        </Row>
      );
    }
    default:
      return undefined;
  }
}

function Promote({ close }: { close: () => void }) {
  const { backend, monitor } = usePod();
  const [words, setWords] = useState('');
  const submit = async () => {
    await backend.call('device.promote', { words });
    await monitor.refresh();
    close();
  };
  return (
    <Form submit="Make admin" onSubmit={submit} onCancel={close}>
      <p class="muted">Afterwards, replace or remove the devices that you no longer have.</p>
      <WordsField onInput={setWords} />
    </Form>
  );
}

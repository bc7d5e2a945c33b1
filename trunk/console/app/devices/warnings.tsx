// The warnings about this device's role and key, each with the buttons that resolve it.

import { useState } from 'preact/hooks';
import { Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { joinIdentity } from '../flows/identity.js';
import { usePod } from '../hooks/pod.ts';
import type { Api, Context } from '../types.js';
import { row } from '../ui/blocks.js';
import { button } from '../ui/controls.js';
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
      return row('devices', 'No admin device has been seen', why, button('Make this an admin', promote));
    }
    case 'copied': {
      const question = 'Rhizome’s folder was copied here. Is the original still in use on another computer?';
      return row('devices', 'Is this a new computer?', question, button('No, it was restored', keepKey), button('Yes, link it', getKey));
    }
    case 'shared key': {
      const why = 'Neither can be removed alone. Link the newer one as a device of its own.';
      const actions = [button('The other is gone', keepKey), button('Link this one', getKey)];
      return row('warn', 'Two computers act as this device', why, ...actions);
    }
    case 'rollback': {
      const dismiss = () => backend.call('alarm.dismiss', {}).then(() => monitor.refresh());
      const advice = `${detail.split('. Unless ')[0]}. If nobody restored it from a backup, remove it.`;
      return row('warn', 'A device was restored', advice, button('Dismiss', dismiss));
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

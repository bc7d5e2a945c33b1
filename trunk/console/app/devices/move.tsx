// Moving from a running cloud peer to a new one.

import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Done, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { PodError } from '../model/error.js';
import type { Context, Device, Methods } from '../types.js';
import { WordsField } from './words-field.tsx';

type Moved = Methods['peer.move']['answer'];

const NEEDS_KIT = 'RZ-0211';
const MOVE_INCOMPLETE = 'RZ-0760';
const STEPS = { copying: 'Copying your data…', uploading: 'Uploading…', removing: 'Removing the old peer…' };

export function movePeer(context: Context, old: Device) {
  openDialog(context, `Replace ${old.name}?`, (close) => <Move old={old} close={close} />);
}

function Move({ old, close }: { old: Device; close: () => void }) {
  const { backend, monitor } = usePod();
  const [address, setAddress] = useState('');
  const [words, setWords] = useState<string>();
  const [mayForce, setMayForce] = useState(false);
  const [force, setForce] = useState(false);
  const [step, setStep] = useState('');
  const [moved, setMoved] = useState<Moved>();
  const submit = async () => {
    setStep('Contacting the new peer…');
    try {
      const request = { address, from: old.id, force, words: words || undefined };
      setMoved(await backend.call('peer.move', request, { onEvent: ({ event }) => setStep(STEPS[event]) }));
    } catch (error) {
      if (error instanceof PodError && error.id === NEEDS_KIT) setWords(words ?? '');
      if (error instanceof PodError && error.id === MOVE_INCOMPLETE) setMayForce(true);
      throw error;
    } finally {
      setStep('');
    }
    await monitor.refresh();
  };
  if (moved) return <Result moved={moved} close={close} />;
  return (
    <Form submit="Replace" onSubmit={submit} onCancel={close}>
      <p>
        {`Your data and your spaces are copied to the new cloud peer and checked. Only then is ${old.name} removed. `}
        If this stops, repeat it with the same invitation.
      </p>
      <Field label="Invitation" hint="You get this from the person or provider who runs the new peer.">
        <input required spellcheck={false} onInput={(event) => setAddress(event.currentTarget.value.trim())} />
      </Field>
      {words !== undefined && <WordsField onInput={setWords} />}
      {mayForce && (
        <label class="check">
          <input type="checkbox" checked={force} onChange={() => setForce(!force)} />
          Leave behind any site, space, handle or old history that cannot be moved
        </label>
      )}
      {step && <p role="status">{step}</p>}
    </Form>
  );
}

function Result({ moved, close }: { moved: Moved; close: () => void }) {
  const { from, address, handle, offline_devices: offline, spaces, left_behind: leftBehind } = moved;
  const notes = [
    `Write the new address on your recovery kit: ${address}`,
    handle && `Tell your contacts your new handle: ${handle}`,
    offline.length > 0 && `Keep the old account until these devices have synced: ${offline.join(', ')}.`,
    spaces.length > 0 &&
      `Moved spaces: ${spaces.join(', ')}. Keep the old account until their members have synced, and replace open invite links.`,
    ...leftBehind.map((what) => `Left behind: ${what}`),
  ];
  return (
    <div class="stack">
      <Done close={close}>
        <Notice tone="good">{`Replaced ${from}. That provider keeps its encrypted copy until you close the account.`}</Notice>
        {notes.map((note) => note && <Notice key={note} tone="warn">{note}</Notice>)}
      </Done>
    </div>
  );
}

// Replacing a device or a lost cloud peer.

import { useRef, useState } from 'preact/hooks';
import { Loaded, Notice } from '../components/blocks.tsx';
import { Button, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod, useStatus } from '../hooks/pod.ts';
import { presence } from '../model/devices.js';
import { capitalize } from '../model/format.js';
import type { Api, Context, Device } from '../types.js';
import { WordsField } from './words-field.tsx';

type Plan = Api['DeviceReplaceAnswer'];

/** Either the successor is known, or the user chooses one and may link a new device. */
type Successor = { by?: Device; linkNew?: () => void };

type Props = Successor & { old: Device; close: () => void };

export function replaceDevice(context: Context, old: Device, successor: Successor) {
  openDialog(context, `Replace ${old.name}?`, (close) => <Replace old={old} close={close} {...successor} />);
}

function Replace(props: Props) {
  const { backend } = usePod();
  const [result, setResult] = useState<Plan>();
  const plan = useLoad((signal) => backend.call('device.replace', { device: props.old.id, dry_run: true }, { signal }), []);
  if (result) return <Result result={result} close={props.close} />;
  return <Loaded state={plan}>{(it) => <Consent {...props} plan={it} replan={plan.reload} onDone={setResult} />}</Loaded>;
}

type ConsentProps = Props & { plan: Plan; replan: () => Promise<void>; onDone: (result: Plan) => void };

function Consent({ old, by, linkNew, close, plan, replan, onDone }: ConsentProps) {
  const { backend, monitor } = usePod();
  const candidates = useStatus().devices.filter(({ id, trusted }) => trusted === old.trusted && id !== old.id);
  const [chosen, setChosen] = useState(by?.id ?? '');
  const [invitation, setInvitation] = useState('');
  const [words, setWords] = useState('');
  // The consent covers only the losses that were shown when it was given.
  const [givenUp, setGivenUp] = useState('');
  const added = useRef<string | undefined>(undefined);
  const force = plan.losses.length > 0 && givenUp === plan.losses.join();
  const linksFirst = old.trusted && !chosen;
  const submit = async () => {
    if (linksFirst) return void (close(), linkNew?.());
    // An invitation works once, so a second attempt reuses the peer.
    if (!chosen) added.current ??= (await backend.call('peer.add', { address: invitation })).peer.device.id;
    const request = { device: old.id, by: chosen || added.current, words: words || undefined, force };
    try {
      onDone(await backend.call('device.replace', { ...request, accept_risks: plan.risks.length > 0 }));
    } catch (error) {
      await replan();
      throw error;
    }
    await monitor.refresh();
  };
  return (
    <Form submit={linksFirst ? 'Link the new device' : 'Replace'} kind={linksFirst ? 'primary' : 'danger'} onSubmit={submit} onCancel={close}>
      {!by && candidates.length > 0 && (
        <Field label="Replace it with">
          <select value={chosen} onChange={(event) => setChosen(event.currentTarget.value)}>
            <option value="">{old.trusted ? 'A new device' : 'A new cloud peer'}</option>
            {candidates.map((device) => (
              <option key={device.id} value={device.id}>{`${device.name} (${presence(device)})`}</option>
            ))}
          </select>
        </Field>
      )}
      {!old.trusted && !chosen && (
        <Field label="Invitation" hint="You get this from the person or provider who runs the new peer.">
          <input required spellcheck={false} onInput={(event) => setInvitation(event.currentTarget.value.trim())} />
        </Field>
      )}
      <ul>
        {plan.steps.map((step) => (
          <li key={step}>{step.startsWith(old.name) ? step : capitalize(step)}</li>
        ))}
      </ul>
      <Notices tone="warn" old={old} texts={[...plan.risks, ...plan.cautions]} />
      <Notices tone="bad" old={old} texts={plan.losses} />
      {!linksFirst && plan.losses.length > 0 && (
        <label class="check">
          <input
            type="checkbox"
            checked={force}
            required={!plan.device.connected}
            onChange={() => setGivenUp(force ? '' : plan.losses.join())}
          />
          Give up this data
        </label>
      )}
      {!linksFirst && plan.needs_kit && <WordsField hint={capitalize(plan.needs_kit)} onInput={setWords} />}
    </Form>
  );
}

function Result({ result, close }: { result: Plan; close: () => void }) {
  const { device, committed, cautions, unfinished } = result;
  return (
    <div class="stack">
      <Notice tone="good">{`Replaced ${device.name}.`}</Notice>
      {!device.trusted && <KitAddress />}
      {!committed && <Notice tone="warn">Waiting for your other devices to confirm it.</Notice>}
      <Notices tone="bad" old={device} texts={unfinished} />
      <Notices tone="warn" old={device} texts={cautions} />
      <div class="actions end">
        <Button kind="primary" onClick={close}>
          Done
        </Button>
      </div>
    </div>
  );
}

/** A recovery from a cloud peer needs its address, and the kit still has the old one. */
function KitAddress() {
  const { backend } = usePod();
  const peers = useLoad((signal) => backend.call('peer.list', {}, { signal }), []).value?.peers ?? [];
  const addresses = peers.filter(({ device }) => !device.trusted).flatMap((peer) => peer.addresses.slice(0, 1));
  return <Notice tone="warn">{`Write the new address on your recovery kit: ${addresses.join(', ')}`}</Notice>;
}

/** A name that the user chose keeps its case. */
const Notices = ({ tone, old, texts }: { tone: 'warn' | 'bad'; old: Device; texts: string[] }) => (
  <>
    {texts.map((text) => (
      <Notice key={text} tone={tone}>{`${text.startsWith(old.name) ? text : capitalize(text)}.`}</Notice>
    ))}
  </>
);

// How long history is kept: the setting, and the question to an owner who has not chosen yet.

import { useState } from 'preact/hooks';
import { Card, Loaded, Row } from '../components/blocks.tsx';
import { mount } from '../components/bridge.tsx';
import { Button, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { count } from '../model/format.js';
import { inSpace } from '../model/spaces.js';
import type { Backend, Context, Methods } from '../types.js';

type Retention = Methods['snapshot.retention']['answer'];

const YEAR_DAYS = 365;
const FOREVER = 0;
const CHOICES = [90, YEAR_DAYS, 3 * YEAR_DAYS, 10 * YEAR_DAYS, FOREVER];

export const retentionCard = (context: Context) => mount(context, <RetentionCard />);

export function RetentionQuestion() {
  const { backend } = usePod();
  const { value, reload } = useLive(() => backend.call('snapshot.retention', {}), [backend]);
  if (!value?.undecided || !value.may_change) return null;
  const detail =
    'Earlier versions and deleted attachments are kept forever. Deleting old ones frees space.';
  return (
    <Card title="History">
      <Row icon="timeline" title="How long should history be kept?" detail={detail}>
        <ChangeButton backend={backend} days={YEAR_DAYS} onSaved={reload} text="Choose" />
      </Row>
    </Card>
  );
}

function RetentionCard() {
  const { backend } = usePod();
  const spaces = useLive(() => backend.call('space.list', {}), [backend]).value?.spaces ?? [];
  return (
    <Card title="History">
      <RetentionRow title="Your documents" />
      {spaces
        .filter(({ role }) => role === 'owner')
        .map(({ id, name }) => (
          <RetentionRow key={id} title={`Space ${name}`} space={id} />
        ))}
    </Card>
  );
}

function RetentionRow({ title, space }: { title: string; space?: string }) {
  const pod = usePod().backend;
  const backend = space ? inSpace(pod, space) : pod;
  const state = useLive(() => backend.call('snapshot.retention', {}), [pod, space]);
  return (
    <Loaded state={state}>
      {(retention) => (
        <Row icon="timeline" title={title} detail={describe(retention)}>
          {retention.may_change && (
            <ChangeButton
              backend={backend}
              days={retention.days ?? FOREVER}
              onSaved={state.reload}
              text="Change"
              label={`Change history of ${title}`}
            />
          )}
        </Row>
      )}
    </Loaded>
  );
}

const period = (days: number) =>
  days % YEAR_DAYS === 0 ? count(days / YEAR_DAYS, 'year') : count(days, 'day');

function describe({ days, may_change: mayChange, other_owners: isShared, waiting }: Retention) {
  const length = days ? `for at least ${period(days)}` : 'forever';
  return [
    `Earlier versions and deleted attachments are kept ${length}.`,
    isShared && 'Another owner can choose less.',
    !mayChange && 'Change this on an admin device.',
    waiting && `Older history stays for now: ${waiting}.`,
  ]
    .filter(Boolean)
    .join(' ');
}

type Change = { backend: Backend; days: number; onSaved: () => unknown };

function ChangeButton({ text, label, ...change }: Change & { text: string; label?: string }) {
  const context = usePod();
  const open = () =>
    openDialog(context, 'Keep history', (close) => <RetentionForm {...change} close={close} />);
  return (
    <Button label={label} onClick={open}>
      {text}
    </Button>
  );
}

function RetentionForm({ backend, days, onSaved, close }: Change & { close: () => void }) {
  const [chosen, setChosen] = useState(days);
  const save = async () => {
    await backend.call('snapshot.retention', chosen ? { days: chosen } : { forever: true });
    await onSaved();
    close();
  };
  const hint = chosen
    ? 'Older versions and deleted attachments are then lost permanently, also on cloud peers. ' +
      'Current documents stay. Spaces that you created follow your own setting unless they have one.'
    : 'Nothing is deleted, and the history keeps growing.';
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <Field label="Keep earlier versions" hint={hint}>
        <select value={chosen} onChange={(event) => setChosen(Number(event.currentTarget.value))}>
          {[...new Set([...CHOICES, days])].map((choice) => (
            <option key={choice} value={choice}>
              {choice ? period(choice) : 'Forever'}
            </option>
          ))}
        </select>
      </Field>
    </Form>
  );
}

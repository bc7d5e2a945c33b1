// The health check, and repair of damaged storage.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Badge, Loaded, Notice } from '../components/blocks.tsx';
import { Done, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { Progress } from '../components/meter.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { capitalize, count, size } from '../model/format.js';
import type { Api, Context, Methods } from '../types.js';
import { RemedyRow } from './remedy.tsx';

const TONES = { ok: 'good', warning: 'warn', problem: 'bad' } as const;

const TOPICS: Partial<Record<string, string>> = {
  segments: 'Stored data',
  index: 'Sorting and filtering',
  format: 'Data format',
};

const plainDetail = (detail: string) =>
  detail
    .replace(/(\d+) MiB/, (_, mebibytes) => size(mebibytes * 2 ** 20))
    .replace(/^\d+ blocks in .* are intact$/, 'no damage');

export const checkHealth = (context: Context, rebuild = false) =>
  openDialog(context, 'Health check', (close) => <Health {...{ rebuild, close }} />, {
    shape: 'wide',
  });

export const repair = (context: Context) =>
  openDialog(context, 'Verify and repair', (close) => <Repair close={close} />);

function Health({ rebuild, close }: { rebuild: boolean; close(): void }) {
  const { backend } = usePod();
  const state = useLoad(() => backend.call('doctor', { rebuild }), []);
  const row = ({ level, what, detail = '', action }: Api['Finding']) => (
    <RemedyRow
      key={what + detail}
      icon={TONES[level]}
      title={TOPICS[what] ?? capitalize(what)}
      detail={plainDetail(detail)}
      about={detail}
      action={action}
      onLeave={close}
    >
      <Badge tone={TONES[level]}>{level === 'ok' ? 'OK' : capitalize(level)}</Badge>
    </RemedyRow>
  );
  return (
    <Done close={close}>
      <Loaded state={state}>{({ findings }) => <div class="card">{findings.map(row)}</div>}</Loaded>
    </Done>
  );
}

function progressOf(event: Methods['log.repair']['event']) {
  if (event.event === 'reading')
    return (
      <Progress value={event.bytes} max={event.total}>
        Reading…
      </Progress>
    );
  return (
    <Progress>
      Waiting for {event.event === 'asking' ? event.device : event.devices.join(', ')}…
    </Progress>
  );
}

function Repair({ close }: { close(): void }) {
  const { backend, monitor, signal } = usePod();
  const [progress, setProgress] = useState<ComponentChildren>();
  const [result, setResult] = useState<Methods['log.repair']['answer']>();
  const start = async () => {
    const repaired = await backend
      .call('log.repair', {}, { signal, onEvent: (event) => setProgress(progressOf(event)) })
      .finally(() => setProgress(undefined));
    await monitor.refresh();
    setResult(repaired);
  };
  if (!result) {
    return (
      <Form submit="Start" onSubmit={start}>
        <p class="muted">
          This reads everything on this device and replaces damaged parts with copies from your
          other devices.
        </p>
        {progress}
      </Form>
    );
  }
  const left = result.damage.filter((part) => !part.repaired).length;
  const good = result.damage.length > 0 ? 'All damage is repaired.' : 'No damage found.';
  return (
    <Done close={close}>
      <Notice tone={left > 0 ? 'bad' : 'good'}>
        {left > 0
          ? `${count(left, 'damaged part')} could not be repaired. Bring your other devices online and try again.`
          : `Verified ${count(result.events, 'change')}. ${good}`}
      </Notice>
    </Done>
  );
}

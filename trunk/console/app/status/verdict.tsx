import { Icon } from '../components/blocks.tsx';
import { mount } from '../components/bridge.tsx';
import { usePod, useStatus } from '../hooks/pod.ts';
import { UNKNOWN, present } from '../model/safety.js';
import type { Context } from '../types.js';

export const verdict = (context: Context) => mount(context, <Verdict />);

/** Whether the data is safe, as the heading of Status. */
export function Verdict() {
  const status = useStatus();
  const { tone, title, detail } = usePod().monitor.error ? UNKNOWN : present(status);
  return (
    <div class="verdict">
      <span class={`tile ${tone}`}>
        <Icon name={tone === 'good' ? 'backup' : tone} />
      </span>
      <div class="grow">
        <h1>{title}</h1>
        <p class="muted">{detail}</p>
      </div>
    </div>
  );
}

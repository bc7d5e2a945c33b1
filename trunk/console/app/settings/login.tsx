// Start at login: the setting, and the warning on Home and on the first run while it is off.

import { useState } from 'preact/hooks';
import { Card, Row } from '../components/blocks.tsx';
import { mount } from '../components/bridge.tsx';
import { Button } from '../components/controls.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import type { Context } from '../types.js';

const TEXTS = {
  on: ['good', 'Rhizome starts when you log in', 'It syncs and makes backups in the background.'],
  service: ['good', 'A service starts Rhizome', 'Turn this on to also get the tray icon and notifications.'],
  off: ['warn', 'Start Rhizome when you log in', 'Otherwise sync and backups stop when this computer restarts.'],
} as const;

export const loginSetting = (context: Context) => mount(context, <LoginCard />);

export const loginOffer = (context: Context) => mount(context, <LoginCard onlyIfOff />);

export function LoginCard({ onlyIfOff = false }) {
  const { backend } = usePod();
  const [isChanged, setChanged] = useState(false);
  const { value, reload } = useLoad(
    async () => (backend.methods.has('console.login') ? backend.call('console.login', {}) : undefined),
    [backend],
  );
  const state = value?.state ?? 'unavailable';
  if (state === 'unavailable' || (onlyIfOff && state !== 'off' && !isChanged)) return null;
  const [icon, title, detail] = TEXTS[state];
  const enabled = state !== 'on';
  const change = async () => {
    await backend.call('console.login', { enabled });
    setChanged(true);
    reload();
  };
  const action = enabled ? 'Turn on' : 'Turn off';
  return (
    <Card title="Start at login">
      <Row icon={icon} title={title} detail={detail}>
        <Button label={`${action} start at login`} onClick={change}>
          {action}
        </Button>
      </Row>
    </Card>
  );
}

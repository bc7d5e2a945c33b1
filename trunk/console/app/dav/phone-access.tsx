// Turns the HTTPS listener on and off, and shows its address and certificate.

import { Loaded, Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { Setting } from './setting.tsx';

export function PhoneAccess() {
  const { backend } = usePod();
  const state = useLoad(() => backend.call('dav.status', {}), []);
  const turn = (enabled: boolean) => backend.call('dav.enable', { enabled }).then(state.reload);
  return (
    <Loaded state={state}>
      {({ enabled, urls, fingerprint, error }) => (
        <>
          <p class="muted">
            With phone access, devices on this computer’s networks can sign in to your accounts. A
            phone syncs at home or over a VPN, and keeps its copy in between.
          </p>
          {error && <Notice tone="bad">Phones cannot connect: {error}</Notice>}
          {urls.map((url, index) => (
            <Setting key={url} label={index ? 'Other address' : 'Address'} value={url} />
          ))}
          {fingerprint && <Setting label="Certificate fingerprint" value={fingerprint} />}
          <Button kind={enabled ? 'secondary' : 'primary'} onClick={() => turn(!enabled)}>
            {enabled ? 'Turn off phone access' : 'Turn on phone access'}
          </Button>
        </>
      )}
    </Loaded>
  );
}

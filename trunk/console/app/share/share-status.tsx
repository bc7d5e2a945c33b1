// Shows that an item is shared in place, and whether its copy is up to date.

import { Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { HiddenTextOffer } from '../notes/sharing/hidden-text.tsx';
import { type Share, listShares, stopShares } from './shares.ts';

export function ShareStatus({ of }: { of(share: Share): boolean }) {
  const { backend } = usePod();
  const { value = [], reload } = useLive(async () => {
    const shares = (await listShares(backend)).filter(of);
    const spaces = shares.length > 0 ? (await backend.call('space.list', {})).spaces : [];
    return shares.map((share) => ({ share, space: spaces.find(({ id }) => id === share.space) }));
  }, []);
  const stop = (share: Share) => stopShares(backend, [share]).then(reload);
  return (
    <>
      {value.map(({ share, space }) => (
        <Notice key={share.path} tone={share.problem ? 'warn' : 'plain'}>
          <p>
            {share.title} is shared with {space?.name ?? 'a space'}. {describe(share)}
          </p>
          <HiddenTextOffer share={share} onApproved={reload} />
          <Button onClick={() => stop(share)}>Stop updating the shared copy</Button>
        </Notice>
      ))}
    </>
  );
}

function describe({ state, problem }: Share) {
  if (state === 'stalled') return `The shared copy is not up to date: ${problem}.`;
  if (state === 'copying') return 'Copying…';
  return state ? 'Changes follow while your computer is online.' : 'Waiting for your computer.';
}

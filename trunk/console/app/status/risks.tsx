// The files that are lost, unsaved or have one copy.

import { Card } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { abandonLost } from '../flows/abandon.js';
import { RemedyRow } from '../home/remedy.tsx';
import { usePod, useStatus } from '../hooks/pod.ts';
import { count } from '../model/format.js';

const STATES = {
  lost: 'lost',
  unsaved: 'not saved',
  unavailable: 'unavailable',
  'directory-only': 'only in synced directories',
  'one-copy': 'with one copy',
};

export function Risks() {
  const [context, { safety }] = [usePod(), useStatus()];
  const rows = (safety?.risks ?? []).map(({ kind, holding, count: total, paths, hint }) => {
    const lines = total > paths.length ? [...paths, `and ${total - paths.length} more`] : paths;
    return (
      <RemedyRow
        key={kind + holding + hint}
        icon={kind === 'lost' ? 'bad' : 'warn'}
        title={`${holding}: ${count(total, 'file')} ${STATES[kind]}`}
        about={`${holding}: `}
        action={hint}
        detail={lines.map((line) => (
          <span key={line} class="risk-line">
            {line}
          </span>
        ))}
      >
        {kind === 'lost' && (
          <Button onClick={() => abandonLost(context, holding, total)}>Abandon</Button>
        )}
      </RemedyRow>
    );
  });
  return rows.length > 0 ? <Card title="Files at risk">{rows}</Card> : null;
}

import './share.css';
import { Icon, Notice } from '../components/blocks.tsx';
import { capitalize } from '../model/format.js';
import type { Space } from '../types.js';
import { everyoneIn } from './people.ts';

/** Marks an item that lives in a space. Renders nothing for a private one. */
export function SharedMark({ space }: { space?: Space }) {
  if (!space) return null;
  return (
    <span class="shared-mark" title={`Visible to ${everyoneIn(space)}`}>
      <Icon name="spaces" />
      <span class="clip">Shared · {space.name}</span>
    </span>
  );
}

export const Warnings = ({ of }: { of: string[] }) => (
  <>
    {of.map((text) => (
      <Notice key={text} tone="warn">
        {capitalize(text)}
      </Notice>
    ))}
  </>
);

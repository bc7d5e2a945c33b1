// The Share dialog of an item that is in a space already.

import type { ComponentChildren } from 'preact';
import { Button } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { Members } from '../spaces/members.tsx';
import type { Context, Space } from '../types.js';
import { LinkOffer, type LinkTarget } from './link.tsx';

interface Shared {
  title: string;
  space: Space;
  target?: LinkTarget;
  status?: ComponentChildren;
  /** Absent if this member may not stop sharing it. */
  stop?(close: () => void): unknown;
}

export function showPeople(context: Context, { title, space, target, status, stop }: Shared) {
  openDialog(context, `Share ${title}`, (close) => (
    <div class="stack">
      <LinkOffer {...{ context, target, close }} />
      <p>Shared with everyone in the space “{space.name}”.</p>
      {status}
      <Members id={space.id} />
      <div class="actions end">
        {stop && <Button onClick={() => stop(close)}>Stop sharing</Button>}
        <Button onClick={close}>Done</Button>
      </div>
    </div>
  ));
}

import { count } from '../model/format.js';
import type { Status } from '../types.js';
import { row } from '../ui/blocks.js';
import { linkButton } from '../ui/controls.js';
import { href } from '../ui/route.js';

/** The row on Home that leads to conflicts, if there are any. */
export function conflictsRow({ conflicts = 0 }: Status) {
  const title = `${count(conflicts, 'document')} with conflicting edits`;
  const resolve = linkButton('Resolve', href('conflicts'));
  return (
    conflicts > 0 && row('conflicts', title, 'Both versions are kept until you choose.', resolve)
  );
}

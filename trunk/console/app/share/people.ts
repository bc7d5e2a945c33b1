// The people in a space, as text.

import { count } from '../model/format.js';
import type { Space } from '../types.js';

export type Member = Space['members'][number];

export const ROLE_NAMES = { owner: 'Owner', writer: 'Can edit', reader: 'Can view' };

export const listText = (items: string[]) => new Intl.ListFormat('en').format(items);

/** How many people can still join with the open invites. */
const invitedCount = ({ invites }: Space) =>
  invites.reduce((sum, invite) => sum + invite.uses_left, 0);

/** Such as "2 members, 1 invited". */
export function headcount(space: Space) {
  const invited = invitedCount(space);
  return count(space.members.length, 'member') + (invited > 0 ? `, ${invited} invited` : '');
}

/** Everyone else who can read the space: its members, and the holders of open invites. */
export function otherReaders(space: Space) {
  const names = space.members.filter(({ me }) => !me).map(({ name }) => name);
  const invited = invitedCount(space);
  if (invited > 0) names.push(`${count(invited, 'person', 'people')} with an open invite`);
  return names;
}

/** Such as "you, Ben, and 1 person with an open invite". */
export const everyoneIn = (space: Space) => listText(['you', ...otherReaders(space)]);

// The people in a space, as text.

import type { Space } from '../types.js';

export type Member = Space['members'][number];

export const ROLE_NAMES = { owner: 'Owner', writer: 'Can edit', reader: 'Can view' };

export const listText = (items: string[]) => new Intl.ListFormat('en').format(items);

export const otherNames = ({ members }: Space) =>
  members.filter(({ me }) => !me).map(({ name }) => name);

/** Such as "you, Ben, and Cy". */
export const everyoneIn = (space: Space) => listText(['you', ...otherNames(space)]);

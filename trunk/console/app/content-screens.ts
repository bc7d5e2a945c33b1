// The screens for the user's content, which the desktop console and the phone app share.

import { Conflicts } from './conflicts/screen.tsx';
import { Notes } from './notes/screen.tsx';
import { spaces } from './screens/spaces.js';
import { ConflictCount } from './shell/navigation.tsx';
import { Trash } from './trash/screen.tsx';
import type { Screen } from './types.js';

export const CONTENT_SCREENS: Screen[] = [
  { id: 'notes', title: 'Notes', component: Notes, needs: 'text.edit' },
  { id: 'spaces', title: 'Spaces', render: spaces, needs: 'space.list' },
  {
    id: 'conflicts',
    title: 'Conflicts',
    component: Conflicts,
    needs: 'conflict.list',
    badge: ConflictCount,
  },
  { id: 'trash', title: 'Trash', component: Trash, needs: 'data.trash' },
];

/** The screens in the tab bar of a narrow window. */
export const TABS = ['home', 'search', 'notes', 'files'];

// The screens for the user's content, which the desktop console and the phone app share.

import { Bookmarks } from './bookmarks/screen.tsx';
import { Calendar } from './calendar/screen.tsx';
import { Conflicts } from './conflicts/screen.tsx';
import { Contacts } from './contacts/screen.tsx';
import { Files } from './files/screen.tsx';
import { Notes } from './notes/screen.tsx';
import { Photos } from './photos/screen.tsx';
import { spaces } from './screens/spaces.js';
import { Search } from './search/screen.tsx';
import { ConflictCount } from './shell/navigation.tsx';
import { Trash } from './trash/screen.tsx';
import type { Screen } from './types.js';

export const CONTENT_SCREENS: Screen[] = [
  { id: 'search', title: 'Search', component: Search, needs: 'data.search' },
  { id: 'notes', title: 'Notes', component: Notes, needs: 'text.edit' },
  { id: 'files', title: 'Files', component: Files, needs: 'files.list' },
  { id: 'photos', title: 'Photos', component: Photos, needs: 'files.list' },
  { id: 'contacts', title: 'Contacts', component: Contacts, needs: 'data.save' },
  { id: 'calendar', title: 'Calendar', component: Calendar, needs: 'data.save' },
  { id: 'bookmarks', title: 'Bookmarks', component: Bookmarks, needs: 'data.save' },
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
export const TABS = ['home', 'search', 'notes', 'files', 'photos'];

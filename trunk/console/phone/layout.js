// The screens of the phone app.

/** @import { Layout } from '../app/types.js' */
/** @import { Replica } from './replica.js' */
import { conflicts } from '../app/screens/conflicts.js';
import { data } from '../app/screens/data.js';
import { notes } from '../app/screens/notes.js';
import { spaces } from '../app/screens/spaces.js';
import { timeline } from '../app/screens/timeline.js';
import { home } from './screens/home.js';
import { settings } from './screens/settings.js';
import { assess } from './status.js';

/** @type {(replica: Replica) => Layout} */
export const layoutFor = (replica) => ({
  screens: [
    { id: 'home', title: 'Home', render: home, needs: 'status' },
    { id: 'notes', title: 'Notes', render: notes, needs: 'text.edit' },
    { id: 'data', title: 'Data', render: data, needs: 'data.query' },
    { id: 'spaces', title: 'Spaces', render: spaces, needs: 'space.list' },
    { id: 'timeline', title: 'Timeline', render: timeline, needs: 'log.tail' },
    { id: 'conflicts', title: 'Conflicts', render: conflicts, needs: 'conflict.list' },
    { id: 'settings', title: 'Settings', render: (context) => settings(context, replica), needs: 'status' },
  ],
  tabs: ['home', 'notes', 'data'],
  assess,
});

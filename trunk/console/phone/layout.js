// The screens of the phone app.

/** @import { Layout } from '../app/types.js' */
/** @import { Replica } from './replica.js' */
import { CONTENT_SCREENS, TABS } from '../app/content-screens.ts';
import { data } from '../app/screens/data.js';
import { timeline } from '../app/screens/timeline.js';
import { home } from './screens/home.js';
import { settings } from './screens/settings.js';
import { assess } from './status.js';

/** @type {(replica: Replica) => Layout} */
export const layoutFor = (replica) => ({
  screens: [
    { id: 'home', title: 'Home', render: home, needs: 'status' },
    ...CONTENT_SCREENS,
    { id: 'data', title: 'Data', render: data, needs: 'data.query', manage: true },
    { id: 'timeline', title: 'Timeline', render: timeline, needs: 'log.tail', manage: true },
    { id: 'settings', title: 'Settings', render: (context) => settings(context, replica), needs: 'status', manage: true },
  ],
  tabs: TABS,
  assess,
});

// The screens of the phone app.

/** @import { Layout } from '../app/types.js' */
/** @import { Replica } from './replica.js' */
import { CONTENT_SCREENS, TABS } from '../app/content-screens.ts';
import { homeScreen } from '../app/home/screen.tsx';
import { data } from '../app/screens/data.js';
import { timeline } from '../app/screens/timeline.js';
import { settings } from './screens/settings.js';
import { attention, statusScreen } from './screens/status.js';
import { assess } from './status.js';

/** @type {(replica: Replica) => Layout} */
export const layoutFor = (replica) => ({
  screens: [
    homeScreen(assess, attention),
    ...CONTENT_SCREENS,
    { id: 'status', title: 'Status', render: statusScreen, needs: 'status', manage: true },
    { id: 'data', title: 'Data', render: data, needs: 'data.query', manage: true },
    { id: 'timeline', title: 'Timeline', render: timeline, needs: 'log.tail', manage: true },
    { id: 'settings', title: 'Settings', render: (context) => settings(context, replica), needs: 'status', manage: true },
  ],
  tabs: TABS,
  assess,
});

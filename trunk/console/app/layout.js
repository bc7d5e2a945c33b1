// The screens of the desktop console.

import { CONTENT_SCREENS, TABS } from './content-screens.ts';
import { Devices } from './devices/screen.tsx';
import { attention } from './home/attention.js';
import { homeScreen } from './home/screen.tsx';
import { apps } from './screens/apps.js';
import { backup } from './screens/backup.js';
import { data } from './screens/data.js';
import { imports } from './screens/import.js';
import { settings } from './screens/settings.js';
import { sites } from './screens/sites.js';
import { statusScreen } from './screens/status.js';
import { timeline } from './screens/timeline.js';
import { welcome } from './screens/welcome.js';

/** @type {import('./types.js').Layout} */
export const layout = {
  screens: [
    homeScreen(attention),
    ...CONTENT_SCREENS,
    { id: 'status', title: 'Status', render: statusScreen, needs: 'status', manage: true },
    { id: 'devices', title: 'Devices', component: Devices, needs: 'device.link', manage: true },
    { id: 'backup', title: 'Backup', render: backup, needs: 'snapshot.export', manage: true },
    { id: 'import', title: 'Import', render: imports, needs: 'import.apply', manage: true },
    { id: 'apps', title: 'Apps', render: apps, needs: 'app.list', manage: true },
    { id: 'sites', title: 'Sites', render: sites, needs: 'site.list', manage: true },
    { id: 'data', title: 'Data', render: data, needs: 'data.query', manage: true },
    { id: 'timeline', title: 'Timeline', render: timeline, needs: 'log.tail', manage: true },
    { id: 'settings', title: 'Settings', render: settings, needs: 'identity.list', manage: true },
  ],
  tabs: TABS,
  welcome,
};

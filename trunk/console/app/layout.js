// The screens of the desktop console.

import { Backup } from './backup/screen.tsx';
import { CONTENT_SCREENS, TABS } from './content-screens.ts';
import { Devices } from './devices/screen.tsx';
import { attention } from './home/attention.tsx';
import { homeScreen } from './home/screen.tsx';
import { apps } from './screens/apps.js';
import { data } from './screens/data.js';
import { imports } from './screens/import.js';
import { settings } from './screens/settings.js';
import { sites } from './screens/sites.js';
import { timeline } from './screens/timeline.js';
import { welcome } from './screens/welcome.js';
import { Links } from './share/links.tsx';
import { StatusScreen } from './status/screen.tsx';
import { Storage } from './storage/screen.tsx';

/** @type {import('./types.js').Layout} */
export const layout = {
  screens: [
    homeScreen(attention),
    ...CONTENT_SCREENS,
    { id: 'status', title: 'Status', component: StatusScreen, needs: 'status', manage: true },
    { id: 'devices', title: 'Devices', component: Devices, needs: 'device.link', manage: true },
    { id: 'backup', title: 'Backup', component: Backup, needs: 'snapshot.export', manage: true },
    { id: 'storage', title: 'Storage', component: Storage, needs: 'folder.list', manage: true },
    { id: 'import', title: 'Import', render: imports, needs: 'import.apply', manage: true },
    { id: 'apps', title: 'Apps', render: apps, needs: 'app.list', manage: true },
    { id: 'links', title: 'Links', component: Links, needs: 'link.list', manage: true },
    { id: 'sites', title: 'Sites', render: sites, needs: 'site.list', manage: true },
    { id: 'data', title: 'Data', render: data, needs: 'data.query', manage: true },
    { id: 'timeline', title: 'Timeline', render: timeline, needs: 'log.tail', manage: true },
    { id: 'settings', title: 'Settings', render: settings, needs: 'identity.list', manage: true },
  ],
  tabs: TABS,
  welcome,
};

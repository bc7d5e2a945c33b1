// The screens of the desktop console.

import { assess } from './model/safety.js';
import { apps } from './screens/apps.js';
import { backup } from './screens/backup.js';
import { conflicts } from './screens/conflicts.js';
import { data } from './screens/data.js';
import { devices } from './screens/devices.js';
import { home } from './screens/home.js';
import { imports } from './screens/import.js';
import { notes } from './screens/notes.js';
import { settings } from './screens/settings.js';
import { sites } from './screens/sites.js';
import { spaces } from './screens/spaces.js';
import { timeline } from './screens/timeline.js';
import { welcome } from './screens/welcome.js';

/** @type {import('./types.js').Layout} */
export const layout = {
  screens: [
    { id: 'home', title: 'Home', render: home, needs: 'status' },
    { id: 'notes', title: 'Notes', render: notes, needs: 'text.edit' },
    { id: 'data', title: 'Data', render: data, needs: 'data.query' },
    { id: 'spaces', title: 'Spaces', render: spaces, needs: 'space.list' },
    { id: 'timeline', title: 'Timeline', render: timeline, needs: 'log.tail' },
    { id: 'conflicts', title: 'Conflicts', render: conflicts, needs: 'conflict.list' },
    { id: 'devices', title: 'Devices', render: devices, needs: 'device.link' },
    { id: 'apps', title: 'Apps', render: apps, needs: 'app.list' },
    { id: 'sites', title: 'Sites', render: sites, needs: 'site.list' },
    { id: 'import', title: 'Import', render: imports, needs: 'import.apply' },
    { id: 'backup', title: 'Backup', render: backup, needs: 'snapshot.export' },
    { id: 'settings', title: 'Settings', render: settings, needs: 'identity.list' },
  ],
  tabs: ['home', 'notes', 'data', 'devices'],
  welcome,
  assess,
};

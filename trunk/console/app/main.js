// Entry point of the desktop console.

import './style/index.css';
import { layout } from './layout.js';
import { Monitor } from './monitor.js';
import { startShell } from './shell/shell.tsx';
import { showSignedOut } from './shell/signed-out.tsx';
import { applyTheme } from './shell/theme.ts';
import { podBackend } from './transport/backend.ts';
import { followRestarts, signIn } from './transport/session.ts';

const root = document.getElementById('app') ?? document.body;

// A new link pasted into this tab differs only in its fragment, which loads no page.
addEventListener('hashchange', () => location.hash.startsWith('#key=') && location.reload());

try {
  applyTheme();
  const connection = await signIn();
  const backend = podBackend(connection);
  const monitor = new Monitor(backend, await backend.call('status', {}));
  followRestarts(connection, monitor);
  startShell(root, backend, monitor, layout);
} catch (error) {
  showSignedOut(root, error);
}

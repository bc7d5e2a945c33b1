// Entry point of the desktop console.

import './style/index.css';
import { connect } from './http-backend.js';
import { layout } from './layout.js';
import { hasCode } from './model/error.js';
import { Monitor } from './monitor.js';
import { startShell } from './shell/shell.tsx';
import { errorNotice, splash } from './ui/blocks.js';
import { fill, h } from './ui/dom.js';

const root = document.getElementById('app') ?? document.body;

// A new link pasted into this tab differs only in its fragment, which loads no page.
addEventListener('hashchange', () => location.hash.startsWith('#key=') && location.reload());

try {
  const backend = await connect();
  startShell(root, backend, new Monitor(backend, await backend.call('status', {})), layout);
} catch (error) {
  const signIn = ['A console link works once. For a new one, run ', h('code', 'rhizome open'), '.'];
  fill(
    root,
    hasCode(error, 'permission-denied')
      ? splash('Sign in to your pod', signIn)
      : splash('The console could not start', '', errorNotice(error)),
  );
}

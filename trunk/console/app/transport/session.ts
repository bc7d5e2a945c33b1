// Signing in, and moving to the pod's new address after a restart.

import { PodError } from '../model/error.js';
import type { Monitor } from '../monitor.js';
import { storedDrafts } from '../notes/editing/drafts.ts';
import { Connection, GONE, type Session } from './connection.ts';
import { checked, readResponse, unreachable } from './wire.ts';

/** Not a cookie: browsers send cookies to every port of a host, and so to other programs. */
const TOKEN = 'rhizome-owner-token';

/** Trades the single-use key in the address for the owner token, or resumes with a stored token. */
export async function signIn() {
  const [, key, route = '/'] = /^#key=([^/]*)(\/.*)?$/.exec(location.hash) ?? [];
  if (key) history.replaceState(null, '', `#${route}`);
  const headers = {
    'content-type': 'application/json',
    authorization: `Bearer ${localStorage.getItem(TOKEN)}`,
  };
  const init = { method: 'POST', headers, body: JSON.stringify({ key }) };
  const response = await fetch('/session', init).catch(() => Promise.reject(unreachable()));
  if (response.status === GONE) {
    throw new PodError({ code: 'permission-denied', message: 'the pod has a new address' });
  }
  const session: Session = await readResponse(await checked(response));
  localStorage.setItem(TOKEN, session.token);
  return new Connection(session);
}

/** After a restart, opens the same screen at the new address as soon as that loses nothing. */
export function followRestarts(connection: Connection, monitor: Monitor) {
  const moved = new AbortController();
  monitor.on('status', moved.signal, async () => {
    if (!connection.hasRestarted || hasUnsavedWork()) return;
    // The monitor reports an outage, and its next event tries again.
    const link = await connection.call({ method: 'console.link', body: '{}' }).catch(() => null);
    if (!link || moved.signal.aborted || hasUnsavedWork()) return;
    moved.abort();
    location.replace(link.url + location.hash.slice(1));
  });
}

/** Drafts count too, because the new address is another origin with its own storage. */
const hasUnsavedWork = () =>
  document.querySelector('dialog, form, input.note-title') !== null ||
  storedDrafts().length > 0 ||
  !dispatchEvent(new Event('beforeunload', { cancelable: true }));

// Carries the cursors of a shared note over the local API.

import type { CursorChannel } from '../../../../../sdk/js/src/codemirror/index.js';
import type { Api, Backend } from '../../types.js';

/** `backend` serves the note's space. */
export const cursorChannel = (backend: Backend, path: string, session: string): CursorChannel => ({
  set: (value) => backend.call('presence.set', { path, session, value }),
  watch(listener, fail) {
    const closed = new AbortController();
    const onEvent = ({ peers }: { peers: Api['Present'][] }) =>
      listener(peers.filter((peer) => peer.session !== session));
    backend.call('presence.watch', { path }, { signal: closed.signal, onEvent }).then(fail, fail);
    return () => closed.abort();
  },
});

// The backend of the desktop console: the pod that served this page.

import { isSubscription } from '../monitor.js';
import type { Backend, Transfer } from '../types.js';
import type { Connection } from './connection.ts';
import { readResponse } from './wire.ts';

export function podBackend(connection: Connection, identity?: string): Backend {
  const { methods, policies, import_kinds: importKinds, home } = connection.session;
  return {
    methods: new Set(methods),
    policies,
    importKinds,
    home: home ?? undefined,
    call(method, request, options) {
      const call = { method, identity, body: JSON.stringify(request) };
      return connection[isSubscription(method) ? 'subscribe' : 'call'](call, options);
    },
    transfer: (label) => transfer(connection, label),
    forIdentity: (id) => podBackend(connection, id),
  };
}

async function transfer(connection: Connection, label?: string): Promise<Transfer> {
  const headers = { 'content-type': 'application/json' };
  const init = { method: 'POST', headers, body: JSON.stringify({ label }) };
  const { id } = await readResponse(await connection.send('/transfers', init));
  const folder = `/transfers/${id}`;
  const url = (name: string) => `${folder}/${encodeURIComponent(name)}`;
  const discard = async () => {
    removeEventListener('pagehide', discard);
    // If this fails, the pod removes the folder when it stops.
    await connection.send(folder, { method: 'DELETE', keepalive: true }).catch(() => {});
  };
  addEventListener('pagehide', discard);
  return {
    id,
    discard,
    download: async (name) => (await connection.send(url(name))).blob(),
    async upload(name, file, signal) {
      const headers = { 'rhizome-modified-ms': String(file.lastModified) };
      await connection.send(url(name), { method: 'PUT', headers, body: file, signal });
    },
  };
}

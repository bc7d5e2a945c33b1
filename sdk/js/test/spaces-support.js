// What the tests of spaces share.

import { NativePod } from './native.js';

export const APP = 'org.example.test';
export const PLAN = { space: 'Trip', app: APP, path: 'notes/plan' };

export { eventually } from './support/wait.js';

export const dataOf = async (db, path = PLAN.path) => (await db.doc(path).get())?.data;

/** Ana's pod and its cloud peer, with the space Trip and one document in it. */
export async function hostedTrip(t) {
  const [host, ana] = await Promise.all([NativePod.host(t), NativePod.start(t)]);
  await ana.addHost(host);
  // A restarted host must listen on the same port.
  const address = (await ana.ask('peer.list', {})).peers[0].addresses.find((at) => at.startsWith('ws:'));
  host.options = ['--host', '--browsers', new URL(address).host];
  const { id } = await ana.ask('space.create', { name: 'Trip' });
  await ana.ask('data.set', { ...PLAN, fields: { body: 'Rome' }, wait: 'committed' });
  return {
    host,
    ana,
    id,
    invite: async (options) => (await ana.ask('space.invite', { space: 'Trip', ...options })).link,
    onPod: async (request) => (await ana.ask('data.get', { ...PLAN, ...request })).document.fields,
  };
}

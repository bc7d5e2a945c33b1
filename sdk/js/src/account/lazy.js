// `rhizome.account`. Its implementation is downloaded on first use.

/** @import { OpenPod } from '../open-pod.js' */
import { during } from '../during.js';

const METHODS = /** @type {const} */ ([
  'status', 'signUp', 'kit', 'confirmKit', 'link', 'devices', 'remove', 'promote',
  'addPasskey', 'passkeys', 'removePasskey', 'usage', 'freeQuota', 'expireFiles', 'export', 'move',
  'handle', 'claimHandle', 'releaseHandle', 'invite', 'inbox', 'accept', 'dismiss',
]);

export const loadAccount = () => import('./account.js');

/** @param {OpenPod} pod */
export function accountOf(pod) {
  return Object.fromEntries(METHODS.map((name) => [name, (/** @type {unknown[]} */ ...rest) => {
    const call = async () => Reflect.apply((await loadAccount())[name], undefined, [pod, ...rest]);
    return during(`account.${name}`, call);
  }]));
}

// Has the identity's cloud peer host a space.

/** @import { Pod } from '../../pod.js' */
/** @import { Membership } from './membership.js' */
/** @import { Target } from './types.js' */
import { RhizomeError } from '../../error.js';
import { converse } from './conversation.js';
import { unreachable } from './errors.js';

/**
 * The identity's cloud peers. Throws if there is none, because a browser accepts no connections.
 * @type {(identity: Pod) => Target[]}
 */
export function hostsOf(identity) {
  const [{ id, hosts }, key] = [identity.read('control.status'), identity.read('control.key')];
  if (hosts.length === 0) {
    const hint = 'link this device to an identity that has one, or join a space with an invite link';
    throw RhizomeError.precondition('cannot host a space: this identity has no cloud peer', hint);
  }
  return hosts.map((/** @type {string} */ peer) => ({ space: id, peer, key, addresses: identity.addressesOf(peer) }));
}

/**
 * Makes the first reachable cloud peer the voter. An interrupted attempt can be repeated.
 * @param {Membership} membership
 */
export async function addHost(membership) {
  let failure;
  for (const host of hostsOf(membership.identity)) {
    try {
      return await moveTo(membership, host);
    } catch (error) {
      failure ??= error;
    }
  }
  throw failure;
}

/** @param {Membership} membership @param {Target} host */
async function moveTo(membership, host) {
  const [{ replica, context }, pod] = [membership, membership.replica.ready];
  const peer = await converse(context, host, async (call) => {
    const device = await pod.write('host.admit', { response: await call(pod.read('host.sponsor')) });
    pod.read('host.confirm', { response: await call(pod.read('host.begin')) });
    return device;
  });
  await replica.connect(peer, host.addresses);
  // Native devices need the QUIC addresses, which the host advertises once it is connected.
  const advertised = () => pod.read('control.addresses', { peer });
  if (!(await replica.until(() => advertised().length > 0))) throw unreachable('it did not accept the connection');
  await membership.noteVoter(peer, advertised());
  await pod.write('control.setVoter', { peer });
  await replica.until(({ voter, confirmed, current }) => voter === peer && confirmed && current);
}

/**
 * Frees the quota of a deleted space.
 * @param {Membership} membership
 */
export async function release({ identity, context, replica }) {
  if (replica.status.hosts.length === 0 || identity.read('control.status').hosts.length === 0) return;
  for (const host of hostsOf(identity)) await converse(context, host, (call) => call(replica.ready.read('host.release')));
}

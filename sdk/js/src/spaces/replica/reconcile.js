// Performs the steps that `rhizome_space::plan` returns, as `trunk/sharing` does in a pod.

/** @import { Membership } from './membership.js' */
import { RhizomeError } from '../../error.js';
import { NOT_PERMITTED, PRECONDITION, hasId } from './errors.js';
import { randomSecret } from './hex.js';
import { addHost } from './hosting.js';

/** More steps than enrolling, registering and rekeying take together. */
const STEPS_MAX = 8;

/** After this time, a join that the voter does not know is no longer in progress on any device. */
const PENDING_MS_MAX = 24 * 60 * 60 * 1000;

/** @param {Membership} membership */
export async function reconcile(membership) {
  const { identity, replica } = membership;
  for (let steps = 0; steps < STEPS_MAX; steps += 1) {
    const entry = membership.stored;
    if (!entry) return;
    if (entry.left) return replica.retire();
    if (identity.read('control.status').removed) throw RhizomeError.precondition('this device was removed from the identity');
    const step = replica.pod ? replica.pod.planMembership(identity, entry) : { intent: 'enroll', newKeys: true };
    if (!step) return maintain(membership);
    if (step.save) await membership.update(step.save);
    else if (step.intent === 'enroll') await enroll(membership, step.newKeys);
    // An owner records its own rekey, because the voter may be the lost device.
    else if (replica.status.role === 'owner') await replica.ready.write('control.submit', step);
    else await replica.ready.write('control.take', await membership.petition(step.key, step));
  }
  throw RhizomeError.precondition("the space's membership keeps changing");
}

/** @param {Membership} membership @param {boolean} newKeys */
async function enroll(membership, newKeys) {
  const { identity, replica, entry } = membership;
  const device = newKeys ? (membership.candidate ??= randomSecret(identity)) : replica.ready.read('control.key');
  try {
    await membership.install(await membership.petitionAsMember({ intent: 'enroll', device }), device);
  } catch (error) {
    // These keys were enrolled, and have been cut off since.
    if (hasId(error, PRECONDITION)) membership.candidate = undefined;
    const isAbandoned = Object.keys(entry.devices).length === 0 && identity.disk.now() - entry.created_ms > PENDING_MS_MAX;
    if (!isAbandoned || !hasId(error, NOT_PERMITTED)) throw error;
    await identity.write('keyring.delete', { entry });
  }
}

/**
 * Keeps an enrolled device connected, and the voter's addresses in the keyring.
 * @param {Membership} membership
 */
async function maintain(membership) {
  const { replica, context } = membership;
  const { peer, addresses } = membership.voter;
  if (replica.status.removed) return;
  if (context.local) return membership.noteVoter(peer, ['memory']);
  if (peer === replica.ready.device) return membership.entry.sponsor ? addHost(membership) : undefined;
  await replica.connect(peer, addresses);
  // Another device of the member may have seen the space move while this one was offline.
  if (!replica.status.connected) for (const voter of Object.entries(membership.entry.voters)) await replica.connect(...voter);
  await membership.noteVoter(peer, replica.ready.read('control.addresses', { peer }));
}

// Creating and joining spaces.

/** @import { Pod } from '../../pod.js' */
/** @import { Keyring } from './keyring.js' */
/** @import { Membership } from './membership.js' */
/** @import { Target } from './types.js' */
import { petition } from './conversation.js';
import { FULL, INVITE_ENDED, NOT_PERMITTED, hasId, nameTaken, needsPod } from './errors.js';
import { randomSecret } from './hex.js';
import { hostsOf } from './hosting.js';

/** A pod defaults to the identity's name, which this replica does not store. */
const DEFAULT_MEMBER_NAME = 'Guest';

/** @param {Pod} identity @param {string} name @param {string} [memberName] */
function newMember(identity, name, memberName) {
  return {
    name: identity.read('keyring.name', { name }),
    memberName: identity.read('keyring.name', { name: memberName ?? DEFAULT_MEMBER_NAME }),
    secrets: randomSecret(identity, 32),
    device: randomSecret(identity),
  };
}

/** @param {Keyring} keyring @param {{ name: string, member_name?: string, local?: boolean }} request */
export function create(keyring, request) {
  const { identity, local } = keyring.context;
  if (request.local) throw needsPod('a space without a cloud peer');
  if (!local) hostsOf(identity);
  const member = newMember(identity, request.name, request.member_name);
  const { space, genesis } = identity.read('keyring.found', member);
  const entry = { ...identity.read('keyring.new', { ...member, space }), sponsor: true };
  if (entry.name !== member.name) throw nameTaken(member.name);
  const membership = keyring.of(space);
  return membership.exclusively(async () => {
    await membership.replica.install({ genesis, records: [] }, member.device);
    await local?.attach(membership.replica.ready);
    const registered = membership.replica.ready.planMembership(identity, entry).save;
    await identity.write('keyring.save', { entry: registered });
    // The space exists; a failure to host it becomes a warning.
    await membership.reconcile().catch(() => {});
    return membership.describe();
  });
}

/** @param {Keyring} keyring @param {{ link: string, name?: string, member_name?: string }} request */
export function join(keyring, request) {
  const { identity } = keyring.context;
  const { name, ...link } = identity.read('keyring.link', request);
  const member = newMember(identity, request.name ?? name, request.member_name);
  const membership = keyring.of(link.space);
  return membership.exclusively(async () => {
    if (!(await resume(membership, link))) await redeem(membership, link, member);
    return membership.describe();
  });
}

/**
 * Whether the identity is a member already. Finishes an interrupted join.
 * @param {Membership} membership @param {Target} link
 */
async function resume(membership, link) {
  if (!membership.stored || membership.stored.left) return false;
  await membership.load();
  const { state, connected } = await membership.describe();
  if (state === 'removed') return false;
  // A page that joins on every load must not wait for the network.
  const known = membership.entry.voters[link.peer] ?? [];
  if (!connected && !link.addresses.every((at) => known.includes(at))) await followLink(membership, link).catch(() => {});
  try {
    await membership.reconcile();
  } catch (error) {
    if (hasId(error, NOT_PERMITTED)) return false;
    if (state !== 'active') throw error;
  }
  return true;
}

/**
 * Adopts the link's voter, if the control log confirms it. The invite is not used up.
 * @param {Membership} membership @param {Target} link
 */
async function followLink(membership, link) {
  const log = await petition(membership.context, link, { intent: 'read' });
  if (log.voter !== link.peer) return;
  await membership.update({ voters: { [link.peer]: link.addresses } });
  await membership.replica.pod?.write('control.take', log);
}

/** @param {Membership} membership @param {Target} link @param {ReturnType<typeof newMember>} member */
async function redeem(membership, link, member) {
  const { identity, context } = membership;
  const entry = identity.read('keyring.noteVoter', { ...link, entry: identity.read('keyring.new', { ...link, ...member }) });
  // The newest entry counts, whatever the clocks say.
  entry.created_ms = Math.max(entry.created_ms, (membership.stored?.created_ms ?? 0) + 1);
  membership.candidate = member.device;
  // The keys are durable before the invite is used up.
  const save = () => identity.write('keyring.save', { entry });
  const log = await petition(context, link, { ...member, intent: 'join' }, save).catch(async (error) => {
    const isSaved = membership.stored?.member === entry.member;
    if (isSaved && hasId(error, INVITE_ENDED, FULL)) await identity.write('keyring.delete', { entry });
    throw error;
  });
  await membership.install(log, member.device);
  await membership.reconcile();
}

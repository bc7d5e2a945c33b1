// The `space.*` methods of the local API.

/** @import { Keyring } from './keyring.js' */
/** @import { Membership } from './membership.js' */
import { RhizomeError } from '../../error.js';
import { nameTaken, needsPod, onlyHere, unreachable } from './errors.js';
import { addHost, release } from './hosting.js';
import { create, join } from './joining.js';

const UNCONFIRMED = 'the change is saved here, and takes effect when this device syncs';

/** @type {(keyring: Keyring, verb: string, request: string) => Promise<unknown>} */
export async function manage(keyring, verb, request) {
  const fields = JSON.parse(request);
  const named = () => keyring.find(fields.space);
  switch (verb) {
    case 'create':
      return create(keyring, fields);
    case 'join':
      return join(keyring, fields);
    case 'list':
      return { spaces: await Promise.all(keyring.listed.map((membership) => membership.describe())) };
    // Outside the local API, for the phone app's status.
    case 'holdings':
      return Promise.all(keyring.listed.map((membership) => membership.holding()));
    case 'bindings':
      return { bindings: keyring.bindings };
    case 'show':
      return named().describe();
    case 'rename':
      return rename(keyring, named(), fields);
    case 'invite':
      return named().use(() => invite(named(), request));
    case 'host':
      return named().use(() => host(named()));
    case 'uninvite':
    case 'role':
    case 'remove':
      return named().use(() => change(named(), verb, { ...fields, request }));
    case 'leave':
      return leave(keyring, named(), fields);
    default:
      throw needsPod(`\`space.${verb}\``);
  }
}

/** @param {Keyring} keyring @param {Membership} membership @param {object} fields */
async function rename(keyring, membership, fields) {
  const name = membership.identity.read('keyring.name', fields);
  if (keyring.listed.some((other) => other !== membership && other.entry.name === name)) throw nameTaken(name);
  await membership.update({ name });
  return membership.describe();
}

/** @param {Membership} membership */
async function host(membership) {
  await membership.exclusively(() => addHost(membership));
  return membership.describe();
}

/** @param {Membership} membership @param {string} request */
async function invite(membership, request) {
  const { replica, context } = membership;
  // A link to this device would never work.
  if (!context.local && replica.status.voter === replica.ready.device) await host(membership);
  const answer = await replica.ready.write('control.invite', { ...membership.voter, name: membership.entry.name, request });
  return { ...answer, confirmed: await replica.until(({ confirmed }) => confirmed) };
}

/** @param {Membership} membership @param {string} verb @param {object} fields */
async function change(membership, verb, fields) {
  const { replica } = membership;
  // A replica that has just opened may not know the member or their latest changes yet.
  const isOnline = await replica.until(({ current }) => current);
  await replica.ready.write(`control.${verb}`, { ...fields, entry: membership.entry });
  const isConfirmed = isOnline && (await replica.until(({ confirmed }) => confirmed));
  const info = await membership.describe();
  if (!isConfirmed) info.warnings.push(UNCONFIRMED);
  return info;
}

/** @param {Keyring} keyring @param {Membership} membership @param {{ force?: boolean, words?: string }} fields */
function leave(keyring, membership, { force, words }) {
  if (words) throw needsPod('leaving with the recovery kit');
  if (keyring.bindings.some(({ space }) => space === membership.id)) {
    throw RhizomeError.precondition('cannot leave: paths are bound to the space', 'rhizome space unbind SPACE PATH');
  }
  return membership.exclusively(async () => {
    const discard = force === true || (await resign(membership));
    await membership.update({ left: true });
    await membership.replica.retire(true, discard);
    return {};
  });
}

/**
 * Tells the other members, or the host if there are none. Resolves with whether that deleted the space.
 * @param {Membership} membership
 */
async function resign(membership) {
  const { replica } = membership;
  await membership.load();
  // Unsent changes would be lost, and a stale list could miss a member who just joined.
  if (replica.pod && !(await replica.until(({ current, settled, removed }) => removed || (current && settled)))) {
    throw unreachable('leaving needs a connection', 'try again later, or leave with `force`');
  }
  const { state, members } = await membership.describe();
  if (state === 'active' && members.length === 1) return release(membership).then(() => true);
  const unsent = replica.pod && (await replica.upload());
  if (unsent?.changes || unsent?.attachments) throw onlyHere(unsent);
  if (state !== 'removed') await membership.petitionAsMember({ intent: 'leave' });
  return false;
}

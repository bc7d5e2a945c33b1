// The `proposal.*` methods of the local API, as `trunk/sharing/src/proposal.rs` runs them in a pod.

/** @import { Membership } from './membership.js' */
import { RhizomeError } from '../../error.js';
import { converse } from './conversation.js';
import { ABORTED, hasId } from './errors.js';

/** Attempts to commit a decision while other members change the same documents. */
const ATTEMPTS_MAX = 8;

/**
 * Resolves with the response's data as JSON text.
 * @type {(membership: Membership, verb: string, request: string) => Promise<string>}
 */
export async function review(membership, verb, request) {
  const pod = membership.replica.ready;
  if (verb === 'create') {
    const { item, proposal } = await pod.write('proposal.create', { request });
    if (item) await callInbox(membership, { add: item });
    return proposal;
  }
  const fields = { ...JSON.parse(request), request, inbox: await collect(membership) };
  if (verb === 'list') {
    /** @type {{ status: string }[]} */
    const all = pod.read('proposal.list', fields);
    return JSON.stringify({ proposals: all.filter(({ status }) => fields.all || status === 'open') });
  }
  if (verb === 'accept' || verb === 'reject') await decide(membership, { ...fields, accept: verb === 'accept' });
  else if (verb !== 'show') throw RhizomeError.invalid(`unknown method \`proposal.${verb}\``);
  return pod.read('proposal.show', fields);
}

/** @param {Membership} membership @param {object} fields */
async function decide(membership, fields) {
  for (let attempt = 1; ; attempt += 1) {
    await membership.replica.until(({ current, settled }) => current && settled);
    try {
      return await transact(membership, 'replica.decide', fields);
    } catch (error) {
      if (!hasId(error, ABORTED) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/**
 * Reads the voter's inbox, if it is reachable. A writer also moves its items into the space.
 * @param {Membership} membership
 */
async function collect(membership) {
  if (!(await membership.replica.until(({ current }) => current))) return [];
  const [inbox, remove] = [await callInbox(membership, {}).catch(() => []), /** @type {string[]} */ ([])];
  // An item that fails stays in the inbox for the next time.
  for (const item of inbox) if (await transact(membership, 'replica.file', { item }).catch(() => false)) remove.push(item);
  if (remove.length > 0) await callInbox(membership, { remove }).catch(() => {});
  return inbox;
}

/** @type {(membership: Membership, change: object) => Promise<string[]>} */
async function callInbox({ context, voter, replica: { ready: pod } }, change) {
  const frame = pod.read('proposal.inboxRequest', change);
  const response = await converse(context, { ...voter, key: pod.read('control.key') }, (call) => call(frame));
  return pod.read('proposal.inboxItems', { response });
}

/** @param {Membership} membership @param {string} method @param {object} fields */
async function transact({ replica }, method, fields) {
  const { data, error } = JSON.parse(await replica.ready.ask(method, JSON.stringify(fields)));
  if (error) throw new RhizomeError(error);
  return data;
}

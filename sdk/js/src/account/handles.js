// Handles, and the invites that are sent to them. `trunk/documents/handlers/src/contacts.rs` has the logic.

/** @import { Rhizome } from '../index.js' */
/** @import { OpenPod } from '../open-pod.js' */
import { nameOf } from '../arguments.js';
import { RhizomeError } from '../error.js';
import { requestFields } from '../spaces/names.js';

/** @param {OpenPod} pod @param {string} verb @param {object} request */
async function ask(pod, verb, request = {}) {
  try {
    return await pod.ask(`space.${verb}`, JSON.stringify(request));
  } catch (error) {
    if (error instanceof RhizomeError && error.id === 'RZ-0503') {
      error.hint = 'if the person confirms this key, pass { trustNewKey: true }';
    }
    throw error;
  }
}

/** @param {{ handle: string | null, key: string }} response */
const toHandle = ({ handle, key }) => (handle ? { handle, key } : undefined);

/** @param {OpenPod} pod */
export const handle = async (pod) => toHandle(await ask(pod, 'handle'));

/** @param {OpenPod} pod @param {string} name @param {object} [options] */
export async function claimHandle(pod, name, options) {
  const request = { name: nameOf('name', name), ...requestFields('claimHandle', options, ['newKey']) };
  return toHandle(await ask(pod, 'handle', request));
}

/** @param {OpenPod} pod */
export async function releaseHandle(pod) {
  await ask(pod, 'handle', { remove: true });
}

/** @param {OpenPod} pod @param {string} to @param {string} space @param {object} [options] */
export async function invite(pod, to, space, options) {
  const { trust_new_key, ...terms } = requestFields('invite', options, ['role', 'expiresInS', 'trustNewKey']);
  const request = { to: nameOf('handle', to), invite: { space: nameOf('space', space), ...terms }, trust_new_key };
  if ((await ask(pod, 'send', request)).confirmed) return;
  const message = "the invite was delivered, but the space's host has not confirmed it";
  throw new RhizomeError({ code: 'deadline-exceeded', id: 'RZ-0107', message, hint: 'it works once this device has synced' });
}

/** @param {OpenPod} pod */
export async function inbox(pod) {
  /** @type {{ items: { id: string, from: string | null, verified: boolean, name: string, received_ms: number }[] }} */
  const { items } = await ask(pod, 'inbox');
  return items.map(({ id, from, verified, name, received_ms: ms }) => {
    return { id, from: from ?? undefined, verified, name, received: new Date(ms) };
  });
}

/** @param {OpenPod & Pick<Rhizome, 'spaces'>} pod @param {string} id @param {object} [options] */
export async function accept(pod, id, options) {
  const request = { id, ...requestFields('accept', options, ['memberName', 'trustNewKey']) };
  return pod.spaces.open((await ask(pod, 'accept', request)).id);
}

/** @param {OpenPod} pod @param {string} id */
export async function dismiss(pod, id) {
  await ask(pod, 'dismiss', { id });
}

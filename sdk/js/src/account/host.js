// Requests to an account's host. The replica encrypts and decrypts their packets.

/** @import { OpenPod } from '../open-pod.js' */
/** @typedef {{ address: string, key?: string, code?: string, identity?: string }} Host */
import { RhizomeError } from '../error.js';
import { PacketSocket } from '../spaces/replica/sockets.js';
import { step, unreachable } from './steps.js';

const RESPONSE_TIMEOUT_MS = 60_000;

/** How a host without accounts closes a connection to a name that it does not know. */
const UNKNOWN_NAME = 'device authentication failed';

/** @param {OpenPod} pod @param {unknown} link @returns {Promise<Host>} */
export const parseLink = (pod, link) => step(pod, 'parseLink', { link: String(link) });

/**
 * The addresses of this account's hosts, starting with the voter, or else one that is connected.
 * @param {OpenPod} pod @returns {Promise<(Host & { host: string })[]>}
 */
export async function knownHosts(pod) {
  const { hosts, voter, identity } = await step(pod, 'status');
  /** @type {{ device: string, address: string }[]} */
  const peers = await step(pod, 'peers');
  const known = peers.filter(({ device }) => hosts.includes(device));
  known.sort((one, other) => Number(other.device === voter) - Number(one.device === voter));
  return known.map(({ device, address }) => ({ host: device, address, identity }));
}

/** @param {OpenPod} pod */
export async function ownHost(pod) {
  const [host] = await knownHosts(pod);
  if (!host) throw RhizomeError.precondition('this pod has no host', 'call account.signUp(link)');
  return host;
}

/**
 * Sends one request on a new connection. See `sdk/wasm/src/account/calls.rs`.
 * @param {OpenPod} pod @param {Host} host @param {string} request @param {object} fields
 */
export async function call(pod, host, request, fields = {}) {
  const id = crypto.getRandomValues(new Uint8Array(16)).toHex();
  const all = { ...host, ...fields, request, call: id };
  const socket = new PacketSocket(host.address);
  const timer = setTimeout(() => socket.close(), RESPONSE_TIMEOUT_MS);
  try {
    let next = await step(pod, 'call', all);
    while (next?.packets) {
      next = await step(pod, 'receive', { ...all, packet: await socket.exchange(next.packets) });
    }
    if (next) return next.result;
    if (socket.closeReason !== UNKNOWN_NAME) throw unreachable(`cannot reach ${host.address}`);
    const [message, hint] = ['the host does not offer accounts', 'check the address'];
    throw new RhizomeError({ code: 'unimplemented', id: 'RZ-0210', message, hint });
  } finally {
    clearTimeout(timer);
    socket.close();
  }
}

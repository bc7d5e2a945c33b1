// Carries spaces over the test network. The device that created a space stands in for its host.

/** @import { Pod } from '../pod.js' */
/** @import { LocalNetwork } from '../spaces/replica/types.js' */

/**
 * Returns a function that gives each device of `net` its transport.
 * @type {(net: import('./network.js').Network) => (device: object) => LocalNetwork}
 */
export function spaceTransports(net) {
  /** @type {Map<string, { pod: Pod, device: object }>} */
  const replicas = new Map();
  return (device) => ({
    async call(peer, caller, frame) {
      const voter = replicas.get(peer);
      return voter && !net.isCut(device, voter.device) ? voter.pod.write('voter.respond', { caller, frame }) : undefined;
    },
    async attach(pod, id) {
      if (replicas.get(pod.device)?.pod === pod) return;
      const voter = replicas.set(pod.device, { pod, device }).get(id);
      if (!voter || voter.pod === pod) return;
      net.joinPods([device, pod], [voter.device, voter.pod]);
      await net.settle();
    },
  });
}

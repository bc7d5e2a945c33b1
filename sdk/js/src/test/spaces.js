// Carries spaces over the test network. The device that created a space stands in for its host.

/** @import { Pod } from '../pod.js' */
/** @import { LocalNetwork } from '../spaces/replica/types.js' */
import { unreachable } from '../spaces/replica/errors.js';

/**
 * Returns a function that gives each device of `net` its transport.
 * @type {(net: import('./network.js').Network) => (device: object) => LocalNetwork}
 */
export function spaceTransports(net) {
  /** @type {Map<string, { pod: Pod, device: object }>} */
  const replicas = new Map();
  return (device) => ({
    async dial({ peer, key }) {
      const voter = replicas.get(peer);
      if (!voter || net.isCut(device, voter.device)) throw unreachable('the test network is partitioned');
      return { call: (frame) => voter.pod.write('voter.respond', { key, frame }), close() {} };
    },
    async attach(pod) {
      const { voter: id } = pod.read('control.status');
      const voter = replicas.set(pod.device, { pod, device }).get(id);
      if (!voter || voter.pod === pod) return;
      net.joinPods([device, pod], [voter.device, voter.pod]);
      await net.settle();
    },
  });
}

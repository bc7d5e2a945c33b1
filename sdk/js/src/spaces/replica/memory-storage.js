// The spaces of an in-memory pod.

import { MemoryDisk } from '../../disks/memory.js';

/** @returns {import('./types.js').Storage} */
export function memoryStorage(newDisk = () => new MemoryDisk()) {
  const disks = new Map();
  return {
    has: (id) => disks.has(id),
    open: async (id) => disks.get(id) ?? disks.set(id, newDisk()).get(id),
    erase: async (id) => disks.delete(id),
  };
}

// The in-memory files under every browser replica, against a plain array.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../src/disks/memory.js';

test('reads match an array across appends and truncations', () => {
  let seed = 1;
  const below = (bound) => (seed = (seed * 48_271) % 0x7fffffff) % bound;
  const [disk, expected] = [new MemoryDisk(), []];
  disk.create('file');
  for (let round = 0; round < 3000; round += 1) {
    if (below(20) === 0) {
      expected.length = below(expected.length + 1);
      disk.truncate('file', expected.length);
    } else {
      const bytes = Uint8Array.from({ length: below(5) }, () => below(256));
      expected.push(...bytes);
      disk.append('file', bytes);
      // The replica reuses its buffer.
      bytes.fill(0);
    }
    const [offset, buffer] = [below(expected.length + 3), new Uint8Array(below(12))];
    const found = buffer.subarray(0, disk.readAt('file', offset, buffer));
    assert.deepEqual([...found], expected.slice(offset, offset + buffer.length));
    assert.deepEqual([...disk.bytes('file')], expected);
  }
});

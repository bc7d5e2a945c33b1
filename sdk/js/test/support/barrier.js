// Set-up helpers end with these waits, so that no fault is injected before set-up has spread.

import assert from 'node:assert/strict';
import { passes } from './wait.js';

const askEach = (pods, method, body = {}) => Promise.all(pods.map((pod) => pod.ask(method, body)));
const assertSame = (values) => values.forEach((value) => assert.deepEqual(value, values[0]));

/** Waits until devices of one identity and its cloud peers are connected, and agree on the order. */
export const settled = (...pods) => agreed(pods, { hostMustVote: true, mayLackFiles: false });

/** Like `settled`, after faults that cost a cloud peer its vote, or lost a file's only copy. */
export function agreed(pods, { hostMustVote, mayLackFiles }) {
  return passes('the pods are connected and agree', async () => {
    const all = await askEach(pods, 'status');
    const ids = all.map(({ devices }) => devices[0].id);
    for (const { devices, order } of all) {
      const state = JSON.stringify({ devices, order });
      const hosts = devices.filter(({ trusted }) => !trusted);
      const others = devices.filter((device) => !device.this && ids.includes(device.id));
      assert.equal(others.length, pods.length - 1, state);
      // Devices with a cloud peer need no path to each other.
      const peers = hosts.length > 0 ? hosts : others;
      const isComplete = (peer) => peer.holds_all || (mayLackFiles && peer.behind === 0);
      assert.ok(peers.every((peer) => peer.connected && isComplete(peer)), state);
      const hostVotes = hosts.some(({ name }) => order.voters.includes(name));
      assert.ok(!hostMustVote || hosts.length === 0 || hostVotes, state);
      assert.ok(order.committed_all && order.applied === order.index, state);
    }
    assertSame(all.map(({ order }) => [order.generation, order.index, order.voters.toSorted()]));
  });
}

/** Waits until members of a space are connected, and have the same committed state. */
export function spaceSettled(space, ...pods) {
  return passes(`the members of ${space} are connected and agree`, async () => {
    const infos = await askEach(pods, 'space.show', { space });
    assert.ok(infos.every(({ connected }) => connected), JSON.stringify(infos));
    assertSame(infos.map(({ members }) => members.map(({ id, role }) => [id, role])));
    const hashes = await askEach(pods, 'data.hash', { space });
    assertSame(hashes.map((hash) => [hash.state_hash, hash.committed_hash]));
  });
}

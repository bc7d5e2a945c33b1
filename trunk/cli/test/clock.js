// Advances the clock of all pods that this process starts. See trunk/daemon/node/src/test_clock.rs.

import { once } from 'node:events';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { TIMEOUT_MS } from '../../console/test/pod.js';

export class Clock {
  /** By how many days the pods' clocks are ahead. */
  days = 0;
  #pods = new Set();

  static async start() {
    const clock = new Clock();
    const server = createServer({ noDelay: true }, (socket) => clock.#accept(socket));
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    process.env.RHIZOME_TEST_CLOCK = server.address().port;
    return clock;
  }

  /** Lets days pass. Between two days of upkeep, the pods only apply the history retention. */
  async pass(days, upkeepEvery = 1) {
    for (let day = 0; day < days; day++) await this.jump(1, day % upkeepEvery ? 'retention' : 'upkeep');
  }

  /** Sets the clocks forward or back. Each running pod then does its upkeep once. */
  async jump(days, step = 'upkeep') {
    this.days += days;
    await Promise.all([...this.#pods].map((send) => send(`${this.days} ${step}`)));
  }

  #accept(socket) {
    const replies = [];
    const send = (line) => new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`no upkeep on day ${this.days}`)), TIMEOUT_MS);
      replies.push(() => resolve(clearTimeout(timer)));
      socket.write(`${line}\n`);
    });
    // A pod that is killed resets its connection.
    createInterface({ input: socket.unref() }).on('line', () => replies.shift()()).on('error', () => {});
    socket.on('close', () => {
      this.#pods.delete(send);
      replies.splice(0).forEach((resolve) => resolve());
    });
    this.#pods.add(send);
    send(this.days);
  }
}

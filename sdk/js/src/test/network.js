// The network between devices of a test: messages arrive in the order of their connection, and which
// connection is next the dice say. It can be cut.

import { CLOSED, OPEN } from '../connection.js';

/** One end of a connection. */
class End {
  readyState = OPEN;
  /** What the other end said and did not arrive yet. */
  arriving = [];

  constructor(network, line) {
    this.network = network;
    this.line = line;
  }

  send(bytes) {
    this.other.arriving.push(bytes);
    this.network.run();
  }

  /** Closes after what was sent has arrived, as a WebSocket does: a removed device is told why. */
  close() {
    this.send(undefined);
  }

  cut() {
    for (const end of [this, this.other]) {
      if (end.readyState === CLOSED) continue;
      end.readyState = CLOSED;
      end.line.closed(end);
    }
  }
}

/** What connects the devices. Without a cut, each is connected with each. */
export class Network {
  #dice;
  /** Pairs of devices: who they are, how one dials and the other answers, and their connection. */
  #pairs = [];
  #running;
  /** By database, the device that it stands for in `partition`. */
  devices = new Map();
  /** The partitions in force, each a function from a device to its group. */
  #cuts = [];

  constructor(dice) {
    this.#dice = dice;
  }

  /** Connects two devices, by the lines of their pods. */
  join(one, other, dials, answers) {
    const pair = { members: [one, other], dials, answers };
    this.#pairs.push(pair);
    if (!this.isCut(one, other)) this.#connect(pair);
  }

  /** Connects two replicas, each given with its device. */
  joinPods([one, caller], [other, called]) {
    const { device } = called;
    this.join(one, other, caller.line((replica) => replica.dial(device)), called.line((replica) => replica.called()));
  }

  isCut(one, other) {
    return this.#cuts.some((groupOf) => groupOf(one) !== groupOf(other));
  }

  #connect(pair) {
    const [near, far] = [new End(this, pair.dials), new End(this, pair.answers)];
    [near.other, far.other, pair.ends] = [far, near, [near, far]];
    far.line.opened(far);
    near.line.opened(near);
  }

  /** Cuts every connection between devices of different groups; who is in none is in one with the others. */
  partition(...groups) {
    const isDevice = (one) => this.devices.has(one);
    if (this.#pairs.length > 0 && !groups.every((group) => Array.isArray(group) && group.every(isDevice))) {
      throw new TypeError('net.partition(): each group must be an array of devices from this cluster, such as [a, b]');
    }
    const groupOf = (device) => groups.findIndex((group) => group.some((db) => this.devices.get(db) === device));
    this.#cuts.push(groupOf);
    for (const pair of this.#pairs) {
      const [one, other] = pair.members.map(groupOf);
      if (one === other) continue;
      pair.ends?.[0].cut();
      pair.ends = undefined;
    }
  }

  /** Connects again what was cut. */
  heal() {
    this.#cuts = [];
    for (const pair of this.#pairs) if (!pair.ends) this.#connect(pair);
  }

  /** Resolves once nobody has anything to say any more. */
  async settle() {
    do {
      await this.#running;
      await turn();
    } while (this.#running);
  }

  /** Connects again what was cut, and waits until nobody has anything to say. */
  async healAndSettle() {
    this.heal();
    await this.settle();
  }

  /** Delivers what is on its way. */
  run() {
    this.#running ??= this.#deliver().finally(() => (this.#running = undefined));
  }

  async #deliver() {
    for (;;) {
      await turn();
      const ends = this.#pairs.flatMap((pair) => pair.ends ?? []);
      const waiting = ends.filter((end) => end.readyState === OPEN && end.arriving.length > 0);
      if (waiting.length === 0) return;
      const end = this.#dice.pick(waiting);
      const bytes = end.arriving.shift();
      if (bytes) end.line.heard(end, bytes);
      else end.cut();
    }
  }
}

const timer = () => globalThis.setImmediate ?? setTimeout;
const timerAtFirst = timer();

/** Lets everything happen that only waits for its turn. A test may fake timers now, or have when this was loaded. */
function turn() {
  return new Promise((resolve) => new Set([timerAtFirst, timer()]).forEach((later) => later(resolve)));
}

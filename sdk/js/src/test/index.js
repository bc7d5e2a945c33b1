// Several devices of one or more people in one program, for tests of apps: real replicas in memory, a network
// that can be cut, and a clock that stands still until it is told to go on.

import { MemoryDisk } from '../disks/memory.js';
import { flushAll } from '../group-commit.js';
import { Pod } from '../pod.js';
import { Rhizome } from '../rhizome.js';
import { memoryStorage } from '../spaces/replica/memory-storage.js';
import { Router } from '../spaces/replica/router.js';
import { Dice } from './dice.js';
import { Network } from './network.js';
import { spaceTransports } from './spaces.js';

/** When tests begin. */
const BEGIN_MS = Date.UTC(2026, 0, 1);

const NAMES = 'abcdefghijklmnopqrstuvwxyz';

/** The time that all devices have. */
class Time {
  now = BEGIN_MS;

  /** Lets some milliseconds pass. */
  pass(ms) {
    if (!Number.isFinite(ms)) throw new TypeError(`time.pass(): ms must be a finite number, got ${ms}`);
    flushAll();
    this.now += ms;
  }
}

/** A disk whose time and chance are the test's. */
class TestDisk extends MemoryDisk {
  #time;
  #dice;

  constructor(time, dice) {
    super();
    [this.#time, this.#dice] = [time, dice];
  }

  now() {
    return this.#time.now;
  }

  random(bytes) {
    this.#dice.fill(bytes);
  }
}

/**
 * Makes devices that are connected with each other: `a`, `b` and so on are the documents of `app` on
 * each, `pods` the devices themselves. The first one confirms what the others write. The same `seed`
 * gives the same keys, and messages in the same order.
 *
 * With several `people`, each has `devices` consecutive letters, and the documents are in a space that the first owns.
 */
export async function testCluster({ app = 'org.example.test', people = 1, devices = people > 1 ? 1 : 2, seed = 1 } = {}) {
  if (!(devices >= 1 && devices <= NAMES.length)) throw new RangeError(`testCluster(): devices must be 1 to 26, got ${devices}`);
  if (!(Number.isInteger(people) && people >= 1 && people * devices <= NAMES.length)) {
    throw new RangeError(`testCluster(): people must be at least 1, with at most 26 devices in all, got ${people}`);
  }
  const [time, dice] = [new Time(), new Dice(seed)];
  const net = new Network(dice.split());
  const [disk, transport] = [() => new TestDisk(time, dice.split()), spaceTransports(net)];
  const pods = [];
  for (let person = 0; person < people; person += 1) {
    pods.push(...(await linkedPods(net, disk, NAMES.slice(pods.length, pods.length + Number(devices)))));
  }
  const rhizomes = pods.map((pod) => new Rhizome(new Router(pod, memoryStorage(disk), transport(pod))));
  await net.settle();
  const spaces = people > 1 ? await shareSpace(net, rhizomes, pods.length / people) : [];
  const cluster = { net, time, pods: rhizomes, spaces };
  for (const [at, pod] of pods.entries()) {
    cluster[NAMES[at]] = (spaces[at] ?? rhizomes[at]).connect(app);
    net.devices.set(cluster[NAMES[at]], pod);
  }
  cluster.close = async () => {
    for (const rhizome of cluster.pods) await rhizome.close();
  };
  return cluster;
}

/** The devices of one identity, connected with each other. */
async function linkedPods(net, disk, names) {
  const pods = [await Pod.open(disk())];
  for (const name of names.slice(1)) pods.push(await pods[0].twin(disk(), name));
  for (const [at, pod] of pods.entries()) {
    pod.fairness = undefined;
    for (const other of pods.slice(0, at)) net.joinPods([pod, pod], [other, other]);
  }
  return pods;
}

/** One space as each device has it. A member is named after their first device. */
async function shareSpace(net, rhizomes, devices) {
  const all = [];
  for (const [at, { spaces }] of rhizomes.entries()) {
    const options = { memberName: NAMES[at] };
    if (at === 0) all.push(await spaces.create('Test', options));
    else all.push(await (at % devices > 0 ? spaces.open(all[0].id) : spaces.join(await all[0].invite(), options)));
    await all[at].status();
    await net.settle();
  }
  return all;
}

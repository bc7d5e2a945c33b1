// The dev server's own device: it lets the pages in, each as a device, and carries what they say. The
// way to each can be cut or slow, as networks are.

import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { CLOSED, OPEN } from '../connection.js';
import { openDisk } from '../disks/files.js';
import { Pod } from '../pod.js';
import { Dice } from '../test/dice.js';
import { Network } from '../test/network.js';
import { CLOUD_ADDRESS, Cloud, acceptSync } from './cloud.js';

/** The network between one device and the others. */
class Way {
  isOpen = true;
  /** Whether it reaches no others than those that are apart, too. */
  isApart = false;
  latency = 0;
  sockets = new Set();
}

/** This end of a connection to a page. */
class Socket {
  readyState = OPEN;
  #way;
  #tell;
  #arrived = Promise.resolve();

  constructor(way, tell) {
    [this.#way, this.#tell] = [way, tell];
    way.sockets.add(this);
  }

  /** Does something once it has travelled. What was said before arrives before, also over a network that got quicker. */
  travels(arrive) {
    const travelled = pause(this.#way.latency);
    this.#arrived = this.#arrived.then(() => travelled).then(() => {
      if (this.readyState === OPEN) arrive();
    });
  }

  send(bytes) {
    const text = Buffer.from(bytes).toString('base64');
    this.travels(() => this.#tell('heard', { bytes: text }));
  }

  close() {
    if (this.readyState === CLOSED) return;
    this.readyState = CLOSED;
    this.#way.sockets.delete(this);
    this.#tell('ended', {});
    this.closed();
  }
}

/** Hubs that are open, by folder: a dev server that starts anew opens its own before the old one ends. */
const open = new Map();

/** The pod of an app under development, in a folder of its own. */
export class Hub {
  #folder;
  /** The developer and the second person: the admin of each, and the id of its cloud peer. */
  #people = [];
  #cloud;
  #network;
  /** The name of the second person's device. */
  friend;
  #users = 0;
  #ways = new Map();

  /** Opens it, or begins anew. */
  static async open(folder) {
    const hub = open.get(folder) ?? new Hub();
    hub.#folder = folder;
    if (!hub.#cloud) await hub.#start();
    open.set(folder, hub);
    hub.#users += 1;
    return hub;
  }

  async #start() {
    // First, because its lock keeps other dev servers out of the whole folder.
    const own = await Pod.open(await openDisk(this.#folder));
    const [cloud, network, people] = [new Cloud(join(this.#folder, 'cloud')), new Network(new Dice(1)), []];
    await cloud.open();
    for (const pod of [own, await Pod.open(await openDisk(join(this.#folder, 'friend')))]) {
      const hosted = await cloud.host(pod);
      network.joinPods([pod, pod], [hosted, hosted]);
      people.push({ pod, host: hosted.device });
    }
    await network.settle();
    [this.#cloud, this.#network, this.#people] = [cloud, network, people];
  }

  #personOf(device) {
    return this.#people[Number(device === this.friend)];
  }

  /** A name for the identity, which pages keep their storage under. */
  get identity() {
    return createHash('sha256').update(this.#people[0].pod.device).digest('hex').slice(0, 12);
  }

  /** Lets a signed-out device create an account at the cloud peer. */
  get signupLink() {
    return this.#cloud.signupLink;
  }

  /** Lets a page in as a device: what it is to store. */
  async admit(name) {
    const { pod, host } = this.#personOf(name);
    const admission = await pod.admit(name);
    // The cloud peer must know the device before it dials.
    await this.#network.settle();
    return { ...admission, others: JSON.stringify([[host, CLOUD_ADDRESS]]) };
  }

  /** The network between a device and the others. */
  way(device) {
    const known = this.#ways.get(device) ?? new Way();
    this.#ways.set(device, known);
    return known;
  }

  /** A page dials; `tell(kind, data)` is what it hears. Without a network, there is no connection. */
  dial(device, tell, address) {
    const way = this.way(device);
    if (!way.isOpen || way.isApart) {
      tell('ended', {});
      return undefined;
    }
    const socket = new Socket(way, tell);
    tell('opened', {});
    const handler = address === CLOUD_ADDRESS ? this.#cloud.accept(socket) : acceptSync(this.#personOf(device).pod, socket);
    socket.closed = handler.closed;
    socket.hear = (bytes) => socket.travels(() => handler.hear(bytes));
    return socket;
  }

  /** Connects two devices, each given as its name and what `tell` is to `dial`. What one says, the other hears. */
  join(...ends) {
    const [one, other] = ends.map(([device, tell]) => new Socket(this.way(device), tell));
    for (const [near, far] of [[one, other], [other, one]]) {
      near.hear = (bytes) => near.travels(() => far.send(bytes));
      near.closed = () => far.close();
    }
    return [one, other];
  }

  /** Changes the network of a device, and returns it. Whoever it was connected to may be out of reach now. */
  change(device, change) {
    const way = Object.assign(this.way(device), change);
    if ('isOpen' in change || 'isApart' in change) for (const socket of [...way.sockets]) socket.close();
    return way;
  }

  /** Closes it, if nobody else has it open. */
  async close() {
    this.#users -= 1;
    if (this.#users > 0) return;
    open.delete(this.#folder);
    await this.#end();
  }

  /** Throws away all that was written here, and is another person's from now on. */
  async reset() {
    await this.#end();
    rmSync(this.#folder, { recursive: true, force: true });
    await this.#start();
  }

  async #end() {
    for (const { sockets } of this.#ways.values()) for (const socket of [...sockets]) socket.close();
    await this.#cloud.close();
    for (const { pod } of this.#people.toReversed()) await pod.close();
  }
}

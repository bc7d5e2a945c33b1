// The pod behind a dev server, and how pages, the page of tools and keys in the terminal reach it.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { RhizomeError } from '../error.js';
import { Hub } from './hub.js';

/** Where the page lies that shows devices and network. */
const TOOLS = '/__rhizome/';

/** What it consists of. */
const SCRIPTS = ['/tools.js', '/devices.js', '/documents.js', '/events.js', '/element.js'];

/** The address that vite itself prints is a device, too, once somebody opens it. */
const BARE = 'localhost';

/** How late messages are on a network that a key made slow, in milliseconds, each way. */
const SLOW_MS = 300;

/** How soon who throws everything away says so again, in milliseconds. */
const SURE_MS = 5_000;

/** The error of a folder that another program has open. */
const IN_USE = 'RZ-0305';

const EXPOSED = '  Anyone on this network can read and change the data on these devices. Do not link them to your own identity.';

const file = (name) => readFileSync(new URL(name, import.meta.url), 'utf8');

/** The pod behind a dev server, and how pages and the person reach it. */
export class DevServer {
  #server;
  #folder;
  #hub;
  /** The signed-out device that is printed. */
  #guest = 'guest';
  #sockets = new Map();
  /** How each device said that it stands to the others, and the device of each page that said so. */
  #standings = new Map();
  #pages = new Map();
  /** The page that has the replica of each device, and the name under which others dial it. */
  #replicas = new Map();
  /** Connections between pages, both ends of each. */
  #joined = [];
  /** What pods let the apps here do, and the page that said so. */
  #grants = new Map();
  /** Until when somebody who throws everything away need only say so once more. */
  #sureUntil = 0;
  /** Questions of the tools that a page has not answered yet. */
  #asked = new Map();

  constructor(server, devices, folder) {
    [this.#server, this.devices, this.#folder] = [server, devices, folder];
    /** Matches the devices that start without an account: `guest`, `guest2` and so on. */
    this.signedOut = new RegExp(`^(?!(?:${devices.join('|')})$)guest\\d*$`);
    for (let number = 2; !this.signedOut.test(this.#guest); number += 1) this.#guest = `guest${number}`;
  }

  async open() {
    this.#hub = await Hub.open(this.#folder).catch((error) => {
      if (error.id !== IN_USE) throw error;
      throw RhizomeError.precondition(`another dev server is using this project's devices: ${error.message}`, error.hint);
    });
    this.#hub.friend = 'friend';
    while (this.devices.includes(this.#hub.friend)) this.#hub.friend += '2';
    const { hot } = this.#server.environments.client;
    for (const [event, hear] of Object.entries(this.#heard)) hot.on(event, hear);
    this.#server.middlewares.use(TOOLS.slice(0, -1), (request, response) => this.#answer(request, response));
    const { printUrls } = this.#server;
    this.#server.printUrls = () => {
      printUrls();
      this.#print();
    };
    this.#server.bindCLIShortcuts({ customShortcuts: this.#keys() });
  }

  get identity() {
    return this.#hub.identity;
  }

  async close() {
    const { hot } = this.#server.environments.client;
    for (const [event, hear] of Object.entries(this.#heard)) hot.off(event, hear);
    for (const socket of [...this.#sockets.keys()]) this.#end(socket);
    await this.#hub?.close();
  }

  /** Whether a device belongs to the developer, and not to another person. */
  #isOwn(device) {
    return device !== this.#hub.friend && !this.signedOut.test(device);
  }

  get #printed() {
    return [...this.devices, this.#hub.friend, this.#guest];
  }

  /** What pages say. */
  #heard = {
    'rhizome:dial': ({ socket, device, address }, client) => {
      const opened = this.#hub.dial(device, teller(client, socket), address);
      if (opened) this.#sockets.set(socket, { opened, client });
    },
    'rhizome:said': ({ socket, bytes }) => {
      this.#sockets.get(socket)?.opened.hear(Buffer.from(bytes, 'base64'));
    },
    'rhizome:hang-up': ({ socket }) => this.#end(socket),
    'rhizome:stands': ({ device, standing }, client) => {
      this.#standings.set(device, standing);
      this.#pages.set(client, device);
    },
    'rhizome:serves': ({ device, replica }, client) => {
      this.#replicas.set(device, { client, replica });
      this.#joinApart();
    },
    'rhizome:granted': ({ device, app, granted }, client) => {
      this.#grants.set(`${device} ${app}`, { device, app, granted, client });
    },
    'rhizome:answer': ({ id, answer }) => this.#asked.get(id)?.tell(answer),
    'rhizome:left': (_, client) => this.#forget(client),
    'vite:client:disconnect': (_, client) => this.#forget(client),
  };

  /** A page is gone, or frozen: it answers nothing any more. */
  #forget(client) {
    for (const [socket, one] of this.#sockets) if (one.client === client) this.#end(socket);
    this.#pages.delete(client);
    for (const told of [this.#replicas, this.#grants]) {
      for (const [key, one] of told) if (one.client === client) told.delete(key);
    }
    for (const asked of this.#asked.values()) if (asked.client === client) asked.tell();
  }

  #end(socket) {
    this.#sockets.get(socket)?.opened.close();
    this.#sockets.delete(socket);
  }

  /** Changes the network of a device: `isOpen`, `isApart`, `latency`. */
  #change(device, change) {
    const { isOpen, isApart, latency } = this.#hub.change(device, change);
    this.#joinApart();
    // Who was cut off waits longer and longer before it tries again.
    if (change.isOpen || change.isApart === false) this.#replicas.get(device)?.client.send('rhizome:online', {});
    const how = [isOpen ? 'online' : 'offline', isApart && 'partitioned', latency > 0 && `delayed by ${latency} ms`];
    this.#server.config.logger.info(`  ${device} is ${how.filter(Boolean).join(', ')}`);
  }

  /** Devices that are apart do not reach the dev server, and have only each other: their pages are connected. */
  #joinApart() {
    for (const socket of this.#joined.splice(0)) this.#end(socket);
    const apart = [...this.#replicas].filter(([device]) => {
      const { isOpen, isApart } = this.#hub.way(device);
      return isOpen && isApart && this.#isOwn(device);
    });
    apart.forEach((one, at) => apart.slice(0, at).forEach((other) => this.#join(one, other)));
  }

  #join(...ends) {
    const sockets = ends.map(() => randomUUID());
    const [[one, { client }], [other, { client: far, replica }]] = ends;
    const opened = this.#hub.join([one, teller(client, sockets[0])], [other, teller(far, sockets[1])]);
    sockets.forEach((socket, at) => this.#sockets.set(socket, { opened: opened[at], client: ends[at][1].client }));
    this.#joined.push(...sockets);
    far.send('rhizome:joined', { socket: sockets[1] });
    client.send('rhizome:joined', { socket: sockets[0], dials: replica });
  }

  /** Begins anew: a new person, without documents. */
  async #reset() {
    await this.#hub.reset();
    for (const told of [this.#sockets, this.#standings, this.#replicas]) told.clear();
    const { client } = this.#server.environments;
    client.moduleGraph.invalidateAll();
    client.hot.send('rhizome:reset', {});
    this.#server.config.logger.info('  all devices were reset');
  }

  /** Begins anew if somebody says so twice: a key is pressed easily. */
  #resetIfSure() {
    const isSure = Date.now() < this.#sureUntil;
    this.#sureUntil = isSure ? 0 : Date.now() + SURE_MS;
    if (isSure) return this.#reset();
    return this.#server.config.logger.info('  this deletes the data on all devices; repeat to confirm');
  }

  /** The newest of a device's open pages. */
  #pageOf(device) {
    return [...this.#pages].findLast(([, one]) => one === device)?.[0];
  }

  /** Asks the replica in a device's page; `undefined` if none is open. */
  #ask(device, method, request) {
    const client = this.#pageOf(device);
    if (!client) return undefined;
    const id = randomUUID();
    client.send('rhizome:ask', { id, method, request: JSON.stringify(request ?? {}) });
    return new Promise((resolve) => {
      const tell = (answer) => {
        this.#asked.delete(id);
        resolve(answer);
      };
      this.#asked.set(id, { client, tell });
    });
  }

  #keys() {
    const switches = (device, at) => {
      const way = this.#hub.way(device);
      const act = (key, description, change) => {
        return { key: `${key}${at + 1}`, description, action: () => this.#change(device, change()) };
      };
      return [
        act('', `take ${device} offline or online`, () => ({ isOpen: !way.isOpen })),
        act('s', `toggle network latency for ${device}`, () => ({ latency: way.latency ? 0 : SLOW_MS })),
        act('p', `toggle a network partition for ${device}`, () => ({ isApart: !way.isApart })),
      ];
    };
    const anew = { key: 'x', description: 'delete the data on all devices', action: () => this.#resetIfSure() };
    return [...this.#printed.flatMap(switches), anew];
  }

  #url(device) {
    const { port } = this.#server.httpServer.address();
    const { base, server } = this.#server.config;
    return `${server.https ? 'https' : 'http'}://${device === BARE ? BARE : `${device}.localhost`}:${port}${base}`;
  }

  #print() {
    const { info } = this.#server.config.logger;
    for (const device of this.#printed) info(`  ➜  ${`${device}:`.padEnd(9)}${this.#url(device)}`);
    info(`  ➜  sign-up: ${this.#hub.signupLink}`);
    info(`  ➜  devices: ${new URL(TOOLS, this.#url(this.devices[0]))}`);
    if (this.#server.resolvedUrls?.network.length > 0) this.#server.config.logger.warn(EXPOSED);
  }

  /** The page of tools, and what it and the app's pages ask. */
  async #answer(request, response) {
    const [path] = request.url.split('?');
    if (path === '/') return say(response, file('tools.html'), 'text/html');
    if (SCRIPTS.includes(path)) return say(response, file(path.slice(1)), 'text/javascript');
    // A page of another site may ask, too; browsers say so.
    if (request.headers['sec-fetch-site'] !== 'same-origin') return say(response, 'cross-origin request refused', 'text/plain', 403);
    try {
      say(response, JSON.stringify(await this.#do(path, await read(request))), 'application/json');
    } catch (error) {
      say(response, error.message, 'text/plain', 500);
    }
  }

  async #do(path, asked) {
    if (path === '/admission') {
      const { genesis, keys, records, ...peers } = await this.#hub.admit(asked);
      return { genesis: toText(genesis), keys: toText(keys), records: records.map(toText), ...peers };
    }
    if (path === '/ask') return (await this.#ask(...JSON.parse(asked))) ?? null;
    if (path === '/network') this.#change(...JSON.parse(asked));
    if (path === '/reset') await this.#reset();
    const guests = [...new Set(this.#pages.values())].filter((name) => this.signedOut.test(name)).sort();
    const opened = [BARE, this.#hub.friend, ...guests].filter((name) => this.#pageOf(name));
    return [...this.devices, ...opened].map((name) => this.#told(name));
  }

  /** What the page of tools shows of a device. */
  #told(name) {
    const { isOpen, isApart, latency, sockets } = this.#hub.way(name);
    const grants = [...this.#grants.values()].filter(({ device }) => device === name);
    return {
      name,
      url: this.#url(name),
      isOpen,
      isApart,
      latency,
      isOwn: this.#isOwn(name),
      isThere: sockets.size > 0,
      hasPage: Boolean(this.#pageOf(name)),
      standing: this.#standings.get(name),
      grants: grants.map(({ app, granted }) => ({ app, granted })),
    };
  }
}

/** Tells one end of a connection what happens to it. */
const teller = (client, socket) => (kind, data) => client.send(`rhizome:${kind}`, { socket, ...data });

const toText = (bytes) => Buffer.from(bytes).toString('base64');

async function read(request) {
  const parts = [];
  for await (const part of request) parts.push(part);
  return Buffer.concat(parts).toString();
}

function say(response, body, type, status = 200) {
  const headers = {
    'content-type': `${type}; charset=utf-8`,
    'cache-control': 'no-store',
    // In a frame that nobody sees, another site would have the person click the switches.
    'content-security-policy': "frame-ancestors 'self'",
  };
  response.writeHead(status, headers).end(body);
}

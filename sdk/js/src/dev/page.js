// What a page of the dev server is given before the app begins: its device joins the others, and
// talks to them over the connection that vite keeps with the page anyway.

const hot = import.meta.hot;

/** This page's device: each name in front of `.localhost` is a browser storage of its own. */
const device = location.hostname.split('.')[0];

const sockets = new Map();

/** A way to the dev server's pod or to another page, with the face of a WebSocket. */
class Socket {
  #id;
  readyState = WebSocket.CONNECTING;

  constructor(id) {
    this.#id = id;
    sockets.set(id, this);
  }

  static dial(address) {
    const id = crypto.randomUUID();
    hot.send('rhizome:dial', { socket: id, device, address });
    return new Socket(id);
  }

  send(bytes) {
    hot.send('rhizome:said', { socket: this.#id, bytes: bytes.toBase64() });
  }

  close() {
    hot.send('rhizome:hang-up', { socket: this.#id });
    this.ended();
  }

  opened() {
    this.readyState = WebSocket.OPEN;
    this.onopen?.();
  }

  heard(bytes) {
    this.onmessage?.({ data: Uint8Array.fromBase64(bytes).buffer });
  }

  ended() {
    if (!sockets.delete(this.#id)) return;
    this.readyState = WebSocket.CLOSED;
    this.onclose?.();
  }
}

hot.on('rhizome:opened', ({ socket }) => sockets.get(socket)?.opened());
hot.on('rhizome:heard', ({ socket, bytes }) => sockets.get(socket)?.heard(bytes));
hot.on('rhizome:ended', ({ socket }) => sockets.get(socket)?.ended());
hot.on('vite:ws:disconnect', () => sockets.forEach((socket) => socket.ended()));
// Whoever waits for a network tries again at once.
hot.on('rhizome:online', () => dispatchEvent(new Event('online')));
hot.on('rhizome:reset', () => location.reload());
// A browser may keep a page that was left, with its connections.
addEventListener('pagehide', () => hot.send('rhizome:left', {}));

/** The replica, if this page is the one that has it. */
let pod;

// While this device is apart, it is connected with others that are; one of them `dials`.
hot.on('rhizome:joined', ({ socket, dials }) => {
  const line = pod.line((replica) => (dials ? replica.dial(dials) : replica.called()));
  const joined = new Socket(socket);
  joined.onmessage = ({ data }) => line.heard(joined, new Uint8Array(data));
  joined.onclose = () => line.closed(joined);
  joined.opened();
  line.opened(joined);
});

/** The way to the replica, wherever that is, which the tools ask. */
let seat;
hot.on('rhizome:ask', async ({ id, method, request }) => {
  const answer = await seat?.ask(method, request).catch(() => undefined);
  hot.send('rhizome:answer', { id, answer });
});

/** `src/neighbours.js` says who asks for this. */
const server = {
  address: 'dev:',
  isSignedOut: __SIGNED_OUT__.test(device),
  fileWorker: __FILE_WORKER__,
  /** Devices of an identity that was thrown away are others than those of the next one. */
  nameOf: (name) => `${name}@__IDENTITY__`,
  reaches: (address) => ['dev:', '__CLOUD__'].includes(address),
  dial: Socket.dial,
  opened(replica) {
    seat = replica;
    seat.watchStanding((standing) => hot.send('rhizome:stands', { device, standing }));
  },
  serves(served) {
    pod = served;
    hot.send('rhizome:serves', { device, replica: pod.device });
  },
  granted: (app, granted) => hot.send('rhizome:granted', { device, app, granted }),
  async admission() {
    const answer = await fetch('/__rhizome/admission', { method: 'POST', body: device });
    if (!answer.ok) throw new Error(`cannot enroll this device with the dev server: ${await answer.text()}`);
    const { genesis, keys, records, ...peers } = await answer.json();
    const toBytes = (text) => Uint8Array.fromBase64(text);
    return { genesis: toBytes(genesis), keys: toBytes(keys), records: records.map(toBytes), ...peers };
  },
};

// Under a framework, the SDK imports this module, also in workers. Those are no devices.
if (globalThis.document) globalThis[Symbol.for('@rhizome/sdk/dev')] = server;

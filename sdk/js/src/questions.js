// Questions to a pod over one WebSocket (`trunk/pod/src/web/socket.rs`), which is opened again
// whenever it ends.

import { Connection } from './connection.js';
import { RhizomeError } from './error.js';
import { soon } from './isolated.js';
import { localNetworkCheck } from './platform/local-network.js';
import { parse } from './values.js';

const PATH = '/v1/socket';

/** Why a pod closes the connection of an app that is not let in, or not any more. */
const NOT_ADMITTED = 4403;

/** A pod that closes may say so of what is followed before the connection ends: it goes on with the next one. */
const INTERRUPTED = 'RZ-0004';

/** Longest pause between two tries, in milliseconds: the pod is on this computer, and a person may wait for it. */
const PAUSE_MAX_MS = 2_000;

/** So many questions are under way at once; the pod takes a few more. */
const AT_ONCE = 200;

/** A pod ends the connection at a longer message, and with it all that is under way. The rest of it takes some room, too. */
const REQUEST_BYTES_MAX = (24 << 20) - 1024;

/** Asks a pod in the name of an app, as `Rhizome` asks the replica. */
export class Questions {
  #connection;
  /** The open one, once the pod has let us in. */
  #socket;
  #last = 0;
  /** Who waits for an answer, and who listens, by the number of the question. */
  #asked = new Map();
  #watched = new Map();
  /** Questions that wait until others are answered, each with what began to be followed behind it. */
  #waiting = [];
  #isClosed = false;

  /** `unanswered` is called if nobody answers before it was ever let in. */
  constructor(address, token, unanswered) {
    /** What the pod lets this app do; `undefined` before it said so, and once it sent it away. */
    this.granted = undefined;
    /** Called when that changes. */
    this.changed = () => {};
    /** How often it was let in. One connection speaks about one identity, the next may about another. */
    this.source = 0;
    /** Whether it is let in, once that is known. */
    this.ready = new Promise((resolve, reject) => {
      const check = localNetworkCheck('requestAccess', address);
      const explain = () => this.source === 0 && check().catch((error) => {
        this.close();
        reject(error);
      });
      const told = {
        opened: (socket) => socket.send(JSON.stringify({ token })),
        heard: (socket, text) => {
          const message = parse(text);
          if (message.granted) {
            this.#begin(socket, message.granted);
            resolve(true);
          } else {
            this.#hear(message);
          }
        },
        closed: (socket, code) => {
          // One that was given up may end after the next has begun.
          if (this.#socket && socket !== this.#socket) return;
          this.#socket = undefined;
          if (code === NOT_ADMITTED) {
            this.#sentAway();
            resolve(false);
          } else {
            this.#fail(unreachable());
            explain();
          }
        },
        despaired: () => {
          if (this.source === 0) unanswered?.();
          explain();
        },
      };
      this.#connection = new Connection([address], told, { path: PATH, pauseMaxMs: PAUSE_MAX_MS, isAwaited: true });
    });
  }

  /** The data of an answer. */
  ask(method, request) {
    return new Promise((resolve, reject) => {
      if (!this.#socket) {
        reject(this.#refusal() ?? unreachable());
        return;
      }
      const fault = faultOf(request);
      if (fault) throw fault;
      const id = (this.#last += 1);
      const say = () => this.#say(id, method, request);
      this.#asked.set(id, { resolve, reject });
      if (this.#asked.size > AT_ONCE) this.#waiting.push([say]);
      else say();
    });
  }

  /** Calls `hear` with each event of `data.watch`, or `fail` with an error; returns what ends it. */
  watch(request, hear, fail, method = 'data.watch') {
    const id = (this.#last += 1);
    this.#watched.set(id, { method, request, hear, fail, again: false });
    const refusal = this.#refusal() ?? faultOf(request);
    const say = () => this.#watched.has(id) && this.#say(id, method, request);
    if (refusal) soon(() => this.#endWatch(id, refusal));
    // Its first result has what was written before.
    else if (this.#waiting.length > 0) this.#waiting.at(-1).push(say);
    else if (this.#socket) say();
    return () => {
      if (this.#watched.delete(id)) this.#socket?.send(JSON.stringify({ id, cancel: true }));
    };
  }

  close() {
    this.#isClosed = true;
    this.#connection.close();
    this.#socket = undefined;
    this.#watched.clear();
    this.#fail(unreachable());
  }

  /** Why there will be no answer, also not later. */
  #refusal() {
    if (this.#isClosed) return RhizomeError.precondition('cannot send the request: the connection to the pod was closed');
    return this.granted ? undefined : notAdmitted();
  }

  #say(id, method, request) {
    this.#socket.send(`{"id":${id},"method":${JSON.stringify(method)},"request":${request}}`);
  }

  #begin(socket, granted) {
    if (this.#socket) this.#fail(unreachable());
    this.#socket = socket;
    this.source += 1;
    this.granted = granted;
    for (const [id, { method, request }] of this.#watched) this.#say(id, method, request);
    this.changed();
  }

  #hear({ id, answer, line }) {
    if (answer) {
      const { resolve, reject } = this.#asked.get(id) ?? {};
      if (this.#asked.delete(id)) this.#waiting.shift()?.forEach((say) => say());
      if (answer.ok) resolve?.(answer.data);
      // A question that could not be followed is answered at once.
      else if (!reject) this.#endWatch(id, new RhizomeError(answer.error));
      else reject(new RhizomeError(answer.error));
      return;
    }
    const listener = this.#watched.get(id);
    // What a later pod says besides is not for us.
    if (!line) return;
    if (line.event === 'error' && line.error.code === 'aborted') this.#watchAgain(id);
    else if (line.event === 'error' && line.error.id !== INTERRUPTED) this.#endWatch(id, new RhizomeError(line.error));
    if (!['snapshot', 'presence'].includes(line.event) || !listener) return;
    // What was known before the connection ended is compared with what is there now.
    const { again } = listener;
    listener.again = false;
    listener.hear(again ? { ...line, again } : line);
  }

  /** The pod has opened the identity anew, as to build its index again. */
  #watchAgain(id) {
    const [listener, socket] = [this.#watched.get(id), this.#socket];
    if (!listener || !socket) return;
    listener.again = true;
    // Its id is free once it is cancelled.
    socket.send(JSON.stringify({ id, cancel: true }));
    this.#say(id, listener.method, listener.request);
  }

  #endWatch(id, error) {
    const listener = this.#watched.get(id);
    if (this.#watched.delete(id)) listener.fail(error);
  }

  /** Whoever waits is told; whoever listens goes on with the next connection. */
  #fail(error) {
    for (const { reject } of this.#asked.values()) reject(error);
    this.#asked.clear();
    this.#waiting = [];
    for (const listener of this.#watched.values()) listener.again = true;
  }

  #sentAway() {
    this.#connection.close();
    this.granted = undefined;
    this.#fail(notAdmitted('; requests in flight may have been applied'));
    // Each by itself: one that has nobody to tell throws.
    for (const id of this.#watched.keys()) soon(() => this.#endWatch(id, notAdmitted()));
    this.changed();
  }
}

/** No unit of a string takes more than three bytes. */
const isTooLong = (text) => text.length > REQUEST_BYTES_MAX / 3 && new Blob([text]).size > REQUEST_BYTES_MAX;

/**
 * Why a request is not sent. The pod hangs up at one that is too long, and in one that is no JSON it finds no number to
 * answer under: whoever asked would wait for ever.
 */
function faultOf(request) {
  if (isTooLong(request)) return RhizomeError.invalid(`cannot send the request: it is longer than ${REQUEST_BYTES_MAX} bytes`);
  try {
    JSON.parse(request);
    return undefined;
  } catch {
    return RhizomeError.invalid('cannot encode the request as JSON: an argument is missing or has the wrong type');
  }
}

function unreachable() {
  const message = 'cannot reach the pod; requests in flight may have been applied';
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0003', message, hint: 'check the pod with `rhizome status`' });
}

function notAdmitted(more = '') {
  const message = `request denied: the user has not authorized this app, or revoked its access${more}`;
  return new RhizomeError({ code: 'permission-denied', id: 'RZ-0102', message });
}

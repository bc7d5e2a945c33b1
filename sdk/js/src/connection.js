// Keeps one connection to another device: a WebSocket that is opened again whenever it ends.

import { devServer } from './neighbours.js';

/** States of a `WebSocket`. */
const CONNECTING = 0;
export const OPEN = 1;
export const CLOSED = 3;

/** Where devices talk. */
const DEVICE_PATH = '/v1/device';

/** Pauses between two tries, in milliseconds: soon after a network comes back, seldom for long. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 20_000;

/** A connection that lasted this long, or carried so much, was a good one, and is tried again soon. */
const LASTED_MS = 5_000;
const CARRIED_BYTES = 64 << 10;

/** So many short ones in a row may be of the right device: either side may begin anew. */
const SHORT_ONES_MAX = 3;

/** So long nobody may answer before nobody is expected to: Firestore's client waits as long. */
const SILENCE_MS = 10_000;

/** A clock that jumped this far slept, and the connection with it: nobody tells a page. */
const LOOK_MS = 5_000;
const SLEPT_MS = 30_000;

/**
 * A pod says something to a device every 25 s. After so many looks without a word the line is dead, though nobody closed it.
 * Looks are counted, not time: a program that was busy has not read what came.
 */
const SILENT_LOOKS_MAX = 12;

/** So many looks a socket may take to open: a network that comes back answers no call that it swallowed. */
const DIALLED_LOOKS_MAX = 3;

/** And so many until its first word: a proxy opens one for a pod that is gone. */
const UNGREETED_LOOKS_MAX = 6;

/** At its first try, one of several addresses has less time: that of a pod at home is silent anywhere else. */
const FIRST_TRY_MS = 3_000;

/** Whoever hears something says so this often. The pod's own question may wait minutes behind what it sends. */
const ANSWER_MS = 10_000;

/**
 * Opens a WebSocket to a pod, for the channel of a device unless another path is given. `ended` is
 * called once it has ended, with the code that the other side closed it with, if it did.
 */
export function openSocket(address, ended, path = DEVICE_PATH) {
  const socket = dial(address, path);
  let isOver = false;
  const end = (event) => {
    if (!isOver) ended(socket, event?.code, event?.reason);
    isOver = true;
  };
  // Node tells of a connection that never came to be with an error alone.
  [socket.onerror, socket.onclose] = [end, end];
  return socket;
}

/** Ends a socket at once: a dead one tells its end only after a long wait, and would count as connected until then. */
export function drop(socket) {
  socket?.close();
  socket?.onclose();
}

function dial(address, path) {
  const server = devServer();
  if (server?.reaches?.(address)) return server.dial(address);
  const socket = new WebSocket(new URL(path, address.replace(/^http/, 'ws')));
  socket.binaryType = 'arraybuffer';
  return socket;
}

/** A connection that comes back, by another address if there are several. */
export class Connection {
  #addresses;
  #told;
  #path;
  #pauseMaxMs;
  #isAwaited;
  #socket;
  #pause = PAUSE_MIN_MS;
  #timer;
  #looking;
  #looked = Date.now();
  #silentLooks = 0;
  #looksMax = DIALLED_LOOKS_MAX;
  #isClosed = false;
  /** Whether somebody may still answer, how many tries in a row failed, and when it is too late. */
  #isHopeful = false;
  #misses = 0;
  /** The last connection was a good one. Both sides may begin anew after each other, as when history is dropped. */
  #wasGood = false;
  /** How many in a row were none at this address. */
  #shortOnes = 0;
  #silence;
  /** Addresses that were tried since hope began. */
  #tried = new Set();
  #hurry;
  /** How long each took to open the last time, in milliseconds. */
  #tookMs = new Map();

  /**
   * `told` hears `opened(socket)`, `heard(socket, bytes)`, with a text where one came,
   * `closed(socket, code)`, and, if it wants to, `despaired()` once this is not hopeful any more.
   * While it is tried again, a program goes on only if it `isAwaited`.
   */
  constructor(addresses, told, { path, pauseMaxMs = PAUSE_MAX_MS, isAwaited = false } = {}) {
    this.#addresses = [...addresses];
    this.#told = told;
    [this.#path, this.#pauseMaxMs, this.#isAwaited] = [path, pauseMaxMs, isAwaited];
    globalThis.addEventListener?.('online', this.#wake);
    this.#looking = setInterval(() => this.#look(), LOOK_MS);
    this.#looking.unref?.();
    this.#hope();
    this.#open();
  }

  /**
   * Whether somebody may still answer: not once every address was tried in vain, or nobody
   * answered for a while. Hope begins anew when a good connection ends, or a network comes back.
   */
  get isHopeful() {
    return this.#isHopeful;
  }

  /** The address of the socket, while that is open. */
  get openAddress() {
    return this.#socket?.readyState === OPEN ? this.#addresses[0] : undefined;
  }

  /** Whether somebody waits for it. */
  set isAwaited(isAwaited) {
    this.#isAwaited = isAwaited;
    if (isAwaited) this.#timer?.ref?.();
    else this.#timer?.unref?.();
  }

  /** From now on it is tried there, too. */
  add(address) {
    if (this.#addresses.push(address) > 1 || this.#isClosed) return;
    this.#hope();
    this.#open();
  }

  #open() {
    const [address] = this.#addresses;
    if (address === undefined) {
      this.#despair();
      return;
    }
    const dialledMs = Date.now();
    let [socket, openedMs, answeredMs, wasHurried, heard] = [undefined, 0, dialledMs, false, 0];
    try {
      const ended = (_, code) => {
        const lasted = openedMs && Date.now() - openedMs > LASTED_MS;
        const wasGood = heard > (lasted ? 0 : CARRIED_BYTES);
        if (wasGood) this.#hope();
        this.#told.closed(socket, code);
        if (this.#socket !== socket) return;
        if (wasGood) this.#pause = PAUSE_MIN_MS;
        else if (!wasHurried && !(openedMs && this.#wasGood)) this.#miss();
        this.#wasGood = wasGood;
        this.#shortOnes = wasGood ? 0 : this.#shortOnes + 1;
        if (!openedMs || (lasted && !heard) || this.#shortOnes > SHORT_ONES_MAX) this.#passOver(address);
        this.#again();
      };
      socket = openSocket(address, ended, this.#path);
    } catch {
      // Other devices say where they are: what is no address, or forbidden to this page, is not dialled.
      this.#addresses.shift();
      this.#open();
      return;
    }
    [this.#socket, this.#silentLooks, this.#looksMax] = [socket, 0, DIALLED_LOOKS_MAX];
    this.#hurryFirstTry(address, () => {
      wasHurried = socket.readyState === CONNECTING;
      if (!wasHurried) return;
      if (this.#isHopeful) this.#awaitAnswer();
      drop(socket);
    });
    socket.onopen = () => {
      openedMs = Date.now();
      if (this.#socket === socket) [this.#silentLooks, this.#looksMax] = [0, UNGREETED_LOOKS_MAX];
      this.#tookMs.set(address, openedMs - dialledMs);
      this.#told.opened(socket);
    };
    socket.onmessage = ({ data }) => {
      heard += 1 + (data.byteLength ?? data.length);
      if (this.#socket === socket) [this.#silentLooks, this.#looksMax] = [0, SILENT_LOOKS_MAX];
      // Timers of a hidden page come once a minute; what it hears in between shows that it was awake.
      if (!this.#slept) this.#looked = Date.now();
      if (this.#isFar && Date.now() - answeredMs > ANSWER_MS) {
        answeredMs = Date.now();
        socket.send('');
      }
      this.#told.heard(socket, typeof data === 'string' ? data : new Uint8Array(data));
    };
  }

  #hurryFirstTry(address, hurry) {
    clearTimeout(this.#hurry);
    if (this.#tried.has(address)) return;
    this.#tried.add(address);
    const patienceMs = FIRST_TRY_MS + 2 * (this.#tookMs.get(address) ?? 0);
    this.#hurry = setTimeout(() => this.#addresses.length > 1 && hurry(), patienceMs);
    this.#hurry.unref?.();
  }

  #hope() {
    if (this.#isClosed) return;
    this.#tried.clear();
    [this.#isHopeful, this.#misses] = [true, 0];
    this.#awaitAnswer();
  }

  #awaitAnswer() {
    clearTimeout(this.#silence);
    this.#silence = setTimeout(() => this.#despair(), SILENCE_MS);
    this.#silence.unref?.();
  }

  /** Nobody answers there, or somebody else does and hangs up: the next address is tried, in turn. */
  #passOver(address) {
    this.#shortOnes = 0;
    if (this.#addresses[0] === address) this.#addresses.push(this.#addresses.shift());
  }

  #miss() {
    this.#misses += 1;
    if (this.#misses >= this.#addresses.length) this.#despair();
  }

  #despair() {
    clearTimeout(this.#silence);
    if (this.#isClosed || !this.#isHopeful) return;
    this.#isHopeful = false;
    this.#told.despaired?.();
  }

  #again() {
    if (this.#isClosed) return;
    // Between half and all of it, so that many do not come back in step.
    this.#timer = setTimeout(() => this.#open(), this.#pause * (0.5 + Math.random() / 2));
    if (!this.#isAwaited) this.#timer.unref?.();
    this.#pause = Math.min(this.#pause * 2, this.#pauseMaxMs);
  }

  /** Apps and pages under development talk with their own computer, which says when it ends. */
  get #isFar() {
    return this.#path === undefined && !devServer()?.reaches?.(this.#addresses[0]);
  }

  /** Tries at once, with a new connection: the old one may be dead without knowing. */
  #wake = () => {
    if (this.#isClosed || (!this.#isFar && this.#socket?.readyState === OPEN)) return;
    this.#hope();
    const old = this.#socket;
    this.#socket = undefined;
    drop(old);
    clearTimeout(this.#timer);
    this.#pause = PAUSE_MIN_MS;
    this.#open();
  };

  get #slept() {
    return Date.now() - this.#looked > SLEPT_MS;
  }

  #look() {
    const slept = this.#slept;
    this.#looked = Date.now();
    if (slept) this.#wake();
    else if (this.#isFar && this.#socket && (this.#silentLooks += 1) > this.#looksMax) drop(this.#socket);
  }

  close() {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    clearTimeout(this.#silence);
    clearTimeout(this.#hurry);
    clearInterval(this.#looking);
    globalThis.removeEventListener?.('online', this.#wake);
    this.#socket?.close();
  }
}

// One replica for all tabs of a site: one tab has it and answers for the others. When that tab goes
// away another takes over, and is asked again whatever was not answered.
//
// The browser's locks say who leads, and who still lives. A write that was done and not answered is
// not done twice: its answer lies on the disk with it.

import { SIGNED_OUT, afterErasing } from '../disks/erase-indexeddb.js';
import { BrowserDisk, cleared, spaceDatabases } from '../disks/indexeddb.js';
import { isLarge, markLarge } from '../disks/large.js';
import { joinHere, latest, openPod, outOfReach, prepare } from '../earlier-data.js';
import { RhizomeError, closed, dataOf, refusal, signedOut, told, wentOver } from '../error.js';
import { soon } from '../isolated.js';
import { joinDevServer } from '../linking.js';
import { devServer } from '../neighbours.js';
import { Owner } from '../ownership.js';
import { PROTOCOL, tabRefusal } from '../protocol.js';
import { Router } from '../spaces/replica/router.js';
import { loadReplica } from '../wasm.js';
import { RemoteRouter } from '../worker/remote.js';
import { isCleared } from './storage-probe.js';
import { WriteActivity } from './write-activity.js';

/** Questions among tabs, which the local API does not know. */
const STANDING = 'standing';
const BEHIND = 'behind';
const GENESIS = 'genesis';
const ACTIVITY = 'activity';
const END_ALL = 'end-all';

/** Requests that are safe to repeat without the leader's record of its answers. */
const READS = /^(standing|genesis|activity|\w+\.(get|query|aggregate|read|list|show|history|search|changes|status|overview|pending|holdings|wait|rejected))\b/;

/** How long a tab that could not take over waits before it tries again, in milliseconds. */
const TRY_AGAIN_MS = 1_000;

/** How long others wait for a tab that is to take over, and still loads the program. */
const LOADED_MS = 3_000;
const STILL_LOADING = Symbol('still loading');

/** How long closing waits for answers, once somebody has the pod. What is asked of other devices may take longer. */
const ANSWERED_MS = 2_000;

/** After this long without an answer or a leader, a tab checks whether the site's data still exists. */
const PROBE_MS = 2_000;

/** A tab with listeners checks this often, because it cannot tell a stalled leader from a quiet one. */
const LISTENER_PROBE_MS = 10_000;

/** A pod that has grown large moves to a worker once no tab has written for this long. */
const HANDOVER_IDLE_MS = 2_000;

/** A tab's way to the replica, wherever that is. */
export class Tabs {
  #name;
  #me = crypto.randomUUID();
  #channel;
  #closing;
  #closed = new AbortController();
  /** Why this tab has no pod any more, though nobody closed it. */
  #lost;
  /** Numbers of what this tab asked and what it listens to. */
  #last = 0;
  /** What this tab waits for, by number. */
  #asked = new Map();
  #watched = new Map();
  /** The tab that leads, once it is known. */
  #leader;
  #found;
  /** How often that changed: a tab may lead again. */
  #term = 0;
  /** Tells the identity that it serves from those before and after it. */
  source;
  /** Tells the pod that this tab knows from one that was made after the site's data was deleted. */
  #mark;
  /** What makes the pod a device, until that is done. */
  #linking;
  /** If this tab leads: lets another one lead. */
  #giveWay;
  /** If this tab leads: the replica, its disk, and what ends the listeners of each tab. */
  #pod;
  #disk;
  #served = new Map();
  #activity;
  /** Whether this tab wants the network; and if it leads, which tabs do not. */
  #isOnline = true;
  #offline = new Set();
  #isProbing = false;
  /** Whether this tab has seen the pod outgrow a page's memory. Its marker may not fit into a full storage. */
  #isLarge = false;

  /** Opens the pod of a name, which `linking` makes a device; resolves once some tab has it. */
  static async open(name, linking) {
    const tabs = new Tabs();
    tabs.#name = `rhizome/${devServer()?.nameOf(name) ?? name}`;
    const found = new Promise((resolve, reject) => (tabs.#found = { resolve, reject }));
    // It can reject before it is awaited.
    found.catch(() => {});
    tabs.#linking = linking;
    await afterErasing(tabs.#name, () => tabs.#enter()).catch((error) => {
      throw error.name === 'SecurityError' ? forbidden() : told(error);
    });
    try {
      await found;
      if (tabs.#linking) await tabs.#join();
    } catch (error) {
      await tabs.close();
      throw told(error);
    }
    // Whoever takes over needs the program, and may have no network then.
    loadReplica().catch(() => {});
    return tabs;
  }

  /** Joins the site's other tabs. */
  async #enter() {
    const { signal } = this.#closed;
    const channel = new BroadcastChannel(this.#name);
    signal.addEventListener('abort', () => channel.close());
    await this.#hold(this.#life(this.#me)).catch((error) => {
      channel.close();
      throw told(error);
    });
    this.#channel = channel;
    channel.onmessage = ({ data }) => this.#hear(data);
    this.#standBy();
    const probing = setInterval(() => this.#watched.size > 0 && this.#probe(), LISTENER_PROBE_MS);
    if (signal.aborted) clearInterval(probing);
    signal.addEventListener('abort', () => clearInterval(probing));
    addEventListener('pagehide', ({ persisted }) => persisted && this.#suspend(), { signal });
    this.#post({ kind: 'hello' });
  }

  /** Answers a request; what it wrote is durable when this resolves. */
  ask(method, request) {
    if (this.#isClosed) return Promise.reject(this.#lost ?? closed());
    const n = (this.#last += 1);
    const asked = { method, request, source: this.source };
    asked.answer = new Promise((resolve, reject) => Object.assign(asked, { resolve, reject }));
    this.#asked.set(n, asked);
    this.#send({ kind: 'ask', n, method, request });
    this.#probeWhileStalled();
    return asked.answer;
  }

  /** Fails with `data-loss` if the site's data is deleted and the leader never reports it. */
  async #probe() {
    if (this.#isClosed || !this.source) return;
    if ((await isCleared(this.#name).catch(() => false)) && !this.#isClosed) this.#lose(cleared());
  }

  async #probeWhileStalled() {
    if (this.#isProbing) return;
    this.#isProbing = true;
    while (!this.#isClosed && (this.#asked.size > 0 || !this.#leader)) {
      const last = this.#last;
      await pause(PROBE_MS);
      const [oldest] = this.#asked.keys();
      // Not awaited: a probe that overlaps the deletion may never finish.
      if (oldest <= last || !this.#leader) this.#probe();
    }
    this.#isProbing = false;
  }

  /** As [`Pod.standing`]. */
  standing() {
    return this.ask(STANDING, '');
  }

  /** As [`Pod.genesis`]. */
  genesis() {
    return this.ask(GENESIS, '');
  }

  /** As [`Pod.watchStanding`]; `fail` hears that this tab has no pod any more. */
  watchStanding(hear, _keepsAlive, fail = () => {}) {
    let last;
    const tell = ({ again, ...standing }) => {
      const text = JSON.stringify(standing);
      if (text === last) return;
      last = text;
      hear(standing);
    };
    return this.watch(STANDING, tell, fail);
  }

  get #isClosed() {
    return this.#closing !== undefined || this.#closed.signal.aborted;
  }

  /** As [`Pod.watch`]. */
  watch(request, hear, fail, method) {
    if (this.#isClosed) {
      soon(() => fail(this.#lost ?? closed()));
      return () => {};
    }
    const n = (this.#last += 1);
    this.#watched.set(n, { method, request, hear, fail, heard: 0 });
    this.#send({ kind: 'watch', n, method, request });
    return () => {
      if (this.#watched.delete(n)) this.#send({ kind: 'unwatch', n });
    };
  }

  /** As [`Pod.setOnline`]: there are connections as long as one tab wants them. */
  setOnline(isOnline) {
    if (this.#isOnline === isOnline) return;
    this.#isOnline = isOnline;
    this.#send({ kind: 'network', isOnline });
  }

  /** A token for `endAllIfIdle`. */
  activity() {
    return this.#call(ACTIVITY);
  }

  /** Ends every handle, unless one may have written since `activity`. Resolves with whether it did. */
  async endAllIfIdle(token) {
    const isEnded = await this.#call(END_ALL, token);
    if (isEnded) this.#signOut(this.#me);
    return isEnded;
  }

  /** Whether a sign-out on another handle ended this one. */
  get isSignedOut() {
    return this.#lost?.code === 'unauthenticated';
  }

  /** Ends this handle, because the tab `by` is about to erase the pod. */
  #signOut(by) {
    if (this.#lost) return;
    const isOwn = by === this.#me;
    if (isOwn || this.#isClosed) this.#watched.clear();
    // A listener may reload the page, which must not interrupt the deletion.
    this.#lose(isOwn ? closed() : signedOut(), (notify) => afterErasing(this.#name, () => soon(notify)));
  }

  /** Leaves once what is under way is done; another tab takes over if this one led. */
  close() {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close() {
    const answers = Array.from(this.#asked.values(), ({ answer }) => answer);
    if (answers.length > 0) {
      const late = this.standing().then(() => pause(ANSWERED_MS), () => {});
      await Promise.race([Promise.allSettled(answers), late]);
    }
    const pod = this.#pod;
    this.#pod = undefined;
    await pod?.close();
    this.#fail(closed('request interrupted: the pod was closed; a write in flight may have been saved'));
    this.#closed.abort();
  }

  /** The pod that this tab knew is no more, and it does not go on with another. All are told. */
  #lose(error, schedule = soon) {
    this.#lost = error;
    this.#fail(error);
    for (const n of this.#watched.keys()) {
      // A listener that throws keeps no other from hearing.
      schedule(() => this.#take({ kind: 'failure', n, error }));
    }
    this.close().catch(() => {});
  }

  /**
   * The page enters the back/forward cache. It releases its locks and connections, so that another page
   * can lead, and returns as a new tab with the same listeners.
   */
  async #suspend() {
    const [pod, inFlight] = [this.#pod, [...this.#asked]];
    this.#pod = this.#leader = this.#channel = undefined;
    for (const ends of this.#served.values()) for (const end of ends.values()) end();
    this.#served.clear();
    this.#offline.clear();
    pod?.setOnline(false);
    const closing = pod?.close().catch(() => {});
    this.#closed.abort();
    this.#closed = new AbortController();
    await new Promise((resolve) => addEventListener('pageshow', resolve, { once: true }));
    await closing;
    for (const [n, { method, reject }] of inFlight) {
      if (!READS.test(method) && this.#asked.delete(n)) reject(interrupted());
    }
    this.#me = crypto.randomUUID();
    if (!this.#closed.signal.aborted) await this.#enter().catch((error) => this.#lose(error));
  }

  #life(tab) {
    return `${this.#name}/${tab}`;
  }

  /**
   * Resolves once this tab has a lock and did `first`, with what lets go of it. Closing does. It waits
   * until `patience` is aborted.
   */
  #hold(lock, first = () => {}, patience = this.#closed.signal) {
    const { signal } = this.#closed;
    return new Promise((resolve, reject) => {
      const keep = async () => {
        await first();
        await new Promise((end) => {
          signal.addEventListener('abort', end);
          resolve(end);
        });
      };
      navigator.locks.request(lock, { signal: patience }, keep).catch(reject);
    });
  }

  /** Leads as soon as nobody else does. If it cannot, those who wait are told, and it tries again. */
  async #standBy() {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      // A frozen page would be given the lead all the same, and all would wait for it. The pause ends once it wakes.
      const frozen = new AbortController();
      const giveUp = () => frozen.abort();
      globalThis.document?.addEventListener('freeze', giveUp, { signal: frozen.signal });
      signal.addEventListener('abort', giveUp, { signal: frozen.signal });
      try {
        this.#giveWay = await this.#hold(this.#name, () => this.#lead(), frozen.signal);
        return;
      } catch (error) {
        if (signal.aborted) return;
        if (error !== frozen.signal.reason && error !== STILL_LOADING) {
          this.#leader = undefined;
          if (error?.code === 'data-loss') return this.#lose(error);
          this.#fail(told(error));
        }
      } finally {
        giveUp();
      }
      await pause(TRY_AGAIN_MS);
    }
  }

  /**
   * Makes the pod a device while whoever leads goes on serving it: nobody knows how long a person takes to type
   * digits. Then all tabs go over, as if another took over.
   */
  async #join() {
    const before = await navigator.locks.request(this.#joining, { ifAvailable: true }, async (lock) => {
      if (!lock) throw RhizomeError.precondition('Rhizome.join(): this pod is already being linked', 'finish linking, or close that tab');
      const name = await this.#behind();
      const keepNote = (_, text) => this.#behind(text);
      const owner = async () => new Owner(await this.#call(GENESIS), await this.#call('account.peers'));
      await prepare({ next: () => BrowserDisk.open(name), keepNote }, this.#linking, owner, this.#handOver);
      return name;
    });
    this.#linking = undefined;
    // A tab that took over meanwhile may have gone over as well.
    if ((await this.#behind()) !== before) return;
    this.#post({ kind: 'yield' });
    this.#yield();
    if ((await this.#behind()) === before) throw outOfReach();
  }

  /** The tab that joins may be closed before it has all go over. Then the one that leads sees to it. */
  async #outlastJoiner() {
    try {
      await navigator.locks.request(this.#joining, { signal: this.#closed.signal }, () => {});
      await pause(TRY_AGAIN_MS);
      if (this.#pod && (await this.#disk.note('joins'))) await this.#yield();
    } catch {
      // This tab has closed, or its storage fails: whoever opens the pod next goes over.
    }
  }

  /** The lock of the tab that has the disks behind the one that is served. */
  get #joining() {
    return `${this.#name}\njoining`;
  }

  /** Which disk comes behind that of whoever leads, and that one notes what it `joins`, if anything. */
  #behind(joins = '') {
    return this.#call(BEHIND, joins);
  }

  /** Like `ask`, but resolves with the response's data, or rejects with its error. */
  async #call(method, request = '{}') {
    return dataOf(JSON.parse(await this.ask(method, request)));
  }

  /** Lets another tab lead, and stands by. Whoever leads next goes over to an identity that was joined. */
  async #yield() {
    const pod = this.#pod;
    if (!pod) return;
    this.#leader = undefined;
    this.#pod = undefined;
    this.#probeWhileStalled();
    // Should this tab lead again, all tell it anew what they want.
    this.#offline.clear();
    for (const ends of this.#served.values()) {
      for (const end of ends.values()) end();
      ends.clear();
    }
    // Whatever fails here, the next one opens the disk anew, and all wait for that.
    const { signal } = this.#closed;
    await pod.close().catch(() => {});
    if (signal.aborted) return;
    this.#giveWay();
    this.#standBy();
  }

  /** Takes over, unless this tab has closed by then. */
  async #lead() {
    const { signal } = this.#closed;
    // The program comes while the files are read. If it does not, whoever needs it is told.
    const loaded = loadReplica().catch(() => {});
    // Another tab may have it.
    if (this.source && (await Promise.race([loaded, pause(LOADED_MS).then(() => STILL_LOADING)])) === STILL_LOADING) {
      throw STILL_LOADING;
    }
    const { router, disk, mark, pod } = (await this.#openInWorker()) ?? (await this.#openInPage());
    if (signal.aborted) {
      await router.close();
      throw closed();
    }
    [this.#pod, this.#disk, this.#mark] = [router, disk, mark];
    this.#activity = new WriteActivity();
    this.#disk.doubted = () => this.#pod === router && this.#yield();
    if (pod) devServer()?.serves(pod);
    const waited = this.#disk.answered().map((key) => key.split(' ')[0]);
    for (const tab of new Set(waited)) this.#serveUntilGone(tab);
    this.#announce();
    this.#follow(this.#me, this.#disk.behind);
  }

  /** Resolves with nothing if the pod is small, or no worker is available. */
  async #openInWorker() {
    this.#isLarge ||= await isLarge(this.#name);
    const router = this.#isLarge && (await RemoteRouter.start());
    if (!router) return undefined;
    await markLarge(this.#name);
    const [name, isKnown] = [this.#name.slice('rhizome/'.length), Boolean(this.source)];
    const mark = await router.open({ name, mark: this.#mark, isKnown, isJoining: await this.#isJoining() });
    return { router, disk: router.disk, mark };
  }

  async #openInPage() {
    const name = this.#name.slice('rhizome/'.length);
    const first = await BrowserDisk.open(name, this.#mark);
    const pod = await this.#openOn(await latest(first));
    if (!pod) return (await this.#openInWorker()) ?? this.#openInPage();
    let isMoving = false;
    const onLarge = () => (isMoving ||= this.#moveToWorker(router));
    const router = new Router(pod, spaceDatabases(name, onLarge));
    pod.disk.whenLarge.then(onLarge);
    return { router, disk: pod.disk, mark: first.mark, pod };
  }

  /** Starts a worker once `disk` is large. */
  #handOver = (disk) => disk.whenLarge.then(() => this.#startWorker());

  async #startWorker() {
    const worker = await RemoteRouter.start();
    // A pod that was erased meanwhile must not get a marker.
    if (worker && !this.#isClosed) {
      this.#isLarge = true;
      await markLarge(this.#name);
    }
    return worker;
  }

  /** Steps down at a moment without writes, so that the next leader opens the pod in a worker. */
  async #moveToWorker(router) {
    const worker = await this.#startWorker();
    worker?.terminate();
    while (worker && this.#pod === router) {
      const token = this.#activity.token();
      await pause(HANDOVER_IDLE_MS);
      const isIdle = this.#activity.isIdleSince(token) && !this.#activity.isUploading && this.#asked.size === 0;
      if (this.#pod === router && isIdle) await this.#yield();
    }
  }

  /** Tells a tab, or all, that this one leads. */
  #announce(to) {
    this.#post({ kind: 'leads', to, source: this.#disk.behind, mark: this.#mark });
  }

  async #openOn(disk) {
    // A tab that knew a pod founds no other.
    if (this.source && !(await disk.identity())) {
      disk.close();
      throw cleared();
    }
    if (this.#linking && !(await disk.identity())) {
      // Nobody has documents here yet, and there is nothing to go over from.
      const pod = await joinHere(disk, this.#linking, this.#handOver).catch((error) => {
        disk.close();
        throw error;
      });
      this.#linking = undefined;
      return pod;
    }
    await joinDevServer(disk);
    return openPod(disk, () => this.#isJoining());
  }

  async #isJoining() {
    const { held } = await navigator.locks.query();
    const isJoining = held.some(({ name }) => name === this.#joining);
    if (isJoining) this.#outlastJoiner();
    return isJoining;
  }

  /** Asks a new leader all that was not answered, in the order in which it was asked. */
  #follow(leader, source) {
    if (this.#leader === leader) return;
    [this.#leader, this.source] = [leader, source];
    this.#term += 1;
    this.#found.resolve();
    if (!this.#isOnline) this.#send({ kind: 'network', isOnline: false });
    for (const [n, { method, request }] of this.#watched) this.#send({ kind: 'watch', n, method, request });
    for (const [n, { method, request, source: before }] of this.#asked) {
      this.#send({ kind: 'ask', n, method, request, isLate: before !== source });
    }
  }

  /** Nobody can lead: the storage cannot be read, or this tab has closed. */
  #fail(error) {
    this.#found.reject(error);
    for (const { reject } of this.#asked.values()) reject(error);
    this.#asked.clear();
  }

  /** To whoever leads. Without a leader it waits for one. */
  #send(message) {
    if (this.#pod) this.#serve(this.#me, message);
    else if (this.#leader) this.#post({ ...message, to: this.#leader });
  }

  #post(message) {
    if (!this.#closed.signal.aborted) this.#channel?.postMessage({ ...message, from: this.#me, protocol: PROTOCOL });
  }

  #hear(message) {
    const { kind, from, to, protocol = 1 } = message;
    if (to !== undefined && to !== this.#me) return;
    if (kind === 'hello') {
      if (this.#pod) this.#announce(from);
    } else if (kind === 'leads') {
      if (protocol === PROTOCOL) this.#hearLeader(message);
      else this.#lose(tabRefusal(protocol, PROTOCOL));
    } else if (kind === SIGNED_OUT) {
      this.#signOut(message.by);
    } else if (kind === 'yield') {
      this.#yield();
    } else if (kind === 'answer' || kind === 'event' || kind === 'failure') {
      if (from === this.#leader) this.#take(message);
    } else if (this.#pod) {
      if (protocol === PROTOCOL) this.#serve(from, message);
      else this.#refuse(message, tabRefusal(PROTOCOL, protocol));
    }
  }

  /** Fails a request or a listener of another tab. */
  #refuse({ kind, n, from: to }, error) {
    const { code, id, message, hint } = error;
    if (kind === 'ask') this.#post({ kind: 'answer', answer: refusal(error), n, to });
    if (kind === 'watch') this.#post({ kind: 'failure', error: { code, id, message, hint }, n, to });
  }

  /** Told to all, it is a new term, though the tab may have led before. */
  #hearLeader({ from, to, source, mark }) {
    this.#mark ??= mark;
    if (mark && mark !== this.#mark) {
      // With the site's data go its locks: tabs from before and from after hear each other.
      if (!to || (this.source && !this.#leader)) this.#lose(cleared());
      return;
    }
    if (!to) this.#leader = undefined;
    this.#follow(from, source);
  }

  /** What the leader says to this tab. */
  #take({ kind, n, answer, event, error }) {
    if (kind === 'answer') {
      this.#asked.get(n)?.resolve(answer);
      if (this.#asked.delete(n)) this.#send({ kind: 'arrived', n });
      return;
    }
    const watched = this.#watched.get(n);
    if (!watched) return;
    if (kind === 'failure') {
      this.#watched.delete(n);
      watched.fail(new RhizomeError(error));
      return;
    }
    const again = watched.heard !== this.#term && watched.heard !== 0;
    watched.heard = this.#term;
    watched.hear({ ...event, again });
  }

  /** What a tab wants of the replica here. */
  #serve(tab, message) {
    const { kind, n, request } = message;
    const say = (answer) => {
      if (tab === this.#me) this.#take({ ...answer, n });
      else this.#post({ ...answer, n, to: tab });
    };
    const ends = this.#serveUntilGone(tab);
    if (kind === 'ask' && message.method === END_ALL) {
      // Synchronous, so that no write is accepted between the verdict and the end.
      const isIdle = this.#activity.isIdleSince(request);
      say({ kind: 'answer', answer: JSON.stringify({ ok: true, data: isIdle }) });
      if (!isIdle) return;
      this.#post({ kind: SIGNED_OUT, by: tab });
      this.#signOut(tab);
    } else if (kind === 'ask') {
      const answering = this.#answer(tab, message);
      if (!READS.test(message.method)) this.#activity.track(answering);
      if (message.method.startsWith('attachment.write')) this.#activity.trackChunk(request);
      answering.then((answer) => say({ kind: 'answer', answer }));
    } else if (kind === 'watch') {
      // A tab that slept through two terms of this one asks twice.
      if (ends.has(n)) return;
      const hear = (event) => say({ kind: 'event', event });
      const fail = ({ code, id, message: what, hint }) => {
        say({ kind: 'failure', error: { code, id, message: what, hint } });
      };
      const isStanding = request === STANDING;
      ends.set(n, isStanding ? this.#pod.watchStanding(hear) : this.#pod.watch(request, hear, fail, message.method));
    } else if (kind === 'unwatch') {
      ends.get(n)?.();
      ends.delete(n);
    } else if (kind === 'arrived') {
      this.#pod.forgetAnswers((key) => key === `${tab} ${n}`);
    } else if (kind === 'network') {
      if (message.isOnline) this.#offline.delete(tab);
      else this.#offline.add(tab);
      this.#connect();
    }
  }

  /** The replica here has connections, unless no tab wants them. */
  #connect() {
    const isWanted = [...this.#served.keys()].some((tab) => !this.#offline.has(tab));
    this.#pod?.setOnline(isWanted || this.#offline.size === 0);
  }

  /** `isLate`: it was first asked of another identity. */
  async #answer(tab, { n, method, request, isLate }) {
    const key = `${tab} ${n}`;
    const known = this.#disk.answer(key);
    if (known !== undefined) return known;
    try {
      if (method === STANDING) return await this.#pod.standing();
      if (method === GENESIS) return await this.#pod.genesis();
      if (method === ACTIVITY) return JSON.stringify({ ok: true, data: this.#activity.token() });
      if (method === BEHIND) return await this.#tellBehind(request);
      if (isLate && method === 'data.batch' && JSON.parse(request).reads?.length > 0) throw wentOver();
      // This tab asks nothing again: it hears its answers before it gives way, or it has died.
      return await this.#pod.ask(method, request, key, tab !== this.#me);
    } catch (error) {
      return refusal(error);
    }
  }

  async #tellBehind(joins) {
    const disk = this.#disk;
    if (joins) {
      await disk.keepNote('joins', joins);
      this.#outlastJoiner();
    }
    return JSON.stringify({ ok: true, data: disk.behind });
  }

  /** What ends the listeners of a tab. They end, and its answers go, when the tab is gone. */
  #serveUntilGone(tab) {
    const known = this.#served.get(tab);
    if (known) return known;
    const ends = new Map();
    this.#served.set(tab, ends);
    this.#connect();
    if (tab === this.#me) return ends;
    const gone = () => {
      for (const end of ends.values()) end();
      this.#served.delete(tab);
      this.#offline.delete(tab);
      this.#connect();
      if (this.#pod) this.#pod.forgetAnswers((key) => key.startsWith(`${tab} `));
    };
    // It is granted when the tab has let go of it, however that ended.
    const { signal } = this.#closed;
    navigator.locks.request(this.#life(tab), { signal }, gone).catch(() => {});
    return ends;
  }
}

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function interrupted() {
  const message = 'request interrupted: the user left the page; a write in flight may have been saved';
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0003', message });
}

/** Browsers let no page keep anything whose cookies they block, as in a frame of another site. */
function forbidden() {
  const hint = 'allow cookies for this site, open it outside a frame, or use an in-memory pod';
  return RhizomeError.precondition('cannot open a persistent pod: the browser blocks storage for this page', hint);
}

// A replica in this thread, with its disk and whoever listens.

import { Connection, OPEN } from './connection.js';
import { release } from './disks/release.js';
import { closed, errorJson, refusal, told } from './error.js';
import { Fairness } from './fair.js';
import { GroupCommit, mayLinger } from './group-commit.js';
import { soon } from './isolated.js';
import { otherProtocol } from './protocol.js';
import { parse } from './values.js';
import { loadReplica } from './wasm.js';

/** Longest stretches of building an index, in milliseconds, between requests and behind a slow one. */
const BUILD_MS_MAX = 50;
const BUILD_BEHIND_MS_MAX = 500;

/** A request that took longer was slow. */
const SLOW_MS = 20;

/** After how long without a request the index is saved that is nearly what was saved before. */
const REST_MS = 5_000;

/** Polling with these must not postpone that for ever. */
const POLLS = new Set(['replica.overview', 'attachment.pending', 'space.bindings', 'space.holdings', 'space.list']);

/** A message is long beyond this. Shorter ones come all the time, and say nothing of a download. */
const LONG_BYTES = 16 << 10;

/** So many addresses of one device are kept, the newest. */
const ADDRESSES_MAX = 8;

const DAMAGED = "Rhizome: this pod's storage is damaged, and at least one change is lost unless another device has a copy.";

const KEYLESS = "Rhizome: this pod's storage has data files without their keys; starting with an empty pod.";

/** The response to a waiting request whose pod closes, or whose tab ends. */
const NOT_CONFIRMED = JSON.stringify({
  ok: false,
  error: {
    code: 'deadline-exceeded',
    id: 'RZ-0107',
    message: 'the pod was closed before the request was confirmed; it may still take effect',
  },
});

/** An open replica. Requests and answers are texts of the local API (`docs/format/local-api.md`). */
export class Pod {
  #disk;
  #replica;
  #requests = new GroupCommit((group) => this.#answer(group));
  /** The queue of index saves. */
  #saving = Promise.resolve();
  #listeners = new Map();
  /** Who wants to know how this device stands, and what they heard last. */
  #standings = new Set();
  #idling = false;
  /** How long the last request took, and when it came. */
  #askedMs = 0;
  #askedAt = 0;
  #willRest = false;
  /** Where other devices are reached, the connections to them, and the numbers of open sockets. */
  #peers = [];
  #connections = new Map();
  #links = new Map();
  #isOnline = true;
  /** The callers of requests that wait, and the controllers of running operations, by id. */
  #awaits = new Map();
  #running = new Map();
  /** Whether the replica has asked for `#changed` since that last ran. */
  #isWoken = false;

  /**
   * The operations that the replica's futures request. Each resolves with a JSON value.
   * @type {Record<string, (request: any, signal: AbortSignal) => Promise<unknown>>}
   */
  operations = {
    sleep: ({ ms }, signal) =>
      new Promise((resolve) => {
        const timer = setTimeout(resolve, ms);
        signal.addEventListener('abort', () => clearTimeout(timer));
      }),
    kept: () => this.#disk.flush(),
    replaceKeys: async ({ keys }) => this.#disk.replaceKeys(Uint8Array.fromHex(keys)),
  };

  /** Whoever needs the same course of things at any speed takes it away. @type {Fairness | undefined} */
  fairness = new Fairness();

  /** Hears why the disk did not keep something, also what other devices sent. */
  refused = () => {};

  /** Hears that another part of something long has come from another device. */
  downloaded = () => {};

  /** Called after the keyring, the control log or a peer's addresses changed. */
  onMembership = () => {};

  /** Called when there may be presence values to show or to send. */
  onPresence = () => {};

  #revisions = {};

  /** Opens what a disk holds; an empty one gets a new identity. Closes the disk if that fails. */
  static async open(disk) {
    const pod = new Pod();
    try {
      const { Index, Replica } = await loadReplica();
      let founded = await disk.identity();
      if (!founded) {
        // It is not refused: linking that was cut short leaves the same, and nothing opens them.
        if (disk.names()) console.error(KEYLESS);
        founded = Replica.found(disk, 'JavaScript');
        await disk.keepIdentity(founded.genesis, founded.keys);
      }
      pod.#disk = disk;
      const saved = await disk.savedIndex();
      const index = saved && Index.open(disk, saved);
      disk.indexFile?.takeCorruption();
      saved?.forEach(release);
      try {
        pod.#replica = Replica.open(disk, founded.genesis, founded.keys, index);
      } catch (error) {
        if (!disk.indexFile?.takeCorruption()) throw error;
        pod.#replica = Replica.open(disk, founded.genesis, founded.keys);
      }
      disk.blocks?.attach({
        needed: () => pod.#replica.neededBlocks(),
        evicted: () => pod.#take((replica) => replica.listEvicted()),
        loaded: (cid, bytes) => pod.#take((replica) => replica.blockLoaded(cid, bytes)),
      });
      disk.lost = (error) => pod.#readAgain(error);
      disk.wake = () => pod.#wake();
      await disk.kept();
      if (JSON.parse(pod.#replica.standing()).damaged) console.error(DAMAGED);
      pod.#reach(await peersOf(disk));
      return pod;
    } catch (error) {
      disk.close();
      throw told(error);
    }
  }

  /**
   * Answers a request. Whatever it wrote is durable when this resolves; `answered` hears the answer
   * before that, and may have the disk keep it with the rest.
   */
  ask(method, request, answered) {
    const answer = this.#requests.ask({ method, request, answered });
    return this.fairness && mayLinger(method) ? this.fairness.behind(answer) : answer;
  }

  /** A promise of its answer for each request. */
  #answer(group) {
    const [methods, requests] = ['method', 'request'].map((part) => group.map((asked) => asked[part]));
    const askedAt = this.#askedAt;
    const answers = this.#measured((replica) => replica.ask(methods, requests));
    if (POLLS.has(methods[0])) this.#askedAt = askedAt;
    const tickets = answers.map((answer) => /^{"awaits":(\d+)}$/.exec(answer)?.[1]);
    // Whoever asks again, because this page ended before the answer, must not do it twice.
    group.forEach(({ answered }, at) => answered?.(tickets[at] ? NOT_CONFIRMED : answers[at]));
    this.#disk.noteRequests(group);
    // Before listeners wait for the disk: whoever comes second shares the fate of later writes.
    const refused = this.#disk.kept().catch(refusal);
    const placed = tickets.map((ticket) => ticket && this.#await(Number(ticket), refused));
    this.#changed();
    this.#idle();
    this.fairness?.endGroup();
    return answers.map((answer, at) => placed[at] ?? refused.then((refusal) => refusal ?? answer));
  }

  /**
   * Calls `hear` with each event of `data.watch`, or `fail` with an error, later than this returns.
   * Returns what ends it.
   */
  watch(request, hear, fail) {
    let id;
    try {
      id = this.#measured((replica) => replica.watch(request));
    } catch (error) {
      soon(() => fail(told(error)));
      return () => {};
    }
    this.#listeners.set(id, hear);
    this.#awaitOthers();
    this.#changed();
    this.#idle();
    return () => {
      if (!this.#listeners.delete(id)) return;
      this.#replica?.unwatch(id);
      this.#awaitOthers();
    };
  }

  /** Asks the replica, and keeps in mind how long it took. */
  #measured(ask) {
    const [replica, begun] = [this.#open(), performance.now()];
    const answer = ask(replica);
    [this.#askedMs, this.#askedAt] = [performance.now() - begun, begun];
    return answer;
  }

  /** A program that only listens goes on while nobody is reached: there is more to hear later. */
  get #isAwaited() {
    return this.#listeners.size > 0 || [...this.#standings].some(({ keepsAlive }) => keepsAlive);
  }

  #awaitOthers() {
    for (const connection of this.#connections.values()) connection.isAwaited = this.#isAwaited;
  }

  /** Closes it once what is being written is on the disk. */
  async close() {
    this.#requests.flush();
    await this.#disk?.settled();
    await this.#saveIndex(true);
    const replica = this.#replica;
    this.#replica = undefined;
    this.#listeners.clear();
    this.#standings.clear();
    for (const answer of this.#awaits.values()) answer(NOT_CONFIRMED);
    for (const controller of this.#running.values()) controller.abort();
    for (const connection of this.#connections.values()) connection.close();
    replica?.free();
    if (replica) this.#disk.close();
  }

  /** Writes some of the documents of an earlier identity; `true`: there are more. */
  async bringAlong(data) {
    const isMore = this.#open().bringAlong(data);
    this.#changed();
    await this.#disk.kept();
    return isMore;
  }

  /** Runs an operation of `sdk/wasm/src/spaces.rs` that neither writes nor sends. */
  read(name, fields = {}) {
    return this.#json((replica) => replica.spaceStep(name, JSON.stringify(fields)));
  }

  /** Runs any operation, after the writes that were requested before it. */
  step(name, fields) {
    this.#open();
    try {
      return this.read(name, fields);
    } finally {
      this.#changed();
    }
  }

  /** Like `step`, and resolves once it is durable and `onMembership` has run. */
  async write(name, fields) {
    const result = this.step(name, fields);
    await this.#disk.kept();
    return result;
  }

  /** Chooses the replica for a request: see `sdk/wasm/src/spaces/routing.rs`. */
  route(method, request) {
    return this.#json((replica) => replica.route(method, request));
  }

  /** Makes an open replica available as one of this identity's spaces. */
  attachSpace(space) {
    this.#open().attachSpace(space.#open());
  }

  #json(call) {
    try {
      return JSON.parse(call(this.#replica ?? this.#open()));
    } catch (error) {
      throw told(error);
    }
  }

  /** The replica, with everything written that was asked for so far. */
  #open() {
    this.#requests.flush();
    if (this.#replica) return this.#replica;
    throw closed();
  }

  /** The disk lost what it had taken: only what it still has counts. */
  #readAgain(error) {
    if (!this.#replica) return;
    this.#replica.readAgain();
    this.#changed();
    this.refused(told(error));
  }

  /** How this device stands to the others, as JSON. */
  async standing() {
    return this.#standing(this.#open());
  }

  /** The replica knows of connections that there are, and this of those that there may be soon. */
  #standing(replica) {
    const { connected, ...rest } = JSON.parse(replica.standing());
    const mayAnswer = [...this.#connections.values()].some(({ isHopeful }) => isHopeful);
    const connecting = mayAnswer && !connected && !rest.removed;
    return JSON.stringify({ connected, connecting, ...rest });
  }

  /** Calls `hear` with how this device stands, now and after each change; returns what ends it. */
  watchStanding(hear, keepsAlive = true) {
    this.#requests.flush();
    const listener = { hear, keepsAlive, last: undefined };
    this.#standings.add(listener);
    this.#awaitOthers();
    this.#tellStandings();
    return () => {
      if (this.#standings.delete(listener)) this.#awaitOthers();
    };
  }

  #tellStandings() {
    if (this.#standings.size === 0 || !this.#replica) return;
    const standing = this.#standing(this.#replica);
    for (const one of this.#standings) {
      if (one.last === standing) continue;
      one.last = standing;
      soon(() => this.#standings.has(one) && one.hear(JSON.parse(standing)));
    }
  }

  /** Keeps devices connected, each by all addresses that are known of it. */
  #reach(peers) {
    this.#peers.push(...peers);
    if (!this.#isOnline) return;
    for (const { address, device } of peers) {
      const connection = this.#connections.get(device);
      if (connection) connection.add(address);
      else this.#connections.set(device, this.#connect(device, address));
    }
  }

  #connect(device, address) {
    const line = this.line((replica) => replica.dial(device));
    const closed = (socket, code) => {
      line.closed(socket);
      const protocol = otherProtocol(code);
      if (protocol) this.#take((replica) => replica.refusedBy(device, protocol));
      this.#forgetIfReplaced(device);
    };
    const told = { ...line, closed, despaired: () => this.#tellStandings() };
    return new Connection([address], told, { isAwaited: this.#isAwaited });
  }

  /**
   * Stops dialling a removed device, such as the host before a move. Its successor may answer at its
   * address, so another connection must be working.
   */
  #forgetIfReplaced(device) {
    const hasOther = [...this.#connections].some(([other, { openAddress }]) => other !== device && openAddress);
    if (!hasOther || !this.#replica?.isReplaced(device)) return;
    const connection = this.#connections.get(device);
    this.#connections.delete(device);
    connection?.close();
    this.#peers = this.#peers.filter((peer) => peer.device !== device);
    // If that is not stored, it is forgotten again after the next start.
    (async () => this.#disk.keepNote('peers', JSON.stringify(this.#peers)))().catch(() => {});
  }

  /** Has connections to others, or none until it is told otherwise. */
  setOnline(isOnline) {
    if (!this.#replica || this.#isOnline === isOnline) return;
    this.#isOnline = isOnline;
    if (isOnline) this.#reach(this.#peers.splice(0));
    else this.#leaveOthers();
    this.#tellStandings();
  }

  #leaveOthers() {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
    // A socket may take its time to close, and nothing that it says meanwhile counts.
    for (const link of [...this.#links.keys()]) this.#hangUp(link);
  }

  /** Devices say where they and others are reached, which may have changed since this one joined. */
  async #learn() {
    const told = this.#replica.addresses();
    if (told) await this.addPeers(JSON.parse(told));
  }

  /** The known addresses with their devices, starting with those that are connected. */
  get peers() {
    const isOpen = ({ device, address }) => this.#connections.get(device)?.openAddress === address;
    return [...this.#peers].sort((a, b) => isOpen(b) - isOpen(a));
  }

  /** The WebSocket addresses of a device. */
  addressesOf(device) {
    return this.#peers.filter((peer) => peer.device === device).map(({ address }) => address);
  }

  /** Stores and dials pairs of a device and an address. */
  async addPeers(pairs) {
    const isKnown = ([device, address]) => {
      return this.#peers.some((peer) => peer.device === device && peer.address === address);
    };
    const news = pairs.filter((one) => !isKnown(one));
    if (news.length === 0) return;
    this.#reach(news.map(([device, address]) => ({ address, device })));
    const newer = ({ device }, at) => this.#peers.slice(at + 1).filter((peer) => peer.device === device);
    this.#peers = this.#peers.filter((peer, at) => newer(peer, at).length < ADDRESSES_MAX);
    await this.#disk.keepNote('peers', JSON.stringify(this.#peers));
  }

  /** What connections are told: `begin` gives the number of one that was opened. */
  line(begin) {
    return {
      opened: (socket) => this.#take((replica) => this.#links.set(begin(replica), socket)),
      heard: (socket, bytes) => {
        this.#take((replica) => replica.hear(this.#linkOf(socket), bytes));
        if (bytes.length > LONG_BYTES) this.downloaded();
      },
      closed: (socket) => this.#hangUp(this.#linkOf(socket)),
    };
  }

  #hangUp(link) {
    if (this.#links.delete(link)) this.#take((replica) => replica.hangUp(link));
  }

  /** Tells the replica what happened to a connection. */
  #take(step) {
    if (!this.#replica) return;
    try {
      step(this.#replica);
    } catch (error) {
      // Where the disk refuses, whoever writes is told, and the other side says it again. It comes as a text.
      if (typeof error !== 'string') console.error(error);
    }
    this.#changed();
    // Only the index records that a peer has acknowledged an upload.
    this.#rest();
  }

  /** The identity's public genesis record, as a JSON response. */
  async genesis() {
    return JSON.stringify({ ok: true, data: [...(await this.#disk.identity()).genesis] });
  }

  /** Where it lies. */
  get disk() {
    return this.#disk;
  }

  /** The name under which others dial this device. */
  get device() {
    return this.#open().device();
  }

  /** Lets a new device in: what is to be stored there. */
  async admit(name) {
    const { genesis, keys, records } = this.#open().twin(name);
    this.#changed();
    await this.#disk.kept();
    return { genesis, keys, records, device: this.device };
  }

  /** Makes another device of the identity on an empty disk, and opens it. */
  async twin(disk, name) {
    const { genesis, keys, records } = await this.admit(name);
    await disk.keepIdentity(genesis, keys);
    const pod = await Pod.open(disk);
    pod.#replica.admitted(records);
    return pod;
  }

  #linkOf(socket) {
    for (const [link, other] of this.#links) if (other === socket) return link;
    return 0;
  }

  /** Passes on whatever the replica has to say after a step. */
  #changed() {
    this.#poll();
    this.#tell();
    this.#send();
    // Whatever is not kept is told again.
    this.#learn().catch(() => {});
    this.#tellStandings();
    this.#disk.blocks?.trimSoon();
    this.#notify('onMembership', this.#replica.membershipRevision());
    this.#notify('onPresence', this.#replica.presenceRevision());
  }

  #notify(hook, revision) {
    if (this.#revisions[hook] !== revision) soon(() => this.#replica && this[hook]());
    this.#revisions[hook] = revision;
  }

  /** The replica is on the stack, so it can only be called later. */
  #wake() {
    if (!this.#isWoken) soon(() => this.#isWoken && this.#replica && this.#changed());
    this.#isWoken = true;
  }

  /** Advances the replica's futures: see `Browser::poll` in `sdk/wasm/src/browser.rs`. */
  #poll() {
    const messages = this.#replica.poll();
    this.#isWoken = false;
    if (!messages) return;
    let refused;
    for (const { id, request, response, wrote } of JSON.parse(messages)) {
      if (request) this.#perform(id, request);
      else if (!response) this.#running.get(id)?.abort();
      else if (!wrote) this.#awaits.get(id)?.(response);
      else this.#awaits.get(id)?.((refused ??= this.#disk.flush().catch(refusal)).then((why) => why ?? response));
    }
  }

  /** Runs an operation and passes its result to the future that requested it. */
  async #perform(id, request) {
    const controller = new AbortController();
    this.#running.set(id, controller);
    controller.signal.addEventListener('abort', () => this.#running.delete(id));
    let result;
    try {
      result = [true, JSON.stringify((await this.operations[request.op](request, controller.signal)) ?? null)];
    } catch (error) {
      const { hint, ...rest } = errorJson(error);
      result = [false, JSON.stringify({ ...rest, try: hint, exit: 1 })];
    }
    if (this.#running.delete(id)) this.#replica?.respond(id, ...result);
  }

  /** Resolves with the response to a request that waits, or as soon as the disk has `refused` its write. */
  #await(id, refused) {
    return new Promise((resolve) => {
      const answer = (response) => {
        this.#awaits.delete(id);
        resolve(refused.then((why) => why ?? response));
      };
      this.#awaits.set(id, answer);
      refused.then((why) => {
        if (!why) return;
        this.#replica?.cancel(id);
        answer(why);
      });
    });
  }

  /** Sends what other devices are to hear, once what it says is durable here. */
  async #send() {
    const messages = [];
    for (let one; (one = this.#replica.outgoing()); one.free()) {
      messages.push({ link: one.link, bytes: one.bytes });
    }
    if (messages.length === 0) return;
    const isKept = await this.#disk.settled();
    for (const { link, bytes } of messages) {
      const socket = this.#links.get(link);
      if (!bytes || !isKept) socket?.close();
      else if (socket?.readyState === OPEN) socket.send(bytes);
    }
  }

  /** Tells listeners what changed, once that will not be taken back. */
  async #tell() {
    const news = this.#replica.news();
    if (!news) return;
    await this.#disk.settled();
    for (const [id, event] of parse(news)) {
      // A listener that fails keeps no other from hearing.
      soon(() => this.#listeners.get(id)?.(event));
    }
  }

  /** Has the disk keep the index from time to time, so that opening need not read the whole log. */
  #saveIndex(rests) {
    const save = async () => {
      if (!this.#disk.savesIndex || !this.#replica.snapshotIndex(rests)) return;
      // Once the replica is closed, the next chunk throws, and the previous index stays.
      if (!(await this.#disk.settled())) return;
      await this.#disk.saveIndex(() => this.#replica.indexChunk());
      this.#replica.indexSaved();
    };
    return (this.#saving = this.#saving.then(save).catch(() => {}));
  }

  /** Compacts texts and saves the index at rest: a page ends without a word. */
  #rest() {
    if (this.#willRest || !this.#disk.savesIndex) return;
    this.#willRest = true;
    const turn = () => {
      const rest = this.#askedAt + REST_MS - performance.now();
      if (rest > 0) return later(turn, rest);
      if (this.#build(0, true)) return later(turn);
      this.#willRest = false;
      return this.#saveIndex(true);
    };
    later(turn, REST_MS);
  }

  /** Has the replica build indexes between other work. */
  #idle() {
    this.#rest();
    if (this.#idling) {
      // A program that never pauses leaves no turn: what is slow for want of an index builds some of it.
      if (this.#askedMs > SLOW_MS) this.#build(BUILD_BEHIND_MS_MAX);
      return;
    }
    this.#idling = true;
    const turn = () => {
      this.#idling = this.#build(BUILD_MS_MAX);
      if (this.#idling) later(turn);
      else this.#saveIndex(false);
    };
    later(turn);
  }

  /** Builds for as long as the last request took, `most` milliseconds at most; `true`: there is more. */
  #build(most, rests) {
    const until = performance.now() + Math.min(this.#askedMs, most);
    try {
      while (this.#replica?.idle(rests)) if (performance.now() >= until) return true;
    } catch {
      // Whoever writes next is told that the disk refuses; queries go on without the index.
    }
    return false;
  }
}

/** Where other devices were reached. Without that the documents are here all the same. */
async function peersOf(disk) {
  const noted = await disk.note('peers');
  try {
    return JSON.parse(noted ?? '[]');
  } catch {
    console.error('Rhizome: cannot sync: the saved peer addresses are corrupt. Link this device again.');
    return [];
  }
}

/** Soon, without keeping a program alive for it. */
function later(turn, ms = 0) {
  setTimeout(turn, ms).unref?.();
}

// An instance: one app's documents, with the life that Firestore's client gives them.

import { shared } from '../copies.js';
import { during } from '../during.js';
import { opaque } from '../opaque.js';
import { isNode } from '../platform.js';
import { verdict } from '../verdict.js';
import { Absences } from './absences.js';
import { getApps } from './app.js';
import { Commits } from './commits.js';
import { endWithApp } from './deletion.js';
import { FirestoreError, mustBe, reworded } from './error.js';
import { enterSpace, leave, reconsider, share } from './pods.js';
import { realApps } from './real-apps.js';
import { isSameData } from './same.js';
import { ServerTimestamps, stampedFields } from './server-timestamps.js';
import { Standing } from './standing.js';

const DEFAULT_DATABASE = '(default)';

/** What the app is called that has no other name. */
const DEFAULT_APP = '[DEFAULT]';

/** The storage of whoever chose none: data that nobody else has must not be gone with a page. */
const STORAGE = 'rhizome-data';

/**
 * Where that is. Tests of an app run in several programs at once, and each begins without data: there it is
 * memory, as it is for Firestore's client.
 */
const usual = () => (isNode && globalThis.process.env.NODE_ENV === 'test' ? undefined : STORAGE);

const storageOf = ({ localCache }) => (localCache ? localCache.storage : usual());

const WRITE_ACKS = [undefined, 'committed', 'local'];

const instances = new Map();

/** By app, the settings of its last terminated instance. */
const lastSettings = new WeakMap();

/** Instances that `auth` or `storage` created before the app asked for one. */
const implicit = new WeakSet();

/** The documents of one project and database, for one app. */
export class Firestore {
  static {
    opaque(this);
    shared(this, 'Firestore');
  }

  type = 'firestore';
  _isOnline = true;
  _settings;
  /** What must hear that the network came or went, or that all listeners are up to date. */
  _listeners = new Set();
  _inSync = new Set();
  /** The members of `_inSync` whose call is scheduled. */
  _inSyncDue = new Set();
  /** The listeners with `source: 'cache'`. */
  _cacheListeners = new Set();
  _absences = new Absences();
  #writes = new Set();
  /** Reads the fields of its documents. */
  _read;
  /** How many writes are under way to each document. */
  #changing = new Map();
  _serverTimestamps = new ServerTimestamps((path) => this._get(path));
  #pod;
  #commits;
  /** As `#commits`, but Node goes on for it whatever `writeAck` says. */
  #pendingWrites;
  #standing;
  /** The network is being switched on or off. */
  #switching;
  #ended;

  constructor(app, databaseId, settings) {
    this.app = app;
    this._databaseId = { projectId: app.options?.projectId ?? 'default', database: databaseId };
    this._settings = settings;
    this._storage = storageOf(settings);
  }

  /** In which application of the pod the documents lie. */
  get _namespace() {
    const { projectId, database } = this._databaseId;
    return `firestore/${projectId}/${database}`;
  }

  /** Itself, unless it has ended: whoever wants more hears that at once, not of a promise that nobody looks at. */
  get _living() {
    if (!this.#ended) return this;
    throw new FirestoreError('failed-precondition', 'this Firestore instance has already been terminated');
  }

  /** The pod, which is opened when it is first needed. */
  _open() {
    if (!this._living.#pod) {
      const identity = share(this._storage, this);
      const opened = this._settings.space === undefined ? identity : identity.then((pod) => enterSpace(pod, this._settings));
      this.#pod = opened.then((pod) => {
        this.#standing = new Standing(pod);
        const barrier = async () => this._barrier();
        this.#commits = new Commits(this.#standing, barrier, this._settings.writeAck !== 'local');
        this.#pendingWrites = new Commits(this.#standing, barrier);
        return pod;
      });
      this.#pod.catch(() => (this.#pod = undefined));
    }
    return this.#pod;
  }

  /** Asks the pod; `members` are those of the request, as JSON. */
  _ask(method, members) {
    return this._askOf(this._namespace, method, members);
  }

  /** Asks the pod for what lies in an application. */
  _askOf(app, method, members) {
    return this._living.#once((pod) => pod.ask(method, `{"app":${JSON.stringify(app)},${members}}`));
  }

  /** A document as the pod tells it, at a level: what is known here, or what is confirmed. */
  async _get(path, level = 'local') {
    try {
      return (await this._ask('data.get', `"path":${JSON.stringify(path)},"level":"${level}"`)).document;
    } catch (error) {
      if (error.code === 'not-found') return undefined;
      throw error;
    }
  }

  /** Whether this device knows the document, if only as deleted. */
  _hasHistory(path) {
    return this._ask('data.history', `"path":${JSON.stringify(path)},"limit":1`).then(() => true, () => false);
  }

  /** Takes a place in the order, behind all that was written here or confirmed anywhere. */
  _barrier() {
    return this._ask('data.batch', '"ops":[],"reads":[]');
  }

  /** Whether nothing newer is known elsewhere, and whether that cannot be known now. */
  async _standing() {
    await this.#switching;
    const standing = await this.#once(() => this.#standing.look());
    return this._isOnline ? standing : { ...standing, isOffline: true };
  }

  /** Waits until nothing newer is known elsewhere, or that cannot be known. */
  _caughtUp() {
    return this.#once(() => this.#standing.caughtUp());
  }

  /** Does something once the pod is open. */
  async #once(isOpen) {
    try {
      return await isOpen(await this._open());
    } catch (error) {
      throw reworded(error);
    }
  }

  /** Writes documents, and resolves as `writeAck` says. If it fails and nobody waits for it, the program hears. */
  _write(method, members, paths) {
    const [stamped, ask] = [stampedFields(method, members), () => this._ask(method, members)];
    const { written, release } =
      stamped.size > 0 ? this._living._serverTimestamps.track(stamped, ask) : { written: ask() };
    const durable = this.#durable(written, paths);
    const isLocal = this._settings.writeAck === 'local';
    if (isLocal && !release) return durable.then(() => {});
    const committed = durable.then((answer) => this.#committed(answer));
    const over = () => {
      release();
      this._tellMetadata();
    };
    if (release) committed.then(over, over);
    return (isLocal ? durable : committed).then(() => {});
  }

  /** Keeps a write in mind until it is on the disk and listeners have heard of it. */
  #durable(written, paths) {
    const write = written.finally(() => this._serverTimestamps.known());
    this.#writes.add(write);
    this.#count(paths, 1);
    return write.finally(() => {
      this.#writes.delete(write);
      this.#count(paths, -1);
      this._tellMetadata();
    });
  }

  /** Waits until a write has its place in the order, and fails if it was rejected there. */
  async #committed({ durability, receipt }) {
    if (durability === 'committed') return;
    try {
      await this.#once(async (pod) => {
        // The verdict tells what the removal of this device means for this write.
        await this.#commits.wait().catch((error) => error.code === 'permission-denied' || Promise.reject(error));
        if (this._settings.writeAck !== 'local') await verdict(pod, this._namespace, receipt);
      });
    } catch (error) {
      if (!this.#ended && error.code !== 'cancelled') throw error;
      // It has not failed: the next instance sends it. Firestore's client leaves the promise open, too.
      await new Promise(() => {});
    }
  }

  #count(paths, by) {
    for (const path of paths) {
      const writes = (this.#changing.get(path) ?? 0) + by;
      if (writes > 0) this.#changing.set(path, writes);
      else this.#changing.delete(path);
    }
  }

  /** Whether a write to a document is under way. */
  _isChanging(path) {
    return this.#changing.has(path);
  }

  _tellMetadata() {
    for (const listener of this._listeners) listener.metadataChanged();
  }

  /** Waits until the other devices confirmed what was written so far, by whichever page or program. */
  async _written() {
    await Promise.allSettled(this.#writes);
    await this.#once(async () => {
      if (!(await this.#standing.hasSettled())) await this.#pendingWrites.wait();
    });
  }

  /** For what only those that decide can say: waits for them while they may still answer. */
  async _needOthers(what) {
    await this.#switching;
    if (this._isOnline) await this.#once(() => this.#standing.connected());
    if (!(await this._standing()).isOffline) return;
    throw new FirestoreError('unavailable', `cannot ${what}: the client is offline`);
  }

  /** Whether it hears from others, and they from it. */
  async _setOnline(isOnline) {
    const opening = this._open();
    if (this._isOnline === isOnline) return;
    this._isOnline = isOnline;
    this._tellMetadata();
    const switched = this.#once(async () => {
      await opening;
      await reconsider(this._storage);
      this.#standing.doubt();
    });
    this.#switching = switched.catch(() => {});
    return switched;
  }

  /** Ends it, and lets go of everything. */
  async _terminate() {
    if (this.#ended) return this.#ended;
    const opening = this.#pod;
    this.#ended = (async () => {
      for (const listener of this._listeners) listener.abort();
      this._inSync.clear();
      lastSettings.set(this.app, this._settings);
      this.#standing?.end(new FirestoreError('cancelled', 'the Firestore instance was terminated during the request'));
      const { database } = this._databaseId;
      if (known(this.app, database) === this) instances.get(this.app).delete(database);
      if (!opening) return;
      // Whatever was written before this is written, though nobody waited for it.
      await opening.catch(() => {});
      await leave(this._storage, this);
    })();
    return this.#ended;
  }

  /** Ends it and begins anew, as Firestore's own tests do. */
  async _restart() {
    await this._terminate();
    this.#ended = undefined;
    this.#pod = undefined;
    this._isOnline = true;
    keep(this);
  }

  toJSON() {
    return { app: this.app, databaseId: this._databaseId, settings: this._settings };
  }
}

export function asFirestore(given) {
  if (given instanceof Firestore) return given;
  throw mustBe('firestore', 'a Firestore instance', given);
}

/** Runs the public function `name` on an instance that is not terminated. */
export const withLiving = (name, db, action) => during(name, () => action(asFirestore(db)._living));

const known = (app, databaseId) => instances.get(app)?.get(databaseId);

function keep(db) {
  const { app } = db;
  if (!instances.has(app)) {
    instances.set(app, new Map());
    endWithApp(app, () => endInstances(app));
  }
  instances.get(app).set(db._databaseId.database, db);
}

async function endInstances(app) {
  const all = [...(instances.get(app)?.values() ?? [])];
  // Nobody may ask a deleted app of Firebase for anything, not even for its name.
  instances.delete(app);
  await Promise.all(all.map(terminate));
}

/** An instance with settings, which must be those of an earlier one of its app and database. */
export function initializeFirestore(app, settings = {}, databaseId = DEFAULT_DATABASE) {
  if (Object(app) !== app) throw mustBe('initializeFirestore(): app', 'a FirebaseApp', app);
  if (settings === null) throw mustBe('initializeFirestore(): settings', 'an object', settings);
  if (!WRITE_ACKS.includes(settings.writeAck)) {
    throw mustBe('initializeFirestore(): writeAck', "'committed' or 'local'", settings.writeAck);
  }
  for (const name of ['space', 'memberName']) {
    const { [name]: value = name } = settings;
    if (typeof value !== 'string' || !value) throw mustBe(`initializeFirestore(): ${name}`, 'a non-empty string', value);
  }
  const earlier = known(app, databaseId);
  if (implicit.has(earlier)) return adopt(earlier, settings);
  const plain = (given) => JSON.parse(JSON.stringify(given));
  if (earlier && isSameData(plain(earlier._settings), plain(settings))) return earlier;
  if (earlier) {
    const message = `initializeFirestore(): database ${databaseId} is already initialized with other settings; use getFirestore()`;
    throw new FirestoreError('failed-precondition', message);
  }
  const db = new Firestore(app, databaseId, settings);
  keep(db);
  return db;
}

/** Gives an implicit instance the app's settings. Its storage cannot change: it may hold files already. */
function adopt(db, settings) {
  if (db._storage !== storageOf(settings) || db._settings.space !== settings.space) {
    const message = 'initializeFirestore(): cannot change localCache or space after auth or storage was used; call it before them';
    throw new FirestoreError('failed-precondition', message);
  }
  implicit.delete(db);
  db._settings = settings;
  return db;
}

/** The apps that have an instance that is not terminated. */
export const openApps = () => [...instances.keys()].filter((app) => instances.get(app).size > 0);

/** The instance whose pod holds the records of `auth` and `storage`. */
export function instanceOf(app) {
  const existing = known(app, DEFAULT_DATABASE) ?? instances.get(app)?.values().next().value;
  if (existing) return existing;
  const db = initializeFirestore(app, lastSettings.get(app));
  implicit.add(db);
  return db;
}

/** The instance of an app, which is made if it is missing. */
export function getFirestore(given, database) {
  const [app, databaseId] = typeof given === 'string' ? [undefined, given] : [given, database];
  const owner = app ?? defaultApp('getFirestore');
  const name = databaseId ?? DEFAULT_DATABASE;
  return known(owner, name) ?? initializeFirestore(owner, {}, name);
}

/** The default app of this package or of the real `firebase/app`. `caller` is named in the error. */
export function defaultApp(caller) {
  const isDefault = (app) => app.name === DEFAULT_APP;
  const app = [...getApps(), ...instances.keys()].find(isDefault) ?? realApps().find(isDefault);
  if (app) return app;
  const message = `${caller}(): cannot find the default app; call initializeApp() and pass its result to ${caller}(app)`;
  throw new FirestoreError('failed-precondition', message);
}

export const terminate = (db) => during('terminate', () => asFirestore(db))._terminate();

export const enableNetwork = (db) => withLiving('enableNetwork', db, () => db._setOnline(true));
export const disableNetwork = (db) => withLiving('disableNetwork', db, () => db._setOnline(false));
export const waitForPendingWrites = (db) => withLiving('waitForPendingWrites', db, () => db._written());

/** Documents in memory, gone with the last instance that has them. */
export const memoryLocalCache = () => ({ kind: 'memory', storage: undefined });

/** Documents that stay: in a browser's storage, in Node in a folder, which `folder` may name. */
export function persistentLocalCache({ folder = usual() } = {}) {
  if (folder === '' || !['string', 'undefined'].includes(typeof folder)) {
    throw mustBe('persistentLocalCache(): folder', 'a non-empty string', folder);
  }
  return { kind: 'persistent', storage: folder };
}

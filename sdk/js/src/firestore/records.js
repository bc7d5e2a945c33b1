// The private documents of the `auth` and `storage` entries. They are in the same pod as the app's
// Firestore data, under an application name that Firestore queries cannot see.

import { encode, TAGS, decodeFields } from '../values.js';
import { instanceOf } from './instance.js';

/** @typedef {{ op: 'set' | 'create' | 'update' | 'delete', path: string, fields?: object }} Write */

const ARRIVAL_MS = 5_000;
const POLL_MS = 100;

export class Records {
  #app;
  #isPersonal;

  /**
   * @param {import('./app.js').FirebaseApp} app
   * @param {'auth' | 'storage'} service
   */
  constructor(app, service) {
    this.db = instanceOf(app);
    this.#app = `firebase-${service}/${this.db._databaseId.projectId}`;
    this.#isPersonal = service === 'auth';
  }

  /** In a space, files are shared, but the profile stays in the member's identity. */
  async #backend() {
    const backend = await this.db._open();
    return (this.#isPersonal && backend.identity) || backend;
  }

  /** @param {string} method @param {string} fields JSON members */
  async #ask(method, fields) {
    if (!this.#isPersonal || !this.db._settings.space) return this.db._askOf(this.#app, method, fields);
    return (await this.#backend()).ask(method, `{"app":${JSON.stringify(this.#app)},${fields}}`);
  }

  /** The user as the space's other members know them. The identity id must not appear in a space. */
  async member() {
    const { identity, space } = await this.db._open();
    if (!space) return undefined;
    /** @type {{ member: string, members: { me: boolean, name: string }[] }} */
    const info = await identity.ask('space.show', JSON.stringify({ space }));
    return { uid: info.member, displayName: info.members.find(({ me }) => me)?.name ?? null };
  }

  /** Waits for changes from other devices, unless they are unreachable. */
  async catchUp() {
    const { isCurrent, isOffline } = await this.db._standing();
    if (!isCurrent && !isOffline) await this.db._caughtUp();
  }

  /**
   * @param {string} path
   * @returns {Promise<unknown>} the fields, or `undefined` if there is no such document
   */
  async get(path) {
    const document = await this.document(path);
    return document && decodeFields(document.fields, TAGS);
  }

  /**
   * @param {string} path
   * @returns {Promise<{ fields: object, created_ms?: number } | undefined>} with encoded fields
   */
  async document(path) {
    try {
      return (await this.#ask('data.get', `"path":${JSON.stringify(path)}`)).document;
    } catch (error) {
      if (Object(error).code === 'not-found') return undefined;
      throw error;
    }
  }

  /**
   * Waits a few seconds for a missing document, unless the device is offline. Records sync
   * separately from the app's documents, so one that refers to a record can arrive first.
   *
   * @param {string} path
   */
  async awaitArrival(path) {
    const deadline = performance.now() + ARRIVAL_MS;
    while (!(await this.get(path)) && performance.now() < deadline) {
      if (!(await (await this.db._open()).status()).connected) return;
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  /**
   * @param {string} collection
   * @returns {Promise<unknown[]>} the fields of each document
   */
  async list(collection) {
    /** @type {{ documents: { fields: object }[] }} */
    const { documents } = await this.#ask('data.query', `"collection":${JSON.stringify(collection)}`);
    return documents.map(({ fields }) => decodeFields(fields, TAGS));
  }

  /**
   * Applies the writes atomically. Resolves when they are durable on this device.
   *
   * @param {Write[]} writes
   */
  async write(writes) {
    if (writes.length > 0) await this.#ask('data.batch', `"ops":${encode(writes)}`);
  }

  /**
   * Calls `changed` with the document's fields whenever it changes, until the pod closes.
   *
   * @param {string} path
   * @param {(fields: unknown) => void} changed
   * @param {(error: { code: string }) => void} failed
   * @returns {Promise<() => void>} the unsubscribe function
   */
  async watch(path, changed, failed) {
    /** @param {{ changes: { fields: object }[] }} event */
    const receive = ({ changes }) => changes.forEach(({ fields }) => changed(decodeFields(fields, TAGS)));
    return (await this.#backend()).watch(JSON.stringify({ app: this.#app, path }), receive, failed);
  }
}

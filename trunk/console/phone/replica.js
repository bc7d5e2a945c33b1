// The app's replica, which all its tabs share. This is the only module that uses the SDK.

/** @import { Invitation, Status as SyncState } from '../../../sdk/js/src/index.js' */
/** @import { Account, SignInOptions } from '../../../sdk/js/src/account/index.js' */
import { accountOf, loadAccount } from '../../../sdk/js/src/account/lazy.js';
import { downloadAttachment, uploadAttachment } from '../../../sdk/js/src/attachments.js';
import { announceSignOut, withdrawSignOut } from '../../../sdk/js/src/erase.js';
import { cacheLimit } from '../../../sdk/js/src/disks/blocks.js';
import { RhizomeError } from '../../../sdk/js/src/error.js';
import { OpenPod } from '../../../sdk/js/src/open-pod.js';
import { erase, openSeat } from '../../../sdk/js/src/platform/browser.js';
import { TAGS, decode, encode } from '../../../sdk/js/src/values.js';
import { init } from '../../../sdk/js/src/wasm.js';
import { setWorkerUrl } from '../../../sdk/js/src/worker/remote.js';
import { PodError } from '../app/model/error.js';
import { parseExact } from '../app/model/values.js';
import { eraseDrafts } from '../app/notes/editing/drafts.ts';
import { rethrowPlain } from './account/errors.ts';
import { scriptUrl } from './scripts.js';

export { requestPersistentStorage } from '../../../sdk/js/src/platform/persistence.js';

const POD = 'console';

const CHECKPOINT_POLL_MS = 1500;
const CHECKPOINT_STALLED_POLLS_MAX = 20;

/** The key in `localStorage` of the identity's name, which the replica does not store. */
const IDENTITY_NAME = 'rhizome-identity-name';

/** The key of the link with which an interrupted sign-up can be repeated. */
const SIGNUP_LINK = 'rhizome-signup-link';

// The app keeps the files that the user opens in a cache of its own, which honours "Keep offline".
cacheLimit.bytes = 50e6;

setWorkerUrl(() => scriptUrl('rhizome_worker.js'));

const loadModule = () => init(new URL('rhizome_wasm_bg.wasm', document.baseURI));

/** @param {Invitation | { enroll: () => Promise<object> }} [invitation] */
async function open(invitation) {
  await loadModule();
  return openSeat(POD, invitation);
}

export class Replica {
  #seat;

  /** @param {Awaited<ReturnType<typeof open>>} seat */
  constructor(seat) {
    this.#seat = seat;
  }

  /** Resolves with `undefined` if this browser was never linked. */
  static async openLinked() {
    if (!(await indexedDB.databases()).some(({ name }) => name === `rhizome/${POD}`)) return undefined;
    const replica = new Replica(await open());
    // After a failed attempt to link, opening creates an empty identity without other devices.
    const { devices, events } = await replica.ask('replica.overview');
    if (events > 0 || devices.length > 1 || (await replica.status()).removed) return replica;
    await replica.#seat.close();
    return undefined;
  }

  /** @param {Invitation} invitation */
  static async link(invitation) {
    /** @param {string} name */
    const onApproved = (name) => {
      localStorage.setItem(IDENTITY_NAME, name);
      invitation.onApproved?.(name);
    };
    const seat = await open({ ...invitation, onApproved }).catch((error) => {
      if (error.id === 'RZ-0108') rethrowPlain(error);
      throw error;
    });
    const replica = new Replica(seat);
    await replica.#awaitCheckpoint();
    return replica;
  }

  close() {
    return this.#seat.close();
  }

  /**
   * Joins a space with a new identity that has only this device.
   * @param {{ link: string, member_name: string }} request
   */
  static async joinAsGuest(request) {
    const replica = new Replica(await open());
    localStorage.setItem(IDENTITY_NAME, request.member_name);
    try {
      await replica.ask('space.join', JSON.stringify(request));
    } finally {
      await replica.#seat.close();
    }
  }

  /** @param {string} link @param {string} name @param {Replica} [existing] */
  static async signUp(link, name, existing) {
    const replica = existing ?? new Replica(await open());
    replica.identityName = name;
    localStorage.setItem(SIGNUP_LINK, link);
    try {
      await replica.account.signUp(link);
    } finally {
      if (!existing) await replica.#seat.close();
    }
  }

  /** @param {SignInOptions} options @param {string} name */
  static async signIn(options, name) {
    await loadModule();
    /** @type {Awaited<ReturnType<typeof open>>[]} */
    const seats = [];
    const signingIn = (await loadAccount()).signIn(options, async (invitation) => {
      seats.push(await open(invitation));
      localStorage.setItem(IDENTITY_NAME, name);
      return new OpenPod(seats[0]);
    });
    await signingIn.catch(rethrowPlain);
    return new Replica(seats[0]);
  }

  /** @returns {Account} */
  get account() {
    const methods = Object.entries(accountOf(new OpenPod(this.#seat))).map(([name, method]) => [
      name,
      (/** @type {unknown[]} */ ...values) => method(...values).catch(rethrowPlain),
    ]);
    return Object.fromEntries(methods);
  }

  async maySignUp() {
    const { hosted, kit } = await this.account.status();
    return !hosted && kit === 'unconfirmed';
  }

  get signupLink() {
    return localStorage.getItem(SIGNUP_LINK) ?? undefined;
  }

  async forgetHistory() {
    await (await loadAccount()).forgetHistory(new OpenPod(this.#seat)).catch(rethrowPlain);
  }

  /** A host offers its checkpoint on the first connection, and a short history can overtake it. */
  async #awaitCheckpoint() {
    for (let [stalled, before] = [0, 0]; stalled < CHECKPOINT_STALLED_POLLS_MAX; ) {
      await new Promise((resolve) => setTimeout(resolve, CHECKPOINT_POLL_MS));
      const { checkpoint_blocks: missing } = await this.ask('replica.overview');
      if (!missing) return;
      [stalled, before] = [missing === before ? stalled + 1 : 0, missing];
    }
  }

  get identityName() {
    return localStorage.getItem(IDENTITY_NAME) ?? 'Rhizome';
  }

  set identityName(name) {
    localStorage.setItem(IDENTITY_NAME, name);
  }

  /**
   * Unlike the SDK's own parser, this keeps `1.0` a double, so that edits preserve number types.
   * @param {string} method
   * @param {(warning: string) => void} [onWarning]
   */
  async ask(method, request = '{}', onWarning = undefined) {
    const { data, error, warnings = [] } = parseExact(await this.#seat.ask(method, request));
    if (error) throw new PodError(error);
    for (const warning of warnings) onWarning?.(warning);
    return data;
  }

  /**
   * Runs a subscription until it fails or `signal` aborts.
   * @param {string} method
   * @param {unknown} request
   * @param {(event: never) => void} [onEvent]
   * @param {AbortSignal} [signal]
   * @returns {Promise<never>}
   */
  watch(method, request, onEvent, signal) {
    return new Promise((_, reject) => {
      signal?.throwIfAborted();
      /** @param {object} event */
      const receive = (event) => onEvent?.(/** @type {never} */ (event));
      const stop = this.#seat.watch(JSON.stringify(request), receive, reject, method);
      signal?.addEventListener('abort', () => {
        stop();
        reject(signal.reason);
      });
    });
  }

  /** @returns {Promise<SyncState>} */
  async status() {
    return JSON.parse(await this.#seat.standing());
  }

  /** @param {unknown} reference @param {string} [space] */
  read(reference, space) {
    return downloadAttachment(this.#scope(space), decode(reference, TAGS)).catch((error) => {
      if (error instanceof RhizomeError && error.code === 'unavailable') return undefined;
      throw error;
    });
  }

  /** @param {File} file @param {string} [space] */
  async store(file, space) {
    return { reference: JSON.parse(encode(await uploadAttachment(this.#scope(space), file))) };
  }

  /** @param {string} [space] */
  #scope(space) {
    if (!space) return this;
    /** @param {string} method @param {string} request */
    const ask = (method, request) => this.ask(method, JSON.stringify({ space, ...JSON.parse(request) }));
    return { ask, status: () => ask('replica.status', '{}') };
  }

  /** @param {() => void} listener Called after another tab has erased the replica. */
  onErased(listener) {
    /** @param {{ code: string }} error */
    const fail = (error) => error.code === 'unauthenticated' && listener();
    new OpenPod(this.#seat).watchStatus(() => {}, fail);
  }

  /** Deletes the keys and documents, and ends other tabs. If that fails, the replica stays usable. */
  async erase() {
    await announceSignOut(new OpenPod(this.#seat));
    await this.#seat.close();
    try {
      await erase(POD);
    } catch (error) {
      this.#seat = await open();
      await withdrawSignOut(new OpenPod(this.#seat));
      throw error;
    }
    localStorage.removeItem(IDENTITY_NAME);
    localStorage.removeItem(SIGNUP_LINK);
    eraseDrafts();
  }
}

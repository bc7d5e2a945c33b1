// An open pod, as apps hold it: the way to their documents.

import { accountOf, loadAccount } from './account/lazy.js';
import { nameOf } from './arguments.js';
import { downloadAttachment, streamAttachment, uploadAttachment } from './attachments.js';
import { Database } from './database.js';
import { during } from './during.js';
import { erase } from './erase.js';
import { RhizomeError } from './error.js';
import { Files } from './files/files.js';
import { OpenPod } from './open-pod.js';
import { platform } from './platform.js';
import './platform/preload.js';
import { Spaces } from './spaces/spaces.js';
import { reduce } from './views/reduce.js';

/** An open pod. */
export class Rhizome extends OpenPod {
  #spaces = new Spaces(this);
  #files = new Files(this);
  #account = accountOf(this);
  #storage;

  /** Sign-up, recovery and devices, for users without a native pod. */
  get account() {
    return this.#account;
  }

  /** Files in synced folders. */
  get files() {
    return this.#files;
  }

  /** Documents shared with other people. */
  get spaces() {
    return this.#spaces;
  }

  /**
   * Opens a pod. In Node the name is a folder, which one program at a time has open; in a browser it
   * is one of the site's, which all its tabs share. Without a name it is in memory, and gone with
   * the program.
   */
  static async open(name) {
    return Rhizome.#open(name);
  }

  /**
   * Opens a pod as a device of an identity that exists. `rhizome device link` on another device
   * shows the `code`; `showDigits` gets the six digits that the person types there. `as` is what
   * this device is called, `address` where the other pod is reached, if not on this computer. What
   * the pod held before is there as well when this resolves. Another account's data needs `merge`.
   */
  static async join(name, { code, as, address, showDigits, onApproved, signal, merge }) {
    return Rhizome.#open(name, { code, as, address, showDigits, onApproved, signal, merge });
  }

  /** Opens a pod as a new admin device of an account. A guest's data is carried over. */
  static async signIn(name, options) {
    const open = (invitation) => Rhizome.#open(name, invitation);
    return during('Rhizome.signIn', async () => (await loadAccount()).signIn(options ?? {}, open));
  }

  static async #open(name, linking) {
    const { openSeat, storageOf } = await platform();
    const rhizome = new Rhizome(await openSeat(name, linking));
    if (name !== undefined) rhizome.#storage = storageOf(name);
    return rhizome;
  }

  /** Closes the pod and deletes this device's copy. Without `force`, all data must be synced. */
  async erase(options) {
    await during('erase', () => erase(this, this.#storage, options?.force === true));
    // The name may now be reused, and a second call must not erase that pod.
    this.#storage = undefined;
  }

  /** The documents of an app, named like a domain: `org.example.todo`. */
  connect(app, options) {
    const db = new Database(this, nameOf('connect(): app', app));
    return options?.schema || options?.lenses ? db.withSchema(options.schema, options.lenses) : db;
  }

  /** Folds streams of any apps and spaces into live states. */
  reduce(reducer) {
    return reduce(reducer);
  }

  /** Stores a file on this device, and resolves with a reference to put in a document. */
  uploadAttachment(data, options) {
    return uploadAttachment(this, data, options);
  }

  /** Resolves with an attachment's contents, from this device or a connected one. */
  downloadAttachment(attachment, options) {
    return downloadAttachment(this, attachment, options);
  }

  /** An attachment's contents, or a range of them, fetched as they are read. */
  streamAttachment(attachment, options) {
    return streamAttachment(this, attachment, options);
  }

  /** The number of uploads, private or in a space, that no other device has acknowledged yet. */
  async pendingAttachments() {
    const [own, spaces] = await Promise.all(['attachment.pending', 'space.holdings'].map((method) => this.ask(method, '{}')));
    // A space without a replica on this device has no count.
    return spaces.reduce((sum, { attachments = 0 }) => sum + attachments, own);
  }

  /**
   * Drops all earlier versions of the documents of all apps, on an unlinked device or an account's admin, and resolves with
   * how many bytes that gave back. The documents stay as they are, with their conflicts.
   */
  async forgetHistory() {
    if ((await this.ask('replica.overview', '{}')).may_release) {
      return during('forgetHistory', async () => (await loadAccount()).forgetHistory(this));
    }
    const { needed, freed_bytes: freed } = await this.ask('snapshot.prune', '{"forget":true}');
    if (needed) throw RhizomeError.precondition(`forgetHistory(): ${needed}`);
    return freed;
  }
}

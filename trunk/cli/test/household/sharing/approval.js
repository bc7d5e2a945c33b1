// What the owner has approved for one link or share, by the promises of docs/guide/sharing.md.
// It performs no IO and uses no product code.

import { posix } from 'node:path';

/**
 * @typedef {import('./tree.js').Entry} Entry
 * @typedef {import('./tree.js').Tree} Tree
 * @typedef {import('./tree.js').Version} Version
 * @typedef {{ title: string, photos: Set<Entry> }} Album
 * @typedef {{ file: Entry, version: Version, isDue: boolean, mayLag?: boolean, path?: string }} Item
 */

/**
 * @typedef {object} Terms The first three are the command's flags.
 * @property {boolean} [follow]
 * @property {boolean} [snapshot]
 * @property {string[]} [include]
 * @property {boolean} [lacksNotes] A share of files does not update the notes of a vault.
 */

/** Any approved version of it may be served, or none. @param {Item} item */
const lagging = (item) => ({ ...item, isDue: false, mayLag: true });

/** A file that is deleted and created again looks exactly like an editor's save. @param {Entry} file */
const isReplaced = ({ isDeleted, successors }) => isDeleted && successors.length > 0;

export class Approval {
  /** Whether the pod has cause to stop following, and to ask the owner. */
  mayAsk = false;
  #tree;
  #terms;
  /** @type {'open' | 'frozen' | 'stopped' | 'withdrawn'} */
  #state = 'open';
  /** @type {Item[]} The list that the owner saw, with the changes that were followed since. */
  #items = [];
  /** @type {Map<string, Entry>} Every marker that was ever approved, with its file. */
  #approved = new Map();

  /** @param {Tree} tree */
  constructor(tree) {
    this.#tree = tree;
  }

  /**
   * The owner has seen the source as it is now. `isListed` says which of the files that an embed can
   * mean were in that list.
   * @param {Entry | Album} source @param {Terms} terms @param {(file: Entry) => boolean} isListed
   */
  approve(source, terms = {}, isListed = () => false) {
    this.#terms = { include: [], ...terms };
    [this.source, this.mayAsk, this.#state] = [source, false, 'open'];
    this.#items = this.#isCollection ? this.#members() : [this.#item(source), ...this.#attachments(isListed)];
    this.#record();
    return this;
  }

  /** Takes a change of the tree or the album into account. */
  follow() {
    if (this.#state === 'stopped' || this.#state === 'withdrawn') return;
    const watched = this.#isCollection ? (this.source.lineage ?? []) : this.#items.map(({ file }) => file);
    this.mayAsk ||= watched.some(({ isDeleted, successors }) => isDeleted || successors.length > 0);
    if (this.#state === 'frozen' || this.#terms.snapshot) return;
    if (this.#isCollection) this.#items = this.#members();
    else if (this.#terms.follow) this.#items = this.#items.map((item, at) => this.#followed(item, at === 0));
    this.#record();
  }

  /** A device that knows the link's key was removed. */
  freeze() {
    if (this.#state === 'open') [this.#state, this.mayAsk] = ['frozen', true];
  }

  /** The share ends, and the members keep what they have. */
  stop() {
    this.#items = this.#shown().map((item) => (this.mayAsk ? lagging(item) : item));
    this.#state = 'stopped';
  }

  withdraw() {
    [this.#items, this.#state] = [[], 'withdrawn'];
  }

  get terms() {
    return this.#terms;
  }

  get isFrozen() {
    return this.#state === 'frozen';
  }

  get isStopped() {
    return this.#state === 'stopped';
  }

  get isWithdrawn() {
    return this.#state === 'withdrawn';
  }

  /** The markers that may have left at any time. */
  approved() {
    return [...this.#approved.keys()];
  }

  /** The markers that may be served once all pods are idle. One that asks may lag behind. */
  allowed(isAsking = false) {
    return this.#shown().flatMap(({ file, version, mayLag }) =>
      (mayLag || (this.mayAsk && isAsking) ? this.#everApproved(file) : this.markersOf(version)));
  }

  /** The markers that a later member may find: the approved versions of files that remain. */
  retrievable() {
    return this.#shown().flatMap(({ file }) => this.#everApproved(file));
  }

  /** The items that must be served once all pods are idle. */
  due() {
    return this.#shown().filter(({ isDue }) => isDue);
  }

  /** The markers that leave with a version. @param {Version} version */
  markersOf({ shown, hidden }) {
    const chosen = hidden.filter(([kind]) => this.#terms.include.includes(kind));
    return [shown, ...chosen.map(([, marker]) => marker)];
  }

  get #isCollection() {
    return 'photos' in this.source || this.source.isDirectory;
  }

  #everApproved(file) {
    return this.approved().filter((marker) => this.#approved.get(marker) === file);
  }

  #shown() {
    if (this.#state === 'stopped') return this.#items;
    const isLeftOut = ({ extension }) => this.#terms.lacksNotes && this.#tree.isVault && extension === '.md';
    return this.#remaining().map((item) => (isLeftOut(item.file) ? lagging(item) : item));
  }

  /** The listed items, without those that the owner has taken back since. */
  #remaining() {
    const members = this.#isCollection && new Map(this.#members().map((it) => [it.file, it]));
    return this.#items.flatMap((item) => {
      const { file, version } = item;
      const optional = [{ ...item, isDue: false }];
      if (this.#terms.snapshot) return this.#mayLeave(file) ? [item] : optional;
      if (members) {
        const now = members.get(file);
        if (!now) return isReplaced(file) && file.heirs.some((it) => members.has(it)) ? optional : [];
        return now.version === version && now.path === item.path ? [item] : optional;
      }
      const needed = [file, this.#items[0].file];
      if (needed.some((it) => this.#isGone(it))) return [];
      if (needed.some(isReplaced)) return optional;
      // A note that has become a plain file has no attachments.
      if (file !== this.#items[0].file && !this.#tree.isVault) return optional;
      const isAtHome = (it) => this.#tree.reasonsToWithhold(it).some((why) => !this.#terms.include.includes(why));
      if (!needed.some(isAtHome)) return [item];
      if (needed.every((it) => this.#mayLeave(it))) return optional;
      return this.#terms.follow ? [] : optional;
    });
  }

  /** The edits of an attachment may follow, but need not. */
  #followed(item, isSource) {
    const { file, version } = item;
    if (isSource && isReplaced(file)) return this.#followed({ ...item, file: file.successors[0], isDue: false }, true);
    if (version === file.version || !this.#mayLeave(file)) return item;
    return { ...(isSource ? item : lagging(item)), version: file.version };
  }

  #members() {
    const { source } = this;
    if ('photos' in source) return [...source.photos].filter((it) => this.#mayLeave(it)).map((it) => this.#item(it));
    const files = this.#tree.files.filter((file) => file.isWithin(source) && this.#mayLeave(file));
    return files.map((file) => ({ ...this.#item(file), path: posix.relative(`/${source.path}`, `/${file.path}`) }));
  }

  #attachments(isListed) {
    const { embeds } = this.source.version;
    const chosen = embeds.filter((it) => !it.isCommented || this.#terms.include.includes('comments'));
    return chosen.flatMap(({ name, isCommented }) => {
      const { files, isCertain } = this.#tree.resolve(name);
      const isDue = isCertain && !isCommented && this.#tree.isVault;
      return files.filter((it) => this.#mayLeave(it) && (isDue || isListed(it))).map((it) => this.#item(it));
    });
  }

  #item(file) {
    return { file, version: file.version, isDue: true };
  }

  /** The owner chose the source and an album's photos, so directories above them may be private. */
  #mayLeave(file) {
    const { lineage = file.lineage } = this.source;
    const reasons = this.#tree.reasonsToWithhold(file, lineage.filter(({ isDirectory }) => isDirectory));
    return !file.isDeleted && reasons.every((reason) => this.#terms.include.includes(reason));
  }

  /** The pod does not learn that an ignored file was deleted. */
  #isGone(file) {
    if (isReplaced(file)) return this.#isGone(file.successors[0]);
    return file.isDeleted && !this.#tree.ignored.has(file.name);
  }

  #record() {
    for (const { file, version } of this.#items) {
      for (const marker of this.markersOf(version)) {
        if (!this.#approved.has(marker)) this.#approved.set(marker, file);
      }
    }
  }
}

// The identity's memberships and bindings, kept in step with its keyring.

/** @import { Context, Entry } from './types.js' */
import { Membership, isListed } from './membership.js';

export class Keyring {
  /** @type {Map<string, Membership>} */
  #memberships = new Map();
  /** @type {{ space: string }[]} */
  bindings = [];

  /** @param {Context} context */
  constructor(context) {
    this.context = context;
  }

  get all() {
    return [...this.#memberships.values()];
  }

  get listed() {
    return this.all.filter(({ stored }) => isListed(stored)).sort((a, b) => (a.entry.name < b.entry.name ? -1 : 1));
  }

  /** Reads the keyring again, and reconciles every membership. */
  refresh() {
    /** @type {Entry[]} */
    const entries = this.context.identity.read('keyring.entries');
    this.bindings = this.context.identity.read('keyring.bindings');
    for (const membership of this.all) membership.stored = undefined;
    for (const entry of entries) Object.assign(this.of(entry.space), { stored: entry }).wake();
  }

  /**
   * The membership in a space, which the identity need not have joined yet.
   * @param {string} id
   */
  of(id) {
    const membership = this.#memberships.get(id) ?? new Membership(this.context, id);
    this.#memberships.set(id, membership);
    return membership;
  }

  /** @param {string} space A name or id. */
  find(space) {
    const isId = isListed(this.#memberships.get(space)?.stored);
    return this.of(isId ? space : this.context.identity.read('keyring.find', { space }));
  }
}

// Submitting and reviewing the proposals of one app in a space.

/** @import { Database } from '../database.js' */
/** @import { Proposal } from './index.js' */
import { checkFunction, nameOf } from '../arguments.js';
import { Writes } from '../batch.js';
import { Document } from '../document.js';
import { opaque } from '../opaque.js';
import { camelCase, requestFields } from './names.js';

/** @type {(db: Database, title: string, write: (draft: Writes) => unknown) => Promise<Proposal>} */
export async function propose(db, title, write) {
  nameOf('propose(): title', title);
  checkFunction('propose(): write', write);
  const draft = new Writes(db);
  await write(draft);
  return toProposal(db, await db.ask('proposal.create', `"title":${JSON.stringify(title)},"ops":[${draft['_ops'].join()}]`));
}

export class Proposals {
  static {
    opaque(this);
  }

  #db;

  /** @param {Database} db */
  constructor(db) {
    this.#db = db;
  }

  /** @param {object} [options] */
  async list(options) {
    const { proposals } = await this.#ask('list', { all: requestFields('list', options, ['all']).all ?? false });
    return proposals.map(camelCase);
  }

  /** @param {string} id */
  async get(id) {
    return toProposal(this.#db, await this.#ask('show', { id: nameOf('get(): id', id) }));
  }

  /** @param {string} id @param {object} [options] */
  async accept(id, options) {
    const request = { id: nameOf('accept(): id', id), ...requestFields('accept', options, ['only', 'prefer']) };
    return toProposal(this.#db, await this.#ask('accept', request));
  }

  /** @param {string} id */
  async reject(id) {
    return toProposal(this.#db, await this.#ask('reject', { id: nameOf('reject(): id', id) }));
  }

  /** @param {string} verb @param {object} request */
  #ask(verb, request) {
    return this.#db.ask(`proposal.${verb}`, JSON.stringify(request).slice(1, -1));
  }
}

/** @type {(db: Database, response: Proposal) => Proposal} */
function toProposal(db, response) {
  const changes = response.changes.map(({ path, collisions, ...versions }) => {
    const decode = (/** @type {object | null} */ fields) => fields && new Document(db, { path, fields }).data;
    return { path, collisions, base: decode(versions.base), proposed: decode(versions.proposed), current: decode(versions.current) };
  });
  return { ...camelCase(response), changes };
}

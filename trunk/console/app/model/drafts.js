// Saves what the user edited against the version that was loaded.

/** @import { Backend, Fields, Ref } from '../types.js' */
import { hasCode } from './error.js';
import { fieldsOf } from './values.js';

/** A form's edits of one document. A save that reported an obstacle overrides it when repeated. */
export class FormDraft {
  #backend;
  #ref;
  #base;
  #isDeleted = false;

  /** @param {Backend} backend @param {Ref} ref @param {Fields} loaded */
  constructor(backend, ref, loaded) {
    this.#backend = backend;
    this.#ref = ref;
    this.#base = fieldsOf(loaded);
  }

  /**
   * Resolves with `undefined` once saved. Otherwise nothing was written, and it resolves with
   * `deleted`, or with the stored values of the fields that cannot be merged.
   * @param {Fields} edits the changed fields; `undefined` removes one
   * @returns {Promise<'deleted' | Fields | undefined>}
   */
  async save(edits) {
    const [{ app, path }, base] = [this.#ref, pick(this.#base, Object.keys(edits))];
    try {
      const { collisions, current } = await this.#backend.call('data.save', { app, path, base, fields: edits });
      if (collisions.length === 0) return undefined;
      const stored = pick(fieldsOf(current), collisions);
      Object.assign(this.#base, stored);
      return stored;
    } catch (error) {
      if (!hasCode(error, 'not-found')) throw error;
    }
    if (!this.#isDeleted) {
      this.#isDeleted = true;
      return 'deleted';
    }
    await this.#backend.call('data.batch', { app, ops: [{ op: 'create', path, fields: { ...this.#base, ...edits } }] });
    return undefined;
  }
}

/** @type {(fields: Fields, names: string[]) => Fields} */
const pick = (fields, names) => Object.fromEntries(names.map((name) => [name, fields[name]]));

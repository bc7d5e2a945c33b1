// Saves what the user edited against the version that was loaded.

/** @import { Backend, Fields, Ref } from '../types.js' */
import { newId } from './documents.js';
import { PodError, hasCode } from './error.js';
import { fieldsOf, titleOf } from './values.js';

/** Where a note's copy goes. The second is for when `notes` is shared and cannot be written. */
const COPY_COLLECTIONS = ['notes', 'unsaved-notes'];

/** @typedef {{ title: string, body: string }} NoteText */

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

/** An open note. Text that the note cannot take goes to a copy, and so do all later saves. */
export class NoteDraft {
  #backend;
  #base;
  /** @type {string | undefined} The version of the saved body, until the field is replaced. */
  #version;
  #saved;
  #ref;
  /** @type {string | undefined} */
  #copyReason;

  /** @param {Backend} backend @param {Ref} ref @param {Fields} fields @param {{ text: string, version: string }} body */
  constructor(backend, ref, fields, { text, version }) {
    this.#backend = backend;
    this.#ref = ref;
    this.#base = { title: fields.title, attachments: fields.attachments };
    this.#version = version;
    this.#saved = { title: titleOf(fields, ''), body: text };
  }

  /** @type {(backend: Backend, ref: Ref) => Promise<NoteDraft>} */
  static async open(backend, ref) {
    const { fields } = (await backend.call('data.get', ref)).document;
    return new NoteDraft(backend, ref, fieldsOf(fields), await backend.call('text.read', { ...ref, field: 'body' }));
  }

  /** The document that saves go to. */
  get ref() {
    return this.#ref;
  }

  /** Why that is a copy, if it is one. */
  get copyReason() {
    return this.#copyReason;
  }

  /** The user's text as last saved, without what others wrote. */
  get saved() {
    return { ...this.#saved };
  }

  /** @param {NoteText} typed Calls must not overlap. */
  async save(typed) {
    const reason = await this.#merge(typed).then(
      (isMerged) => (isMerged ? undefined : 'the same text was changed elsewhere'),
      (error) => (hasCode(error, 'not-found') ? 'the note was deleted' : refusal(error).message),
    );
    if (reason) {
      await this.#copy(typed);
      this.#copyReason = reason;
    }
    this.#saved = typed;
  }

  /** @param {NoteText} typed */
  async #merge({ title, body }) {
    if (body !== this.#saved.body) {
      if (!(await this.#editBody(body)) && !(await this.#saveFields({ body: this.#saved.body }, { body }))) return false;
      this.#saved.body = body;
    }
    if (title === this.#saved.title) return true;
    if (!(await this.#saveFields({ title: this.#base.title }, { title }))) return false;
    this.#base.title = title;
    return true;
  }

  /** @param {string} text */
  async #editBody(text) {
    if (this.#version === undefined) return false;
    const request = { ...this.#ref, field: 'body', version: this.#version, text };
    this.#version = await this.#backend.call('text.edit', request).then(
      ({ version }) => version,
      (error) => void refusal(error),
    );
    return this.#version !== undefined;
  }

  /** @param {Fields} base @param {Fields} fields */
  async #saveFields(base, fields) {
    return (await this.#backend.call('data.save', { ...this.#ref, base, fields })).collisions.length === 0;
  }

  /** @param {NoteText} typed */
  async #copy(typed) {
    const title = `${typed.title || 'Untitled'} (my copy)`;
    const text = { title, body: typed.body, createdAt: { $timestamp: new Date().toISOString() } };
    const { attachments } = await this.#backend.call('data.get', this.#ref).then(
      ({ document }) => fieldsOf(document.fields),
      () => this.#base,
    );
    let failure;
    for (const collection of COPY_COLLECTIONS) {
      // Attachments that are not on this device must not keep the text from being saved.
      for (const fields of attachments ? [{ ...text, attachments }, text] : [text]) {
        const ref = { app: this.#ref.app, path: `${collection}/${newId()}` };
        failure = await this.#backend.call('data.set', { ...ref, fields }).then(() => undefined, refusal);
        if (failure) continue;
        [this.#ref, this.#base.title, this.#version] = [ref, title, undefined];
        return;
      }
    }
    throw failure;
  }
}

/**
 * Returns an error with which the pod refused a request. Throws any other, such as a lost connection.
 * @param {unknown} error
 */
function refusal(error) {
  if (error instanceof PodError && error.id) return error;
  throw error;
}

/** @type {(fields: Fields, names: string[]) => Fields} */
const pick = (fields, names) => Object.fromEntries(names.map((name) => [name, fields[name]]));

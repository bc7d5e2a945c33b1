// Optimistic updates for controlled inputs. A framework resets an input to the rendered value,
// which moves the caret and drops keystrokes unless that value changes during the `input` event.

/** @import { Document } from '../index.js' */
/** @import { Request } from '../request-observers.js' */
/** @import { Edit } from './edits.js' */
/** @typedef {Edit & { path: string, isSaved: boolean }} Pending */
import { requestObservers } from '../request-observers.js';
import { applyEdit, editsOf, valueAt, writesOf } from './edits.js';

/** A listener's documents, overlaid with typed values that it has not reported yet. */
export class OptimisticDocuments {
  /** @type {Document[]} */
  #docs = [];
  /** @type {Map<string, Pending>} The latest edit of each field. */
  #pending = new Map();
  #publish;

  /** @param {(docs: Document[]) => void} publish */
  constructor(publish) {
    this.#publish = publish;
  }

  /** @param {Document[]} docs The listener's latest result. */
  update(docs) {
    if (active.size === 0) observe();
    active.add(this);
    this.#docs = docs;
    for (const [key, edit] of this.#pending) if (edit.isSaved) this.#reconcile(key, edit);
    this.#render();
  }

  close() {
    this.#pending.clear();
    if (active.delete(this) && active.size === 0) unobserve();
  }

  /** @param {import('./edits.js').Write} write @param {Request} request */
  preview(write, { db, response }) {
    const { path } = write;
    const doc = this.#find(path);
    if (!doc?.ref.isEqual(/** @type {import('../index.js').Database} */ (db).doc(path))) return;
    const edits = editsOf(write, this.#overlay(doc).data);
    for (const { field, value } of edits) {
      const [key, edit] = [JSON.stringify([path, field]), { path, field, value, isSaved: false }];
      this.#pending.set(key, edit);
      response.then(() => this.#reconcile(key, edit), () => this.#drop(key, edit));
    }
    if (edits.length > 0) this.#render();
  }

  /**
   * Drops a saved edit once the listener has it, or another write has replaced it.
   * @param {string} key @param {Pending} edit
   */
  async #reconcile(key, edit) {
    edit.isSaved = true;
    if (this.#pending.get(key) !== edit) return;
    const hasEdit = (/** @type {Document | undefined} */ doc) => {
      return valueAt(doc?.data, edit.field) === edit.value;
    };
    const doc = this.#find(edit.path);
    // If the read fails, the listener's result is the best that is known.
    const isBehind = doc && !hasEdit(doc) && (await doc.ref.get().then(hasEdit, () => false));
    if (!isBehind) this.#drop(key, edit);
  }

  /** @param {string} key @param {Pending} edit */
  #drop(key, edit) {
    if (this.#pending.get(key) !== edit) return;
    this.#pending.delete(key);
    this.#render();
  }

  /** @param {string} path */
  #find(path) {
    return this.#docs.find(({ ref }) => ref.path === path);
  }

  #render() {
    const docs = this.#docs;
    this.#publish(this.#pending.size > 0 ? docs.map((doc) => this.#overlay(doc)) : docs);
  }

  /** @param {Document} doc @returns {Document} */
  #overlay(doc) {
    const edits = [...this.#pending.values()].filter(({ path }) => path === doc.ref.path);
    if (edits.length === 0) return doc;
    const changed = { data: edits.reduce(applyEdit, doc.data), durability: 'local' };
    return Object.assign(Object.create(Object.getPrototypeOf(doc)), doc, changed);
  }
}

/** @type {Set<OptimisticDocuments>} */
const active = new Set();
/** @type {Event | undefined} */
let lastInput;

function observe() {
  globalThis.addEventListener?.('input', onInput, true);
  requestObservers().add(onRequest);
}

function unobserve() {
  globalThis.removeEventListener?.('input', onInput, true);
  requestObservers().delete(onRequest);
  lastInput = undefined;
}

/** @param {Event} event */
function onInput(event) {
  lastInput = event;
}

/** @param {Request} request */
function onRequest(request) {
  // The phase is zero once the event has been dispatched.
  if (!lastInput?.eventPhase) return;
  for (const write of writesOf(request.method, request.body)) {
    for (const documents of [...active]) documents.preview(write, request);
  }
}

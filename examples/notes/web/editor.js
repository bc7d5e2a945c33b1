// A note in a text field, with the carets of everybody who writes in it.

import { bindText } from '@rhizome/sdk/field';

/** How often others are told where this caret is, and how long one that is silent is shown, and kept at all. */
const TELL_MS = 500;
const SHOWN_MS = 30_000;
const KEPT_MS = 3_600_000;

export class Editor {
  #field;
  #layer;
  #name;
  #warning;
  #carets;
  #mine;
  /** What this note's carets were told to be. */
  #told = [];
  #stops = [];
  #telling;
  /** In a space, carets are presence values instead of documents. */
  #presenceOf;
  #presence;

  constructor(db, field, layer, name, warning, isShared) {
    if (isShared) this.#presenceOf = (note) => db.presence(note.path);
    [this.#field, this.#layer, this.#name, this.#warning] = [field, layer, name, warning];
    this.#carets = db.collection('carets');
    this.#mine = this.#carets.doc();
    name.value = localStorage.name ?? '';
    name.onchange = () => (localStorage.name = name.value);
    field.onscroll = () => (layer.scrollTop = field.scrollTop);
    document.addEventListener('selectionchange', () => this.#tell());
    setInterval(() => this.#draw(), SHOWN_MS / 10);
    if (!isShared) this.#forget();
  }

  /** Shows a note, and follows it. */
  open(note) {
    if (this.note?.path === note.path) return;
    if (this.#warning.textContent && !confirm('Leave this note and discard unsaved changes?')) return;
    [this.note, this.#warning.textContent] = [note, ''];
    this.#stops.forEach((stop) => stop());
    const carets = this.#watchCarets(note, (told) => {
      this.#told = told;
      this.#draw();
    });
    // What was refused stays in the field, and is sent again with the next letter.
    const refused = ({ message }) => (this.#warning.textContent = `Not saved: ${message}`);
    const saved = note.watch((doc) => doc?.data.body === this.#field.value && (this.#warning.textContent = ''));
    this.#stops = [bindText(this.#field, note, 'body', refused), saved, carets];
    this.#field.disabled = false;
    // Whoever types somewhere else is not interrupted.
    if (!document.activeElement.matches('input')) this.#field.focus();
  }

  #watchCarets(note, show) {
    this.#presence?.clear();
    this.#presence = this.#presenceOf?.(note);
    if (!this.#presence) return this.#carets.where('note', '==', note.id).watch(({ docs }) => show(docs));
    // Presence expires by itself.
    const caret = ({ name, value }) => ({ data: { name, at: value.at, seen: Infinity } });
    return this.#presence.watch((peers) => show(peers.map(caret)));
  }

  /** Removes the carets of pages that are gone: this one's when it goes, and what others left behind. */
  async #forget() {
    addEventListener('pagehide', () => this.#mine.delete());
    // A page that ends may not come to it. It is loaded anew as another one.
    const { caret } = sessionStorage;
    sessionStorage.caret = this.#mine.id;
    if (caret) this.#carets.doc(caret).delete();
    const old = await this.#carets.where('seen', '<', new Date(Date.now() - KEPT_MS)).get();
    old.forEach(({ ref }) => ref.delete());
  }

  /** Tells others where this caret is, but not at every key. */
  #tell() {
    if (this.#telling || document.activeElement !== this.#field) return;
    this.#telling = setTimeout(() => {
      this.#telling = undefined;
      if (this.#presence) return void this.#presence.set({ at: this.#field.selectionStart });
      const name = this.#name.value || 'Somebody';
      this.#mine.set({ note: this.note.id, at: this.#field.selectionStart, name, seen: new Date() });
    }, TELL_MS);
  }

  /** Draws the carets of others: the same text behind the field, with a mark in it. */
  #draw() {
    const isThere = ({ id, data }) => id !== this.#mine.id && Date.now() - data.seen < SHOWN_MS;
    this.#layer.replaceChildren(...this.#told.filter(isThere).map(({ data }) => {
      const [text, caret] = ['div', 'span'].map((tag) => document.createElement(tag));
      caret.dataset.name = data.name;
      text.append(this.#field.value.slice(0, data.at), caret);
      return text;
    }));
  }
}

// A text that several people write, in a text field of a page: each letter is an edit, and what others type
// moves in around the caret.

import { RhizomeError } from './error.js';
import { unheard } from './isolated.js';
import { difference } from './text.js';

/** How often, in milliseconds, it is asked what became of an edit while the pod does not answer. */
const ASK_AGAIN_MS = 500;

const pause = () => new Promise((resolve) => setTimeout(resolve, ASK_AGAIN_MS));

/**
 * Shows a text of a document in a `<textarea>` or an `<input>`, and keeps both the same; returns what ends that. The
 * first letter makes the document if it is missing. `fail` hears what is refused, which stays in the field; if nobody
 * listens, the error is nobody's, as any other.
 */
export function bindText(field, ref, name, fail = unheard) {
  // What these take from a text would be written as if it was deleted.
  if (field.selectionStart === null || field.type === 'url') {
    throw RhizomeError.invalid(`bindText(): field has the unsupported input type ${field.type}; use a text input or a textarea`);
  }
  const bound = new BoundField(field, ref, name, fail);
  return () => bound.letGo();
}

class BoundField {
  #text;
  #opening;
  /** How often the document was told, and the timer of the next try to make it. */
  #heard = 0;
  #later;
  #isMissing = false;
  /** The document holds something else there, so that what is typed has nowhere to go. */
  #isNoText = false;
  /** The text when the field last showed it, and what others did since. */
  #shown = '';
  #news = [];
  /** Edits that are under way, and the first of them that failed, with its `error`. */
  #underWay = 0;
  #failed;
  /** An edit whose answer was lost: nothing is sent until it is known whether it was made. */
  #unanswered;
  /** An input method puts letters together, and must find the field as it left it. */
  #isComposing = false;
  #over = new AbortController();

  constructor(field, ref, name, fail) {
    Object.assign(this, { field, ref, name, fail });
    // Letters of a text that the field leaves out: its line ends are one letter, and an `<input>` has none.
    this.unseen = field.localName === 'textarea' ? /\r(?=\n)/g : /[\r\n]/g;
    field.value = '';
    this.#keepOnReset();
    this.#undoNothingEarlier();
    this.#on('input', () => this.#sync());
    this.#on('compositionstart', () => (this.#isComposing = true));
    this.#on('compositionend', () => this.#endComposing());
    this.stop = ref.watch((doc) => this.#hear(doc), fail);
  }

  #on(event, act) {
    this.field.addEventListener(event, act, { signal: this.#over.signal });
  }

  /**
   * A form that is reset, as React does after each action, would empty the field without a word, at once or when its
   * default is set next. So the field is of no form for that moment.
   */
  #keepOnReset() {
    const { field } = this;
    const keep = ({ target }) => {
      if (target !== field.form) return;
      const owner = field.getAttribute('form');
      field.setAttribute('form', ' ');
      setTimeout(() => (owner === null ? field.removeAttribute('form') : field.setAttribute('form', owner)));
    };
    (field.form ?? field.ownerDocument)?.addEventListener('reset', keep, { capture: true, signal: this.#over.signal });
  }

  /** Until something is typed, what a browser would undo is of the text that the field showed before. */
  #undoNothingEarlier() {
    let hasTyped = false;
    this.#on('beforeinput', (event) => {
      hasTyped ||= !event.inputType.startsWith('history');
      if (!hasTyped) event.preventDefault();
    });
  }

  letGo() {
    this.#endComposing();
    this.#over.abort();
    // The field may show another text next: what was typed into this one is written from a copy.
    const { value, selectionEnd } = this.field;
    this.field = { value, selectionEnd };
    if (this.#text || !value || this.#isNoText) this.stop();
  }

  #endComposing() {
    this.#isComposing = false;
    this.#sync();
  }

  /** A pod that was away tells nothing again that it told before, so what came of that is tried again. */
  async #hear(doc) {
    const mine = (this.#heard += 1);
    while (mine === this.#heard) {
      try {
        return await this.#follow(doc);
      } catch (error) {
        if (error.code !== 'unavailable' || this.#over.signal.aborted) return this.fail(error);
        await pause();
      }
    }
  }

  /** The document changed, or there is none. */
  async #follow(doc) {
    this.#isNoText = false;
    if (doc) {
      this.#opening ??= this.#open();
      await this.#opening;
      await this.#refresh();
    } else {
      // What was typed and not saved stays, and makes the document anew.
      const isSaved = this.#text && this.#underWay === 0 && this.#seen(this.#shown) === this.field.value;
      if (isSaved) this.field.value = '';
      this.field.showChanges?.([]);
      this.#text = this.#opening = this.#failed = this.#unanswered = undefined;
      [this.#shown, this.#news, this.#underWay, this.#isMissing] = ['', [], 0, true];
      this.#sync();
    }
  }

  async #open() {
    try {
      this.#text = await this.ref.text(this.name);
    } catch (error) {
      // After the next change it may be a text.
      [this.#opening, this.#isNoText] = [undefined, error.code !== 'unavailable'];
      throw error;
    } finally {
      if (this.#over.signal.aborted) this.stop();
    }
    const insert = this.#text.value;
    if (insert) this.#news.push({ at: 0, delete: 0, insert });
    this.#sync();
  }

  async #refresh() {
    const text = this.#text;
    let news = await text?.refresh();
    if (!text || text !== this.#text) return;
    const unanswered = this.#unanswered;
    this.#unanswered = undefined;
    if (unanswered && isAmong(unanswered, news)) {
      [this.#shown, news] = [unanswered.value, difference(unanswered.value, text.value)];
    }
    this.#news.push(...news);
    if (unanswered || this.#news.length > 0) this.#sync();
  }

  /** What was typed becomes an edit, and what others wrote comes into the field. */
  #sync() {
    const { field } = this;
    if (this.#unanswered || (this.#isComposing && this.#news.length > 0)) return;
    const shown = this.#shown;
    const [typed] = difference(this.#seen(shown), field.value, field.selectionEnd);
    if (!this.#text) {
      if (typed && this.#isMissing) this.#make();
      return;
    }
    const news = this.#news.splice(0);
    const now = (place, isBehind) => {
      return news.reduce((at, change) => moved(at, change, isBehind), this.#inText(shown, place));
    };
    // What others wrote right before letters that were replaced is none of them.
    const at = typed && now(typed.at, typed.delete > 0);
    if (typed) {
      const whole = [typed.at, typed.at + typed.delete].map((place) => this.#inText(shown, place));
      const parts = news.reduce(leftOf, [whole]);
      const [, end = at] = parts[0]?.[0] === at ? parts.shift() : [];
      for (const [from, to] of parts.reverse()) this.#edit(from, to - from, '');
      this.#edit(at, end - at, typed.insert);
    }
    this.#shown = this.#text.value;
    if (this.#seen(this.#shown) === field.value) return;
    // What was typed moves with its place.
    this.#show((caret) => (typed ? this.#inField(at) + caret - typed.at : this.#inField(now(caret))));
    field.showChanges?.(news);
  }

  /** A text as the field has it. */
  #seen(text) {
    return text.replace(this.unseen, '').replaceAll('\r', '\n');
  }

  /** Where a place of the field is in the text that it shows. */
  #inText(text, place) {
    return Array.from(text.matchAll(this.unseen)).reduce((at, { index }) => (index < at ? at + 1 : at), place);
  }

  /** Where a place of the text is in the field. */
  #inField(place) {
    return place - Array.from(this.#text.value.matchAll(this.unseen)).filter(({ index }) => index < place).length;
  }

  /** Nothing is written into the new document, so that texts which several people begin become one. */
  #make() {
    this.#isMissing = false;
    this.ref.set({}, { merge: true }).catch((error) => {
      this.#isMissing = true;
      if (this.#over.signal.aborted) this.stop();
      else if (error.code === 'unavailable') return this.#syncLater();
      this.fail(error);
    });
  }

  #syncLater() {
    clearTimeout(this.#later);
    this.#later = setTimeout(() => this.#sync(), ASK_AGAIN_MS);
  }

  #edit(at, length, insert) {
    const text = this.#text;
    this.#underWay += 1;
    const editing = text.splice(at, length, insert);
    const edit = text._lastSplice;
    const failure = editing.then(() => undefined, (error) => ({ ...edit, error }));
    failure.then((failed) => text === this.#text && this.#edited(failed)).catch(this.fail);
  }

  /** An edit has ended. Those that were made of a refused one are refused as well, so the last tells of it. */
  async #edited(failed) {
    this.#underWay -= 1;
    this.#failed ??= failed;
    if (this.#underWay > 0 || !this.#failed) return;
    const first = this.#failed;
    this.#failed = undefined;
    // Whatever is typed next is sent with this.
    this.#shown = this.#text.value;
    if (first.error.code === 'unavailable') return this.#findOut(first);
    if (first.error.code !== 'aborted') throw first.error;
    // Somebody put another text in its place.
    await this.#refresh();
    this.#sync();
  }

  /** Waits for the pod to tell whether it made an edit; then all that it lacks is sent. */
  async #findOut(edit) {
    this.#unanswered = edit;
    while (this.#unanswered === edit) {
      try {
        await this.#refresh();
      } catch (error) {
        if (error.code !== 'unavailable') throw error;
        await pause();
      }
    }
  }

  /** Shows the text; `now` tells where a place is in it. */
  #show(now) {
    const { field } = this;
    const { selectionStart, selectionEnd, selectionDirection, scrollTop } = field;
    field.value = this.#seen(this.#text.value);
    // Some browsers go to a field whose selection is set.
    if (field.getRootNode?.().activeElement !== field) return;
    field.setSelectionRange(now(selectionStart), now(selectionEnd), selectionDirection);
    field.scrollTop = scrollTop;
  }
}

/** Whether an edit is among changes, where those of neighbouring letters are told as one. */
function isAmong(edit, changes) {
  let { at } = edit;
  return changes.some((change) => {
    const isThere = change.at <= at && at <= change.at + change.delete;
    at = moved(at, change);
    return isThere && change.insert.includes(edit.insert) && (edit.insert !== '' || change.delete >= edit.delete);
  });
}

/** Where a place is after a change; where that was made, it is before what came there, or behind it. */
function moved(place, change, isBehind = false) {
  if (place < change.at || (place === change.at && !isBehind)) return place;
  return Math.max(change.at, place - change.delete) + change.insert.length;
}

/** Where stretches of letters are after a change, without what that inserted among them or deleted of them. */
function leftOf(stretches, { at, delete: length, insert }) {
  const shift = insert.length - length;
  const around = ([from, to]) => [[from, Math.min(to, at)], [Math.max(from, at + length) + shift, to + shift]];
  return stretches.flatMap(around).filter(([from, to]) => from < to);
}

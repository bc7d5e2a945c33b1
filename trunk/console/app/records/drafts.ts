// Keeps the unsaved input of forms in the browser.

import { parseExact } from '../model/values.js';

const PREFIX = 'rhizome-form:';

/** `form` holds what the user typed. */
export class StoredDraft<Draft extends { form: unknown }> {
  #key: string;
  hasEdits = false;

  /** `name` identifies the form, starting with its identity or space. */
  constructor(...name: (string | undefined)[]) {
    this.#key = PREFIX + name.join('/');
  }

  restore(): Draft | null {
    const draft = parseExact(localStorage.getItem(this.#key) ?? 'null');
    this.hasEdits = draft !== null;
    return draft;
  }

  /** Stores or removes the draft. */
  keep(draft: Draft | null) {
    this.hasEdits = draft !== null;
    try {
      if (draft) return localStorage.setItem(this.#key, JSON.stringify(draft));
    } catch {
      // The storage is full. The open form still has the input, and asks before it closes.
      return;
    }
    localStorage.removeItem(this.#key);
  }
}

const keys = () => Object.keys(localStorage).filter((key) => key.startsWith(PREFIX));

export function eraseFormDrafts() {
  for (const key of keys()) localStorage.removeItem(key);
}

/** The input of every stored form, as text to copy. */
export const formDraftTexts = () =>
  keys().map((key) => linesOf(JSON.parse(localStorage.getItem(key) ?? '{}').form).join('\n'));

function linesOf(value: unknown): string[] {
  if (typeof value === 'string') return value ? [value] : [];
  return Object.values(value ?? {}).flatMap(linesOf);
}

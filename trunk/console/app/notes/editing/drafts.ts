// Keeps unsaved edits in the browser. A tab holds a lock named after itself, which tells the drafts
// of closed tabs from those of open ones.

import { newId } from '../../model/documents.js';
import type { Draft } from './session.ts';

const PREFIX = 'rhizome-draft:1:';

const keysUnder = (prefix: string) =>
  Object.keys(localStorage).filter((key) => key.startsWith(prefix));

/** The drafts of all tabs and identities. */
export const storedDrafts = (): Draft[] =>
  keysUnder(PREFIX).flatMap((key) => JSON.parse(localStorage.getItem(key) ?? '[]'));

export function eraseDrafts() {
  for (const key of keysUnder(PREFIX)) localStorage.removeItem(key);
}

export class DraftStore {
  #identity: string;
  #tab: string;

  constructor(identity: string) {
    this.#identity = `${PREFIX}${identity}:`;
    this.#tab = `${this.#identity}${newId()}`;
    navigator.locks.request(this.#tab, () => new Promise(() => {}));
  }

  /** Stores or removes a draft. Returns false if the browser's storage is full. */
  keep(id: string, draft: Draft | undefined) {
    try {
      if (draft) localStorage.setItem(`${this.#tab}/${id}`, JSON.stringify(draft));
      else localStorage.removeItem(`${this.#tab}/${id}`);
      return true;
    } catch {
      return false;
    }
  }

  /** Passes each draft of another tab to `resume`, as soon as that tab has closed. */
  adopt(resume: (draft: Draft) => void) {
    for (const tab of new Set(keysUnder(this.#identity).map((key) => key.split('/')[0]))) {
      navigator.locks.request(tab, () => {
        for (const key of keysUnder(`${tab}/`)) {
          resume(JSON.parse(localStorage.getItem(key) ?? ''));
          localStorage.removeItem(key);
        }
      });
    }
  }
}

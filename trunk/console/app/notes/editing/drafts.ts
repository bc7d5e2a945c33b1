// Keeps unsaved edits in the browser. A tab holds a lock named after itself, which tells the drafts
// of closed tabs from those of open ones.

import { newId } from '../../model/documents.js';
import type { Draft } from './session.ts';

const PREFIX = 'rhizome-draft:1:';

/** A lock can change hands before its last holder's writes to storage are visible. */
const STORAGE_DELAY_MS = 500;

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
    const known = new Set([this.#tab]);
    const take = async (tab: string) => {
      await new Promise((resolve) => setTimeout(resolve, STORAGE_DELAY_MS));
      for (const key of keysUnder(`${tab}/`)) {
        resume(JSON.parse(localStorage.getItem(key) ?? ''));
        localStorage.removeItem(key);
      }
    };
    const awaitTabs = () => {
      for (const [tab] of keysUnder(this.#identity).map((key) => key.split('/'))) {
        if (!known.has(tab)) navigator.locks.request(tab, () => take(tab));
        known.add(tab);
      }
    };
    addEventListener('storage', awaitTabs);
    awaitTabs();
  }
}

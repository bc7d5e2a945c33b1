// Remembers across reloads and tabs that the user signed in. Without Web Storage it remembers nothing.

/** @typedef {'LOCAL' | 'SESSION' | 'NONE'} Scope */
/** @typedef {{ isAnonymous?: boolean, providerIds?: string[], time?: string }} SignIn */

/** @param {Scope} scope */
function storageFor(scope) {
  if (scope === 'NONE' || typeof document !== 'object') return undefined;
  try {
    return scope === 'LOCAL' ? localStorage : sessionStorage;
  } catch {
    // The browser blocks storage for this page.
    return undefined;
  }
}

export class Session {
  /** @type {Scope} */
  scope;
  #key;

  /**
   * @param {import('../firestore/app.js').FirebaseApp} app
   * @param {() => void} changed called when another tab signs in or out
   */
  constructor(app, changed) {
    this.#key = `rhizome:signed-in:${app.options.projectId}:${app.name}`;
    this.scope = storageFor('SESSION')?.getItem(this.#key) ? 'SESSION' : 'LOCAL';
    globalThis.addEventListener?.('storage', ({ key }) => key === this.#key && this.scope === 'LOCAL' && changed());
  }

  /** @returns {SignIn | undefined} */
  load() {
    const saved = storageFor(this.scope)?.getItem(this.#key);
    if (!saved) return undefined;
    // Earlier releases save `yes`.
    return saved.startsWith('{') ? JSON.parse(saved) : {};
  }

  /** @param {SignIn | undefined} signIn */
  save(signIn) {
    const saved = JSON.stringify(signIn);
    for (const scope of /** @type {const} */ (['LOCAL', 'SESSION'])) {
      if (signIn && scope === this.scope) storageFor(scope)?.setItem(this.#key, saved);
      else storageFor(scope)?.removeItem(this.#key);
    }
  }
}

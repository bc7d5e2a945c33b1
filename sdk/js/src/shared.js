// What texts and lists have in common: a value that is shown at once, and edits of known versions.

/** A field that several people edit, as one of them sees it. */
export class Shared {
  #ask;
  #finish;
  #version;
  /** As it is shown, with edits that are under way. */
  value;
  /** The value without those, the last edit, and whether it is under way. */
  #kept;
  #last;
  #isBusy = false;
  /** The last edit, as long as it waits for its turn. */
  waiting;
  #refreshed = Promise.resolve();

  /** `kind` is `text` or `list`; `empty` is shown until it is refreshed. */
  constructor(db, { kind, path, field, empty }) {
    const place = `"path":${JSON.stringify(path)},"field":${JSON.stringify(field)}`;
    this.#ask = (verb, ...members) => db.ask(`${kind}.${verb}`, [place, ...members].join());
    this.#finish = (edit) => db._finish(edit);
    [this.value, this.#kept] = [empty, empty];
  }

  /**
   * Brings in what others did. `take` makes `{ value, changes }` of the answer, which `isAnother` if
   * somebody replaced the field; resolves with the changes.
   */
  refresh(take) {
    // One after the other: what one tells is not told by the next.
    this.#refreshed = this.#refreshed.catch(() => {}).then(() => this.#refresh(take));
    return this.#refreshed;
  }

  /** What others did is for a value that nobody edits meanwhile: otherwise it is read again. */
  async #refresh(take) {
    for (;;) {
      const last = this.#last;
      await last?.catch(() => {});
      const read = await this.#readSince(this.#version);
      if (last !== this.#last) continue;
      const { value, changes } = take(read);
      [this.value, this.#kept, this.#version] = [value, value, read.version];
      return changes;
    }
  }

  async #readSince(version) {
    if (!version) return this.#ask('read');
    try {
      return await this.#ask('read', `"since":${JSON.stringify(version)}`);
    } catch (error) {
      if (error.code !== 'aborted') throw error;
      return { ...(await this.#ask('read')), isAnother: true };
    }
  }

  /** Shows `value` and sends the edit that leads there. Each is an edit of what the one before left. */
  edit(value, members) {
    return this.queue({ value, members: () => members });
  }

  /** The edit that is `waiting` was made longer: shows its new value, and ends with it. */
  amended() {
    this.value = this.waiting.value;
    return this.#last;
  }

  /** Like `edit`, with one whose `value` and `members()` may change until its turn has come. */
  queue(edit) {
    [this.value, this.waiting] = [edit.value, edit];
    const send = async () => {
      if (this.waiting === edit) this.waiting = undefined;
      const edited = await this.#ask('edit', `"version":${JSON.stringify(this.#version)}`, edit.members());
      [this.#kept, this.#version] = [edit.value, edited.version];
    };
    // What was built on one that fails, fails too; then the value is what it was, and can be edited again.
    const mine = this.#isBusy ? this.#last.then(send) : send();
    const ended = () => {
      if (this.#last === mine) [this.value, this.#isBusy, this.waiting] = [this.#kept, false, undefined];
    };
    [this.#last, this.#isBusy] = [mine, true];
    this.#finish(mine.then(ended, ended));
    return mine;
  }
}

// An open note. It saves what the user types, and merges in what others write. Text that the note
// cannot take goes to a copy, and so do all later edits.

import { ChangeSet, type ChangeSpec } from '@codemirror/state';
import { coalesce } from '../../model/coalesce.ts';
import { findDocument, newId } from '../../model/documents.js';
import { PodError, hasCode } from '../../model/error.js';
import { capitalize } from '../../model/format.js';
import { fieldsOf } from '../../model/values.js';
import { copyAttachments } from '../../share/move.ts';
import { type Place, placeOf } from '../../share/places.ts';
import type { Api, Backend, Fields } from '../../types.js';
import { type Address, RESCUE_COLLECTION, newNoteId, refOf } from '../address.ts';
import { asText, noteTitle, safeName } from '../catalog/entry.ts';
import { type Organizer, brokenLinks } from '../catalog/organize.ts';
import { Observable } from '../observable.ts';
import { editedNow, saveTags, writtenTags } from '../properties/save.ts';
import { listVaults, vaultOf } from '../vault.ts';
import { type BufferJson, TextBuffer } from './buffer.ts';

/** Every save is an event in the log, so only shared notes are saved at typing speed. */
const SAVE_DELAY_MS = { private: 1500, shared: 400 };
const STAMP_INTERVAL_MS = 60_000;

/** Everything needed to resume a session in another tab. */
export interface Draft {
  address: Address;
  /** The folder of a note that has not been created yet. */
  newIn?: string;
  title?: string;
  /** Names the copy if the note is gone when the draft is resumed. */
  savedTitle?: string;
  body?: BufferJson;
}

/** The note can no longer be written. */
class Unwritable extends Error {}

const isRefusal = (error: unknown): error is Error =>
  error instanceof Unwritable ||
  (error instanceof PodError &&
    Boolean(error.id) &&
    !['unavailable', 'deadline-exceeded', 'internal', 'cancelled'].includes(error.code));

export class NoteSession extends Observable {
  readonly id = newId();
  address: Address;
  /** Undefined until the first read. */
  place?: Place;
  document: Api['Document'] | null = null;
  /** Why the last read or save failed. */
  error: unknown;
  notice?: string;
  /** Set by the open editor, to receive the changes that it did not make. */
  onChanges?: (changes: ChangeSet) => void;

  #root: Backend;
  #organizer: Organizer;
  #buffer: TextBuffer;
  #version?: string;
  #title?: string;
  #newIn?: string;
  /** The fields as last read. They outlive a deletion, for the copy. */
  #fields: Fields;
  #tagsBefore?: string[];
  #stampedMs = 0;
  #isScheduled = false;
  #due = { text: false, all: false, copy: false };

  constructor(root: Backend, organizer: Organizer, draft: Draft) {
    super();
    this.#root = root;
    this.#organizer = organizer;
    this.address = draft.address;
    this.#newIn = draft.newIn;
    this.#title = draft.title;
    this.#fields = { title: draft.savedTitle };
    this.#buffer = draft.body ? TextBuffer.fromJSON(draft.body) : new TextBuffer('');
  }

  get fields() {
    return this.#fields;
  }

  get title() {
    return this.#title ?? noteTitle(this.fields);
  }

  get text() {
    return this.#buffer.text;
  }

  get isNew() {
    return this.#newIn !== undefined;
  }

  /** False if the body is not a string, as when a long text is stored as an attachment. */
  get hasText() {
    return ['string', 'undefined'].includes(typeof this.fields.body);
  }

  get hasEdits() {
    return this.#buffer.hasEdits || this.#title !== undefined;
  }

  get draft(): Draft {
    const [savedTitle, body] = [noteTitle(this.#fields), this.#buffer.toJSON()];
    return { address: this.address, newIn: this.#newIn, title: this.#title, savedTitle, body };
  }

  /** The backend of the note's place. */
  get backend() {
    return this.place?.backend ?? this.#root;
  }

  /** Records a change that the editor already shows. */
  type(changes: ChangeSet) {
    this.#buffer.type(changes);
    this.notify();
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setTimeout(() => {
      this.#isScheduled = false;
      this.#due.text = true;
      this.sync();
    }, SAVE_DELAY_MS[this.address.space ? 'shared' : 'private']);
  }

  /** Changes the text from outside the editor, and saves it. */
  edit(spec: ChangeSpec) {
    const changes = ChangeSet.of(spec, this.text.length);
    this.#buffer.type(changes);
    this.onChanges?.(changes);
    this.notify();
    return this.save();
  }

  /** The title waits for `save`, because a rename also changes a file and other notes. */
  setTitle(title: string) {
    this.#title = title;
    this.notify();
  }

  /** Saves the text, title and tags. A failure is left in `error`, and `sync` tries again. */
  save() {
    this.#due.all = true;
    return this.sync();
  }

  /** Like `save`, but rejects on failure. */
  async flush() {
    await this.save();
    if (this.error) throw this.error;
  }

  saveAsCopy() {
    this.#due.copy = true;
    return this.save();
  }

  /** Writes what is due, and reads the note. */
  sync = coalesce(async () => {
    const due = this.#due;
    this.#due = { text: false, all: false, copy: false };
    try {
      if (due.copy) await this.#copy('the note could not be saved');
      await this.#exchange(due).catch(async (error) => {
        if (!this.hasEdits || !isRefusal(error)) throw error;
        await this.#copy(hasCode(error, 'not-found') ? 'the note was deleted' : error.message);
      });
      this.error = undefined;
    } catch (error) {
      this.error = error;
      this.#due.text ||= due.text;
      this.#due.all ||= due.all;
    }
    this.notify();
  });

  async #exchange({ text, all }: { text: boolean; all: boolean }) {
    if ((text && this.#buffer.hasEdits) || (all && this.hasEdits)) {
      if (!this.#version) await this.#pull();
      this.#tagsBefore ??= writtenTags(this.fields);
      if (this.isNew) await this.#create();
      else {
        await this.#pushText();
        if (all) await this.#pushTitle();
      }
    }
    await this.#pull();
    if (!this.#tagsBefore || !this.document || !this.place?.writable) return;
    const ref = refOf(this.address);
    if ((text || all) && Date.now() - this.#stampedMs > STAMP_INTERVAL_MS) {
      this.#stampedMs = Date.now();
      await this.backend.call('data.update', { ...ref, fields: editedNow() });
    }
    if (!all) return;
    const before = this.#tagsBefore;
    this.#tagsBefore = undefined;
    await saveTags(this.backend, ref, before, writtenTags(this.fields));
  }

  async #pull() {
    const ref = refOf(this.address);
    const place = await placeOf(this.#root, this.address.space, ref);
    const document = await findDocument(place.backend, ref);
    const { body = '' } = fieldsOf(document?.fields);
    const isWritable = place.writable && typeof body === 'string';
    // A version is costly to compute, and only an edit needs one.
    const needsVersion = document && isWritable && (this.hasEdits || this.onChanges);
    const read = needsVersion ? await this.#readText(place.backend) : undefined;
    [this.place, this.document, this.#version] = [place, document, read?.version];
    if (place.writable) this.address = { ...this.address, space: place.space?.id };
    if (this.hasEdits && !isWritable) throw new Unwritable('you can no longer edit the note');
    if (this.hasEdits && !document && !this.isNew) throw new Unwritable('the note was deleted');
    if (!document) return;
    [this.#newIn, this.#fields] = [undefined, fieldsOf(document.fields)];
    const { changes, overlaps } = this.#buffer.receive(read?.text ?? asText(body), read?.changes);
    if (overlaps) this.notice = 'The same words were changed elsewhere. Both wordings are kept.';
    if (!changes.empty) this.onChanges?.(changes);
    this.notify();
  }

  #readText(backend: Backend) {
    const target = { ...refOf(this.address), field: 'body' };
    return backend.call('text.read', { ...target, since: this.#version }).catch((error) => {
      if (!hasCode(error, 'aborted')) throw error;
      return backend.call('text.read', target);
    });
  }

  async #pushText() {
    if (!this.#buffer.hasEdits) return;
    const ref = refOf(this.address);
    try {
      await this.#send(async ({ splices: changes }, version) => {
        const request = { ...ref, field: 'body', version, changes };
        return (await this.backend.call('text.edit', request)).version;
      });
    } catch (error) {
      if (!isRefusal(error)) throw error;
      // The text was replaced meanwhile, or the change is too long for one edit.
      await this.#pull();
      await this.#send(async ({ base, text }) => {
        const request = { ...ref, base: { body: base }, fields: { body: text } };
        const { collisions } = await this.backend.call('data.save', request);
        if (collisions.length > 0) throw new Unwritable('the same text was changed elsewhere');
      });
    }
  }

  /** `write` resolves with the text's new version, if it knows it. */
  async #send(
    write: (edit: ReturnType<TextBuffer['send']>, version?: string) => Promise<string | void>,
  ) {
    const [edit, version] = [this.#buffer.send(), this.#version];
    this.#version = undefined;
    // The stored draft must show that this edit may have arrived.
    this.notify();
    try {
      this.#version = (await write(edit, version)) || undefined;
      this.#buffer.confirm();
    } catch (error) {
      if (isRefusal(error)) this.#buffer.reject();
      throw error;
    }
  }

  async #pushTitle() {
    const typed = this.#title;
    if (typed !== undefined && typed.trim() !== noteTitle(this.fields)) {
      const failed = await this.#organizer.rename(this.address, typed.trim());
      if (failed.length > 0) this.notice = brokenLinks(failed);
      await this.#pull();
    }
    if (this.#title === typed) this.#title = undefined;
  }

  async #create() {
    const [typed, title, folder] = [this.#title, this.title.trim(), this.#newIn];
    if (title || this.text) {
      const path = folder ? this.#organizer.freeFile(this.address, folder, safeName(title)) : null;
      await this.#send(({ text: body }) =>
        this.#insert(this.backend, this.address, { title, body, ...(path && { path }) }),
      );
      await this.#pull();
    }
    if (this.#title === typed) this.#title = undefined;
  }

  async #insert(backend: Backend, { path }: Address, content: Fields) {
    this.#stampedMs = Date.now();
    const createdAt = { $timestamp: new Date().toISOString() };
    const fields = { ...content, createdAt, editedMs: this.#stampedMs };
    await backend.call('data.batch', { ops: [{ op: 'create', path, fields }] });
  }

  /** A space has its own keys, so its attachments are stored again, as far as this device has them. */
  async #privateAttachments() {
    const [{ attachments }, from] = [this.#fields, this.place];
    if (!attachments || !from?.space) return attachments;
    const [to, copies] = [await placeOf(this.#root), [] as unknown[]];
    for (const entry of [attachments].flat()) {
      const copied = await copyAttachments(from, to, this.address.path, { entry }).catch(() => undefined);
      if (copied) copies.push({ ...fieldsOf(copied.entry), version: undefined });
    }
    return copies.length > 0 ? copies : undefined;
  }

  async #copy(reason: string) {
    const title = `${this.title || 'Untitled'} (my copy)`;
    const [{ frontMatter }, attachments] = [this.#fields, await this.#privateAttachments()];
    // Attachments that are not on this device must not keep the text from being saved.
    const extras = attachments ? [{ attachments }, {}] : [{}];
    const vaults = this.address.space ? [] : await listVaults(this.#root);
    const id = () => newNoteId(vaultOf(this.address.path, this.#fields, vaults)?.id);
    // What a link to the note withholds, a link to its copy must withhold too.
    const kept = ['private', 'receivedTargets', 'receivedFiles'].filter((it) => it in this.#fields);
    const marks = Object.fromEntries(kept.map((name) => [name, this.#fields[name]]));
    const attempts = ['notes', RESCUE_COLLECTION].flatMap((collection) =>
      extras.map((extra) => ({ extra, address: { path: `${collection}/${id()}` } })),
    );
    for (const [at, { extra, address }] of attempts.entries()) {
      try {
        await this.#send(({ text: body }) =>
          this.#insert(this.#root, address, { title, body, frontMatter, ...marks, ...extra }),
        );
      } catch (error) {
        if (isRefusal(error) && at < attempts.length - 1) continue;
        throw error;
      }
      const where = at < extras.length ? 'in Notes' : `under Data → ${RESCUE_COLLECTION}`;
      this.notice = `${capitalize(reason)}. Your text is saved as a copy ${where}.`;
      [this.address, this.#title, this.document] = [address, undefined, null];
      return this.#pull();
    }
  }
}

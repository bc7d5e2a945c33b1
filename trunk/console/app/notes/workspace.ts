// The notes of one identity in this tab. A session stays here until its edits are saved, whichever
// screen is open.

import { usePod } from '../hooks/pod.ts';
import type { Backend, Context } from '../types.js';
import { keyOf } from './address.ts';
import { Catalog } from './catalog/catalog.ts';
import { Organizer } from './catalog/organize.ts';
import { DraftStore } from './editing/drafts.ts';
import { type Draft, NoteSession } from './editing/session.ts';
import { UndoStore } from './editing/undo.ts';
import { Observable, useObserved } from './observable.ts';

const RETRY_MS = 5000;

type Pod = Pick<Context, 'backend' | 'monitor'>;

const workspaces = new Map<string, Workspace>();

/** The first call for an identity also saves the drafts that closed tabs left. */
export function workspaceOf(pod: Pod) {
  const identity = pod.monitor.status.identity?.id ?? '';
  const workspace = workspaces.get(identity) ?? new Workspace(pod, identity);
  workspaces.set(identity, workspace);
  return workspace;
}

export const useWorkspace = () => workspaceOf(usePod());

export const useCatalog = () => useObserved(useWorkspace().catalog);

class Workspace extends Observable {
  readonly catalog: Catalog;
  readonly organizer: Organizer;
  readonly undo = new UndoStore();
  #backend: Backend;
  #drafts: DraftStore;
  #sessions = new Set<NoteSession>();
  #shown?: NoteSession;
  #unkept = new WeakSet<NoteSession>();

  constructor({ backend, monitor }: Pod, identity: string) {
    super();
    this.#backend = backend.forIdentity(identity);
    this.catalog = new Catalog(this.#backend);
    this.organizer = new Organizer(this.#backend, this.catalog);
    this.#drafts = new DraftStore(identity);
    this.#drafts.adopt((draft) => this.#start(draft).save());
    const unsaved = () => [...this.#sessions].filter(({ hasEdits }) => hasEdits);
    const saveAll = () => unsaved().forEach((session) => session.save());
    monitor.on('data', new AbortController().signal, () => {
      for (const session of this.#sessions) session.sync();
    });
    setInterval(() => unsaved().forEach((session) => session.error && session.sync()), RETRY_MS);
    // Phones end a hidden app without any further event.
    document.addEventListener('visibilitychange', saveAll);
    addEventListener('beforeunload', (event) => {
      if (unsaved().length > 0) event.preventDefault();
      saveAll();
    });
  }

  /** Closed notes with edits that could not be saved, or with a notice not yet seen. */
  get unfinished() {
    return [...this.#sessions].filter((it) => it !== this.#shown && (it.error || it.notice));
  }

  /** Whether a session's edits are in the browser's storage. */
  isKept(session: NoteSession) {
    return !this.#unkept.has(session);
  }

  open(draft: Draft) {
    const isSame = ({ address }: NoteSession) => keyOf(address) === keyOf(draft.address);
    return [...this.#sessions].find(isSame) ?? this.#start(draft);
  }

  /** Keeps a session current until `signal` aborts, and then saves it. */
  show(session: NoteSession, signal: AbortSignal) {
    this.#shown = session;
    this.#sessions.add(session);
    session.sync();
    signal.addEventListener('abort', () => {
      if (this.#shown === session) this.#shown = undefined;
      session.notice = undefined;
      session.save();
    });
  }

  /** Saves all open notes, or rejects. */
  async flush() {
    const edited = [...this.#sessions].filter(({ hasEdits }) => hasEdits);
    await Promise.all(edited.map((session) => session.flush()));
  }

  #start(draft: Draft) {
    const session = new NoteSession(this.#backend, this.organizer, draft);
    let recorded: unknown;
    const track = () => {
      const { id, hasEdits, document, address, place, notice } = session;
      if (this.#drafts.keep(id, hasEdits ? session.draft : undefined)) this.#unkept.delete(session);
      else this.#unkept.add(session);
      if (place?.writable && document !== recorded) {
        recorded = document;
        this.catalog.record(address, document);
      }
      if (hasEdits || notice || session === this.#shown) this.#sessions.add(session);
      else this.#sessions.delete(session);
      this.notify();
    };
    session.subscribe(new AbortController().signal, track);
    track();
    return session;
  }
}

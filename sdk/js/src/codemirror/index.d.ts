import type { ChangeSet, Extension } from '@codemirror/state';
import type { DocumentRef, Peer, RhizomeError } from '../index.js';

/** The part of `db.presence(path)` that cursors need. */
export interface CursorChannel {
  set(value: unknown): Promise<unknown>;
  watch(
    listener: (peers: Pick<Peer, 'device' | 'session' | 'name' | 'value'>[]) => void,
    fail: () => void,
  ): () => void;
}

/** Stores an editor's text. */
export interface TextSource {
  /** Receives each change made in the editor. */
  type(changes: ChangeSet): void;
  close(): void;
}

/**
 * Binds a CodeMirror 6 editor to a collaborative text field, which replaces the editor's contents.
 * The first keystroke creates a missing document. A refused edit stays in the editor.
 *
 * ```js
 * const presence = db.presence('notes/trip');
 * new EditorView({ parent, extensions: collaborate(db.doc('notes/trip'), 'body', { presence }) });
 * ```
 */
export function collaborate<T>(
  ref: DocumentRef<T>,
  field: string,
  options?: { presence?: CursorChannel; onError?: (error: RhizomeError) => void },
): Extension;

/**
 * Binds an editor to a source that does its own saving. `show` applies other people's changes
 * outside the undo history; it must not be called during `open` or `type`.
 */
export function bindSource(
  open: (show: (changes: ChangeSet) => void, text: () => string) => TextSource,
): Extension;

/** Publishes this editor's cursor, and shows the others as `.cm-peer` elements. */
export function sharedCursors(channel: CursorChannel): Extension;

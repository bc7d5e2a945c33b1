import type { Fail, Reading, ReductionState } from '../bindings/types.js';
import type {
  Access, Document, DocumentRef, Peer, Presence, Query, Reduction, Rhizome, Space, SpaceInfo,
  Status,
} from '../index.js';

/** A Svelte store. It listens only while it has subscribers. */
export interface Readable<T> {
  subscribe(run: (value: T) => void): () => void;
}

/**
 * Follows a document. `doc` is `undefined` if it does not exist.
 * @example const todo = $derived(docStore(todos.doc(id)));
 */
export function docStore<T>(
  ref?: DocumentRef<T>,
): Readable<Reading & { doc: Document<T> | undefined }>;

/** Follows a collection or a query. */
export function queryStore<T>(query?: Query<T>): Readable<Reading & { docs: Document<T>[] }>;

/** Follows the result of `reduce()`. */
export function reductionStore<S>(reduction?: Reduction<S>): Readable<ReductionState<S>>;

/** Follows the user's spaces. */
export function spacesStore(owner?: Rhizome | Access): Readable<Reading & { spaces: SpaceInfo[] }>;

/** Follows the other participants of `db.presence(path)`. */
export function peersStore<T>(presence?: Presence<T>): Readable<Reading & { peers: Peer<T>[] }>;

/** Follows the sync status; `undefined` while it is unknown. */
export function syncStatusStore(rhizome?: Rhizome | Space): Readable<Status | undefined>;

/** Follows the app's permission for a collection. */
export function permissionStore(
  access: Access | undefined,
  collection: string,
): Readable<'read' | 'write' | undefined>;

export interface TextOptions<T> {
  ref: DocumentRef<T> | undefined;
  field: string;
  fail?: Fail;
}

/** An action that binds its element to collaborative text: `use:text={{ ref, field }}`. */
export function text<T>(
  element: HTMLInputElement | HTMLTextAreaElement,
  options: TextOptions<T>,
): { update(options: TextOptions<T>): void; destroy(): void };

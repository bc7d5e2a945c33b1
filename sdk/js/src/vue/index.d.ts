import type { ComputedRef, MaybeRefOrGetter, ShallowRef } from 'vue';
import type { Fail, Reading, ReductionState } from '../bindings/types.js';
import type {
  Access, Document, DocumentRef, Peer, Presence, Query, Reduction, Rhizome, Space, SpaceInfo,
  Status,
} from '../index.js';

/** A value, ref or getter. The result is loading while it is `undefined`. */
export type Input<T> = MaybeRefOrGetter<T | undefined>;

export type Refs<T> = { [K in keyof T]: ComputedRef<T[K]> };

/**
 * Follows a document until the component unmounts. `doc` is `undefined` if it does not exist.
 * @example const { doc } = useDoc(() => todos.doc(props.id));
 */
export function useDoc<T>(
  ref: Input<DocumentRef<T>>,
): Refs<Reading & { doc: Document<T> | undefined }>;

/** Follows a collection or a query. */
export function useQuery<T>(query: Input<Query<T>>): Refs<Reading & { docs: Document<T>[] }>;

/** Follows the result of `reduce()`. */
export function useReduction<S>(reduction: Input<Reduction<S>>): Refs<ReductionState<S>>;

/** Follows the user's spaces. */
export function useSpaces(owner: Input<Rhizome | Access>): Refs<Reading & { spaces: SpaceInfo[] }>;

/** Follows the other participants of `db.presence(path)`. */
export function usePeers<T>(presence: Input<Presence<T>>): Refs<Reading & { peers: Peer<T>[] }>;

/** Follows the sync status; `undefined` while it is unknown. */
export function useSyncStatus(rhizome: Input<Rhizome | Space>): ComputedRef<Status | undefined>;

/** Follows the app's permission for a collection. */
export function usePermission(
  access: Input<Access>,
  collection: MaybeRefOrGetter<string>,
): ComputedRef<'read' | 'write' | undefined>;

/** Returns a template ref that binds its element to collaborative text. */
export function useText<T>(
  ref: Input<DocumentRef<T>>,
  field: MaybeRefOrGetter<string>,
  fail?: Fail,
): ShallowRef<HTMLInputElement | HTMLTextAreaElement | null | undefined>;

import type { Reading, ReductionState } from '../bindings/types.js';
import type {
  Access, Document, DocumentRef, Peer, Presence, Query, Reduction, Rhizome, RhizomeError, Space,
  SpaceInfo, Status,
} from '../index.js';

export type { Reading, ReductionState };

/**
 * Follows the result of `reduce()`, which must be the same object at each render.
 * @example const { state } = useReduction(useMemo(() => reduce(balances(db)), [db]));
 */
export function useReduction<S>(reduction: Reduction<S> | undefined): ReductionState<S>;

/** Follows a document, `undefined` if there is none. Without a reference it waits for one. */
export function useDoc<T>(ref: DocumentRef<T> | undefined): Reading & { doc: Document<T> | undefined };

/** Follows a collection or a query, which may be written anew at each rendering. */
export function useQuery<T>(query: Query<T> | undefined): Reading & { docs: Document<T>[] };

/**
 * Gives a field a text that several people write: `<textarea ref={useText(doc, 'body')} />`. The first letter makes the
 * document if it is missing. `fail` hears what is refused, such as a field that holds no text.
 */
export function useText(
  ref: DocumentRef<any> | undefined,
  name: string,
  fail?: (error: RhizomeError) => void,
): (field: HTMLTextAreaElement | HTMLInputElement | null) => void;

/** Follows how this device stands to the others of its identity; `undefined`: it is not known. */
export function useSyncStatus(rhizome: Rhizome | Space | undefined): Status | undefined;

/** Follows the user's spaces, with their members and invites. */
export function useSpaces(owner: Rhizome | Access | undefined): Reading & { spaces: SpaceInfo[] };

/** Follows the other participants of `db.presence(path)`, and publishes `value` while the component is mounted. */
export function usePresence<T>(presence: Presence<T> | undefined, value?: T | null): Reading & { peers: Peer<T>[] };

/** Follows what the person lets an app do with a collection; `undefined`: nothing, or it is not known yet. */
export function usePermission(access: Access | undefined, collection: string): 'read' | 'write' | undefined;

// The state that the React, Vue and Svelte bindings show. Without a source, it stays loading.

/** @import { Access, Document, Presence, Reduction, Rhizome, Status } from '../index.js' */
/** @import { Fail, Live, Reading, Source, Watchable } from './types.js' */
import { RhizomeError } from '../error.js';
import { watchShared } from './shared-listener.js';

/** @param {Source} [ref] */
export const liveDoc = (ref) => reading(documents(ref), (docs) => ({ doc: docs?.[0] }));

/**
 * Each subscriber gets its own array, which it may sort.
 * @param {Source} [query]
 */
export const liveQuery = (query) => reading(documents(query), (docs = []) => ({ docs: [...docs] }));

/** @param {Rhizome | Access} [owner] */
export const liveSpaces = (owner) => reading(owner?.spaces, (spaces = []) => ({ spaces }));

/** @param {Presence} [presence] */
export const livePeers = (presence) => reading(presence, (peers = []) => ({ peers }));

/** @param {Reduction<unknown>} [reduction] */
export function liveReduction(reduction) {
  if (reduction && !reduction.verify) throw invalid('the result of `reduce()`');
  return reading(reduction, (result) => ({
    state: result?.state,
    // The reduction updates its map in place, which change detection would miss.
    states: new Map(result?.states),
    pending: result?.pending ?? 0,
    skipped: result?.skipped ?? [],
  }));
}

/** @type {(rhizome?: Rhizome) => Live<Status | undefined>} */
export const liveStatus = (rhizome) => ({
  initial: undefined,
  watch: (publish) => rhizome?.watchStatus(publish, () => publish(undefined)),
});

/** @type {(access: Access | undefined, collection: string) => Live<string | undefined>} */
export const livePermission = (access, collection) => ({
  initial: access?.may(collection),
  watch: (publish) => access?.watch(() => publish(access.may(collection))),
});

/**
 * Returns `previous` if `next` equals it, so that a rebuilt query keeps its listener.
 * @template {{ isEqual(other: unknown): boolean }} T
 * @param {T | undefined} next @param {T} [previous]
 */
export function stable(next, previous) {
  if (!next) return undefined;
  if (!next.isEqual) throw invalid('a document reference or a query from `@rhizome/sdk`');
  return previous && (previous === next || previous.isEqual(next)) ? previous : next;
}

/** @param {string} expected */
const invalid = (expected) => RhizomeError.invalid(`invalid hook argument: expected ${expected}`);

/** @type {(given?: Source) => Watchable<Document[]> | undefined} */
function documents(given) {
  const source = stable(given);
  return source && { watch: (next, fail) => watchShared(source, { next, fail }) };
}

/**
 * @template T, R
 * @param {Watchable<T> | undefined} source @param {(value?: T) => R} read
 * @returns {Live<R & Reading>}
 */
function reading(source, read) {
  const initial = { ...read(), isLoading: true, error: undefined };
  return {
    initial,
    watch(publish) {
      if (!source) return undefined;
      let last = initial;
      /** @type {Fail} */
      const fail = (error) => {
        // After the storage is lost, the page may show the last copy.
        publish({ ...(error.code === 'data-loss' ? last : initial), isLoading: false, error });
      };
      try {
        return source.watch((value) => {
          publish((last = { ...read(value), isLoading: false, error: undefined }));
        }, fail);
      } catch (error) {
        // An invalid path may come from a URL that the user typed.
        return void fail(/** @type {RhizomeError} */ (error));
      }
    },
  };
}

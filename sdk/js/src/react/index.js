// Hooks for React: what a component shows stays what the pod holds.

import { useEffect, useMemo, useState, useSyncExternalStore } from 'react';
import { bindText } from '../field.js';

/** Follows a document: `{ doc, isLoading, error }`, with `doc` undefined if there is none. */
export function useDoc(ref) {
  return useWatched(ref, noDocument, (doc) => ({ doc }));
}

/** Follows a collection or a query: `{ docs, isLoading, error }`. */
export function useQuery(query) {
  return useWatched(query, noDocuments, ({ docs }) => ({ docs }));
}

/** Follows how this device stands to the others: what `rhizome.status()` tells, once it is known. */
export function useSyncStatus(rhizome) {
  const watch = (tell) => rhizome?.watchStatus(tell, () => tell(undefined));
  const store = useMemo(() => new Store(watch), [rhizome]);
  return useSyncExternalStore(store.subscribe, store.value, store.value);
}

/**
 * Follows what the person lets an app do with a collection: `'write'`, which is reading, too,
 * `'read'`, or `undefined`.
 */
export function usePermission(access, collection) {
  const store = useMemo(() => {
    const may = () => access?.may(collection);
    return new Store((tell) => access?.watch(() => tell(may())), may());
  }, [access, collection]);
  return useSyncExternalStore(store.subscribe, store.value, store.value);
}

/** Gives a `<textarea>` or an `<input>` a text that several people write: `ref={useText(doc, 'body')}`. */
export function useText(ref, name) {
  const same = useSame(ref);
  const [field, setField] = useState(null);
  useEffect(() => {
    if (!field || !same) return undefined;
    const letGo = bindText(field, same, name);
    return () => {
      letGo();
      field.value = '';
    };
  }, [field, same, name]);
  return setField;
}

const noDocument = { doc: undefined, isLoading: true, error: undefined };
const noDocuments = { docs: [], isLoading: true, error: undefined };

/** Follows what can be watched; nothing, as long as `asked` is undefined. */
function useWatched(asked, first, read) {
  const same = useSame(asked);
  const store = useMemo(() => {
    const watch = (tell) => {
      let last = first;
      const hear = (news) => tell((last = { ...read(news), isLoading: false, error: undefined }));
      // What a page shows of a pod that is lost may be the last copy.
      const fail = (error) => tell({ ...(error.code === 'data-loss' ? last : first), isLoading: false, error });
      try {
        return same?.watch(hear, fail);
      } catch (error) {
        // A path may come from an address that somebody typed.
        return fail(error);
      }
    };
    return new Store(watch, first);
  }, [same]);
  return useSyncExternalStore(store.subscribe, store.value, store.value);
}

/** The first of equal questions: a component may write its query anew at each rendering. */
function useSame(given) {
  const asked = given || undefined;
  const [kept, keep] = useState(asked);
  if (kept === asked || kept?.isEqual(asked)) return kept;
  keep(asked);
  return asked;
}

/** The newest value of something that is watched while a component shows it. */
class Store {
  #watch;
  #value;

  constructor(watch, first) {
    this.#watch = watch;
    this.#value = first;
  }

  value = () => this.#value;

  subscribe = (changed) => {
    const tell = (value) => {
      this.#value = value;
      changed();
    };
    return this.#watch(tell) ?? (() => {});
  };
}

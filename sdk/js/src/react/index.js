// Hooks for React: what a component shows stays what the pod holds.

import { useEffect, useMemo, useRef, useState, useSyncExternalStore } from 'react';
import { RhizomeError } from '../error.js';
import { bindText } from '../field.js';
import { unheard } from '../isolated.js';
import { watchTogether } from './together.js';

/** Follows a document: `{ doc, isLoading, error }`, with `doc` undefined if there is none. */
export function useDoc(ref) {
  return useWatched(ref, (doc) => ({ doc }));
}

/** Follows a collection or a query: `{ docs, isLoading, error }`. */
export function useQuery(query) {
  // Each component has an array of its own, to sort as it likes.
  return useWatched(query, (result) => ({ docs: [...(result?.docs ?? [])] }));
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

/**
 * Gives a `<textarea>` or an `<input>` a text that several people write: `ref={useText(doc, 'body')}`. `fail` hears
 * what is refused; if nobody listens, the error is nobody's, as any other.
 */
export function useText(ref, name, fail = unheard) {
  const same = useSame(ref);
  const [field, setField] = useState(null);
  const newest = useRef(fail);
  useEffect(() => void (newest.current = fail));
  useEffect(() => {
    if (!field || !same) return undefined;
    try {
      const letGo = bindText(field, same, name, (error) => newest.current(error));
      return () => {
        letGo();
        field.value = '';
      };
    } catch (error) {
      // A path may come from an address that somebody typed.
      return void newest.current(error);
    }
  }, [field, same, name]);
  return setField;
}

/** Follows the spaces of a `Rhizome` or an `Access`, with their members: `{ spaces, isLoading, error }`. */
export function useSpaces(owner) {
  return useList(owner?.spaces, 'spaces');
}

/** Follows the other participants of `db.presence(path)`, and publishes `value` while mounted: `{ peers, isLoading, error }`. */
export function usePresence(presence, value) {
  const [same, json] = [useSame(presence), JSON.stringify(value)];
  const [refusal, setRefusal] = useState();
  const target = json === undefined ? undefined : same;
  useEffect(() => void target?.set(JSON.parse(json)).then(() => setRefusal(undefined), setRefusal), [target, json]);
  // A value that cannot be cleared expires.
  useEffect(() => () => void target?.clear().catch(() => {}), [target]);
  const result = useList(same, 'peers');
  return refusal ? { ...result, error: refusal } : result;
}

/** Follows a source whose `watch` reports an array, which the result has under `name`. */
function useList(source, name) {
  const store = useMemo(() => {
    const result = (list, error) => ({ [name]: list, isLoading: false, error });
    const watch = (tell) => source?.watch((list) => tell(result(list)), (error) => tell(result([], error)));
    return new Store(watch, { ...result([]), isLoading: true });
  }, [source]);
  return useSyncExternalStore(store.subscribe, store.value, store.value);
}

/** Follows what can be watched; nothing, as long as `asked` is undefined. */
function useWatched(asked, read) {
  const same = useSame(asked);
  const store = useMemo(() => {
    const first = { ...read(), isLoading: true, error: undefined };
    const watch = (tell) => {
      let last = first;
      const hear = (news) => tell((last = { ...read(news), isLoading: false, error: undefined }));
      // What a page shows of a pod that is lost may be the last copy.
      const fail = (error) => tell({ ...(error.code === 'data-loss' ? last : first), isLoading: false, error });
      try {
        return same && watchTogether(same, hear, fail);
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
  if (asked && !asked.isEqual) throw RhizomeError.invalid('invalid hook argument: expected a document reference or a query from `@rhizome/sdk`');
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

// Hooks for React: what a component shows stays what the pod holds.

import { useEffect, useMemo, useRef, useState, useSyncExternalStore } from 'react';
import * as live from '../bindings/live.js';
import { attachText } from '../bindings/text.js';
import { unheard } from '../isolated.js';

/** Follows a document: `{ doc, isLoading, error }`, with `doc` undefined if there is none. */
export function useDoc(ref) {
  return useLive(live.liveDoc, useSame(ref));
}

/** Follows a collection or a query: `{ docs, isLoading, error }`. */
export function useQuery(query) {
  return useLive(live.liveQuery, useSame(query));
}

/** Follows the result of `reduce()`: `{ state, states, pending, skipped, isLoading, error }`. */
export function useReduction(reduction) {
  return useLive(live.liveReduction, reduction);
}

/** Follows how this device stands to the others: what `rhizome.status()` tells, once it is known. */
export function useSyncStatus(rhizome) {
  return useLive(live.liveStatus, rhizome);
}

/**
 * Follows what the person lets an app do with a collection: `'write'`, which is reading, too,
 * `'read'`, or `undefined`.
 */
export function usePermission(access, collection) {
  return useLive(live.livePermission, access, collection);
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
    return attachText(field, same, name, (error) => newest.current(error));
  }, [field, same, name]);
  return setField;
}

/** Follows the spaces of a `Rhizome` or an `Access`, with their members: `{ spaces, isLoading, error }`. */
export function useSpaces(owner) {
  return useLive(live.liveSpaces, owner);
}

/** Follows the other participants of `db.presence(path)`, and publishes `value` while mounted: `{ peers, isLoading, error }`. */
export function usePresence(presence, value) {
  const [same, json] = [useSame(presence), JSON.stringify(value)];
  const [refusal, setRefusal] = useState();
  const target = json === undefined ? undefined : same;
  useEffect(() => void target?.set(JSON.parse(json)).then(() => setRefusal(undefined), setRefusal), [target, json]);
  // A value that cannot be cleared expires.
  useEffect(() => () => void target?.clear().catch(() => {}), [target]);
  const result = useLive(live.livePeers, same);
  return refusal ? { ...result, error: refusal } : result;
}

/** Subscribes to `create(...inputs)`, and again when an input changes. */
function useLive(create, ...inputs) {
  const store = useMemo(() => new Store(create(...inputs)), inputs);
  return useSyncExternalStore(store.subscribe, store.value, store.value);
}

/** The first of equal questions: a component may write its query anew at each rendering. */
function useSame(given) {
  const [kept, keep] = useState(live.stable(given));
  const same = live.stable(given, kept);
  if (same !== kept) keep(same);
  return same;
}

/** The newest value of something that is watched while a component shows it. */
class Store {
  #watch;
  #value;

  constructor({ watch, initial }) {
    this.#watch = watch;
    this.#value = initial;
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

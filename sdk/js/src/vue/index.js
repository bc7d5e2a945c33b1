// Vue composables. `index.d.ts` documents them.

/** @import { ComputedRef, MaybeRefOrGetter } from 'vue' */
/** @import { Access, DocumentRef, Presence, Reduction, Rhizome } from '../index.js' */
/** @import { Fail, Live, Source } from '../bindings/types.js' */
/** @template T @typedef {MaybeRefOrGetter<T | undefined>} Input */
import { computed, shallowRef, toValue, watchEffect } from 'vue';
import * as live from '../bindings/live.js';
import { attachText } from '../bindings/text.js';

/** @param {Input<Source>} ref */
export const useDoc = (ref) => split(useLive(useStable(ref), live.liveDoc));

/** @param {Input<Source>} query */
export const useQuery = (query) => split(useLive(useStable(query), live.liveQuery));

/** @param {Input<Reduction<unknown>>} reduction */
export const useReduction = (reduction) => split(useLive(reduction, live.liveReduction));

/** @param {Input<Rhizome | Access>} owner */
export const useSpaces = (owner) => split(useLive(owner, live.liveSpaces));

/** @param {Input<Presence>} presence */
export const usePeers = (presence) => split(useLive(useStable(presence), live.livePeers));

/** @param {Input<Rhizome>} rhizome */
export const useSyncStatus = (rhizome) => useLive(rhizome, live.liveStatus);

/** @param {Input<Access>} access @param {MaybeRefOrGetter<string>} collection */
export function usePermission(access, collection) {
  return useLive(access, (current) => live.livePermission(current, toValue(collection)));
}

/** @param {Input<DocumentRef>} ref @param {MaybeRefOrGetter<string>} field @param {Fail} [fail] */
export function useText(ref, field, fail) {
  const [element, target, name] = [shallowRef(), useStable(ref), computed(() => toValue(field))];
  useEffect(() => attachText(element.value, target.value, name.value, fail));
  return element;
}

/**
 * @template {{ isEqual(other: unknown): boolean }} T
 * @param {Input<T>} input @returns {ComputedRef<T | undefined>}
 */
function useStable(input) {
  return computed((previous) => live.stable(toValue(input), previous));
}

/** @template S, T @param {Input<S>} input @param {(source?: S) => Live<T>} create */
function useLive(input, create) {
  // Each source has its own state, so the previous one's result is never shown for it.
  const current = computed(() => {
    const { initial, watch } = create(toValue(input));
    return { watch, state: shallowRef({ result: initial }) };
  });
  useEffect(() => {
    const { watch, state } = current.value;
    return watch((result) => (state.value = { result }));
  });
  return computed(() => current.value.state.value.result);
}

/** @param {() => (() => void) | undefined} start Not called during server rendering. */
function useEffect(start) {
  watchEffect((onCleanup) => {
    const stop = start();
    if (stop) onCleanup(stop);
  });
}

/** @template {object} T @param {ComputedRef<T>} state */
function split(state) {
  const names = /** @type {(keyof T)[]} */ (Object.keys(state.value));
  return Object.fromEntries(names.map((name) => [name, computed(() => state.value[name])]));
}

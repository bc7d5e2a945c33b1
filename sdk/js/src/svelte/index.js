// Svelte stores and an action, which need no import from Svelte. `index.d.ts` documents them.

/** @import { Fail, Live } from '../bindings/types.js' */
/** @typedef {import('./index.js').TextOptions<Record<string, unknown>>} TextOptions */
import * as live from '../bindings/live.js';
import { attachText } from '../bindings/text.js';
import { soon, unheard } from '../isolated.js';

export const docStore = storeOf(live.liveDoc);
export const queryStore = storeOf(live.liveQuery);
export const reductionStore = storeOf(live.liveReduction);
export const spacesStore = storeOf(live.liveSpaces);
export const peersStore = storeOf(live.livePeers);
export const syncStatusStore = storeOf(live.liveStatus);
export const permissionStore = storeOf(live.livePermission);

/** @param {HTMLInputElement | HTMLTextAreaElement} element @param {TextOptions} options */
export function text(element, { ref, field, fail }) {
  /** @type {Fail} */
  const report = (error) => (fail ?? unheard)(error);
  let detach = attachText(element, ref, field, report);
  return {
    /** @param {TextOptions} next */
    update(next) {
      fail = next.fail;
      if (live.stable(next.ref, ref) === ref && next.field === field) return;
      ({ ref, field } = next);
      detach?.();
      detach = attachText(element, ref, field, report);
    },
    destroy: () => detach?.(),
  };
}

/** @template {unknown[]} A @template T @param {(...source: A) => Live<T>} create */
function storeOf(create) {
  return (/** @type {A} */ ...source) => readable(create(...source));
}

/** @template T @param {Live<T>} source */
function readable({ initial, watch }) {
  /** @type {Set<{ run: (value: T) => void }>} */
  const subscribers = new Set();
  /** @type {(() => void) | undefined} */
  let stop;
  let value = initial;
  /** @param {T} next */
  const publish = (next) => {
    value = next;
    for (const { run } of subscribers) run(value);
  };
  const release = () => {
    if (subscribers.size > 0) return;
    stop?.();
    [stop, value] = [undefined, initial];
  };
  return {
    /** @param {(value: T) => void} run */
    subscribe(run) {
      stop ??= watch(publish);
      const subscriber = { run };
      subscribers.add(subscriber);
      run(value);
      return () => {
        subscribers.delete(subscriber);
        // Svelte unsubscribes first when it swaps stores. An equal store takes over the listener.
        soon(release);
      };
    },
  };
}

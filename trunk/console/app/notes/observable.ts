import { useState } from 'preact/hooks';
import { useAbortable } from '../hooks/pod.ts';

/** State that outlives the components that show it. */
export class Observable {
  #events = new EventTarget();
  revision = 0;

  subscribe(signal: AbortSignal, listener: () => void) {
    this.#events.addEventListener('change', listener, { signal });
  }

  protected notify() {
    this.revision += 1;
    this.#events.dispatchEvent(new Event('change'));
  }
}

/** Renders the component again whenever `source` changes. */
export function useObserved<T extends Observable>(source: T) {
  const [, redraw] = useState({});
  useAbortable((signal) => source.subscribe(signal, () => redraw({})), [source]);
  return source;
}

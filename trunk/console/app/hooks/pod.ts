// Hooks for the pod, its status and the address.

import { createContext } from 'preact';
import { useContext, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import type { Context, Status } from '../types.js';
import { currentRoute } from '../ui/route.js';

export const PodContext = createContext<Context | undefined>(undefined);

export function usePod(): Context {
  const context = useContext(PodContext);
  if (!context) throw new Error('usePod() needs a PodContext provider');
  return context;
}

/** Runs `start` at once, and aborts its signal when `deps` change or the component unmounts. */
export function useAbortable(start: (signal: AbortSignal) => void, deps: unknown[]) {
  useLayoutEffect(() => {
    const controller = new AbortController();
    start(controller.signal);
    return () => controller.abort();
  }, deps);
}

/** The pod's status. The component also renders again when `monitor.error` changes. */
export function useStatus(): Status {
  const { monitor } = usePod();
  const [, redraw] = useState({});
  useAbortable((signal) => monitor.on('status', signal, () => redraw({})), [monitor]);
  return monitor.status;
}

export function useRoute() {
  const [, redraw] = useState({});
  useAbortable((signal) => addEventListener('hashchange', () => redraw({}), { signal }), []);
  return useMemo(currentRoute, [location.hash]);
}

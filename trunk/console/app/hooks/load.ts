// Hooks that load a value from the pod.

import { useEffect, useMemo, useState } from 'preact/hooks';
import { coalesce } from '../model/coalesce.ts';
import { useAbortable, usePod } from './pod.ts';

const RETRY_MS = { first: 1000, max: 30_000 };

export interface LoadState<T> {
  /** The last value loaded for the current dependencies. A failed reload keeps it. */
  value: T | undefined;
  /** Why the last load failed, if it did. */
  error: unknown;
  /** True until the first load for the current dependencies ends. */
  loading: boolean;
  reload(): Promise<void>;
}

type Load<T> = (signal: AbortSignal) => Promise<T>;

/** Loads a value, and again when `deps` change. */
export function useLoad<T>(load: Load<T>, deps: unknown[]): LoadState<T> {
  const [, redraw] = useState({});
  const run = useMemo(() => {
    const controller = new AbortController();
    const reload = coalesce(async () => {
      if (controller.signal.aborted) return;
      try {
        Object.assign(state, { value: await load(controller.signal), error: undefined });
      } catch (error) {
        state.error = error;
      }
      state.loading = false;
      if (!controller.signal.aborted) redraw({});
    });
    const state: LoadState<T> = { value: undefined, error: undefined, loading: true, reload };
    return { state, controller };
  }, deps);
  useAbortable(
    (signal) => {
      signal.addEventListener('abort', () => run.controller.abort());
      run.state.reload();
    },
    [run],
  );
  return { ...run.state };
}

/** Like `useLoad`, and loads again whenever the pod's data changes. */
export function useLive<T>(load: Load<T>, deps: unknown[]): LoadState<T> {
  const { monitor } = usePod();
  const state = useLoad(load, deps);
  useAbortable((signal) => monitor.on('data', signal, state.reload), [monitor, state.reload]);
  return state;
}

/** Repeats a failed load with exponential backoff. */
export function useRetry<T>(state: LoadState<T>): LoadState<T> {
  const [failures, setFailures] = useState(0);
  const [hasFailed, { reload }] = [Boolean(state.error), state];
  useEffect(() => {
    if (!hasFailed) return setFailures(0);
    const retry = () => reload().then(() => setFailures(failures + 1));
    const timer = setTimeout(retry, Math.min(RETRY_MS.first * 2 ** failures, RETRY_MS.max));
    return () => clearTimeout(timer);
  }, [hasFailed, reload, failures]);
  return state;
}

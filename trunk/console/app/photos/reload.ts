// Follows changes without keeping the device busy. A first sync reports several each second.

import { useMemo } from 'preact/hooks';
import { isUploading } from '../files/upload.tsx';
import { useLoad } from '../hooks/load.ts';
import { useAbortable, usePod } from '../hooks/pod.ts';
import { paced } from './paced.ts';

export function useChanges(reload: () => unknown) {
  const { monitor } = usePod();
  useAbortable((signal) => monitor.on('data', signal, () => isUploading() || reload()), [reload]);
}

/** Like `useLive`, for a load whose cost grows with the number of photos. */
export function usePaced<T>(load: () => Promise<T>, deps: unknown[]) {
  const state = useLoad(load, deps);
  useChanges(useMemo(() => paced(state.reload), [state.reload]));
  return state;
}

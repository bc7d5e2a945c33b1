// Asks for a directory in the system's own dialog.

import type { ComponentChildren } from 'preact';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { ErrorNotice } from './blocks.tsx';

interface Props {
  /** The pod accepts the choice only for this purpose. */
  purpose: 'sync' | 'site';
  onCancel: () => void;
  children: (dir: string) => ComponentChildren;
}

export function PickedFolder({ purpose, onCancel, children }: Props) {
  const { backend } = usePod();
  const { value, error } = useLoad(async (signal) => {
    const { dir } = await backend.call('console.folder.pick', { purpose }, { signal });
    if (!dir) onCancel();
    return dir;
  }, []);
  if (error) return <ErrorNotice error={error} />;
  if (value) return <>{children(value)}</>;
  return <p role="status">Choose a folder in the window that opened. It may be behind this one.</p>;
}

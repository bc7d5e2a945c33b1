// The open link, and loading from it.

import { createContext } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import { dataUrl } from '../app/ui/files.js';
import type { Link } from './link.ts';
import type { Stored } from './listing.ts';

export const LinkContext = createContext<Link | undefined>(undefined);

export const useLink = () => useContext(LinkContext) as Link;

/** Loads a value once. Unmounting aborts the signal. */
export function useOnce<T>(load: (signal: AbortSignal) => Promise<T>) {
  const [state, setState] = useState<{ value?: T; error?: unknown }>({});
  useEffect(() => {
    const controller = new AbortController();
    load(controller.signal).then(
      (value) => setState({ value }),
      (error: unknown) => setState({ error }),
    );
    return () => controller.abort();
  }, []);
  return state;
}

/** An address for an `img`, `video` or `audio` element, valid until `signal` aborts. */
export async function addressOf(contents: Blob, type: string, signal: AbortSignal) {
  // Unlike a blob, it shares no origin with this page if it is opened as a document.
  if (type === 'image/svg+xml') return dataUrl(contents, type);
  signal.throwIfAborted();
  const address = URL.createObjectURL(new Blob([contents], { type }));
  signal.addEventListener('abort', () => URL.revokeObjectURL(address));
  return address;
}

export function usePicture(stored: Stored, type: string) {
  const link = useLink();
  return useOnce(async (signal) => addressOf(await link.read(stored, signal), type, signal));
}

// Keeps the same text on screen when a note changes between reading and editing.

import { useMemo, useRef } from 'preact/hooks';

/** The distance from the top of the window to the first line that no toolbar covers. */
export const TOP = 120;

/** The visible part of a text. Lines count from 0, and a fraction is a position within one. */
export interface Viewport {
  /** The line at `TOP`. Absent if the text starts below that. */
  first?: number;
  last: number;
}

export interface Handover {
  /** What the previous mode showed. Absent if the note was opened in this one. */
  viewport?: Viewport;
  /** Set by the mode that is on screen. */
  measure: { current: (() => Viewport) | undefined };
}

export function useHandover(isEditing: boolean): Handover {
  const measure = useRef<() => Viewport>(undefined);
  // During rendering, the page still shows the previous mode. An effect would be too late.
  return useMemo(() => ({ viewport: measure.current?.(), measure }), [isEditing]);
}

/** Scrolls now, and again whenever a picture in `root` takes its size, until the user acts. */
export function holdPosition(root: HTMLElement, scroll: () => void, signal: AbortSignal) {
  const held = new AbortController();
  const options = { capture: true, passive: true, signal: held.signal };
  const release = () => held.abort();
  signal.addEventListener('abort', release);
  for (const type of ['wheel', 'pointerdown', 'keydown', 'beforeinput']) {
    addEventListener(type, release, options);
  }
  root.addEventListener('load', scroll, options);
  scroll();
}

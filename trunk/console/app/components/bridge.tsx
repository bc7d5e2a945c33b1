// Nests components and the DOM builders of `ui/` in each other.

import { type ComponentChildren, render as renderInto } from 'preact';
import { useRef } from 'preact/hooks';
import { PodContext, useAbortable, usePod } from '../hooks/pod.ts';
import type { Context } from '../types.js';
import { type Child, fill, h } from '../ui/dom.js';

type DomProps = { render: (context: Context) => Child; deps?: unknown[] };

/** Shows DOM nodes, and builds them again when `deps` change. */
export function Dom({ render, deps = [] }: DomProps) {
  const context = usePod();
  const region = useRef<HTMLDivElement>(null);
  useAbortable(
    (signal) => region.current && fill(region.current, render({ ...context, signal })),
    [context, ...deps],
  );
  return <div class="region" ref={region} />;
}

/** Renders components into a new node, until the context's signal aborts. */
export function mount(context: Context, content: ComponentChildren): HTMLElement {
  const region = h('div.region');
  if (context.signal.aborted) return region;
  renderInto(<PodContext.Provider value={context}>{content}</PodContext.Provider>, region);
  context.signal.addEventListener('abort', () => queueMicrotask(() => renderInto(null, region)));
  return region;
}

// Maps between the reader's scroll position and the lines of the source.

import { useRef } from 'preact/hooks';
import { useAbortable } from '../../hooks/pod.ts';
import { type Handover, TOP, type Viewport, holdPosition } from '../position.ts';

/** Returns the ref for the element that contains the rendered text. */
export function useReaderPosition({ viewport, measure }: Handover) {
  const ref = useRef<HTMLElement>(null);
  useAbortable((signal) => {
    const article = ref.current;
    if (!article) return;
    measure.current = () => viewportOf(article);
    const first = viewport?.first;
    if (first !== undefined) holdPosition(article, () => scrollToLine(article, first), signal);
    else if (viewport) scrollTo(0, 0);
  }, []);
  return ref;
}

function viewportOf(article: HTMLElement): Viewport {
  const [blocks, { top, bottom }] = [blocksOf(article), article.getBoundingClientRect()];
  const lineAt = (y: number) => {
    const block = blocks.find((it) => it.bottom > y);
    if (!block) return blocks.at(-1)?.end ?? 0;
    const fraction = Math.max(y - block.top, 0) / (block.bottom - block.top);
    return block.start + fraction * (block.end - block.start);
  };
  return {
    first: top < TOP && scrollY > 0 ? lineAt(TOP) : undefined,
    last: bottom <= innerHeight ? Infinity : lineAt(innerHeight - TOP),
  };
}

function scrollToLine(article: HTMLElement, line: number) {
  const blocks = blocksOf(article);
  const block = blocks.find(({ end }) => end > line) ?? blocks.at(-1);
  if (!block) return;
  const fraction = Math.min(Math.max(line - block.start, 0) / (block.end - block.start), 1);
  scrollBy(0, block.top + fraction * (block.bottom - block.top) - TOP);
}

/** The note's own visible blocks, in order. One that contains others ends where they begin. */
function blocksOf(article: HTMLElement) {
  const elements = article.querySelectorAll<HTMLElement>(
    '[data-lines]:not(.embed *, .footnotes *, details:not([open]) *)',
  );
  const all = Array.from(elements, (element) => {
    const [start, end] = (element.dataset.lines ?? '').split(' ').map(Number);
    const { top, bottom } = element.getBoundingClientRect();
    return { start, end, top, bottom };
  });
  const own = all.map((block, at) => {
    const next = all.at(at + 1);
    return next && next.start < block.end ? { ...block, end: next.start, bottom: next.top } : block;
  });
  return own.filter(({ start, end, top, bottom }) => end > start && bottom > top);
}

// Photos under month headings. Only the rows near the screen exist.

import type { ComponentChildren, RefObject } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { useAbortable } from '../hooks/pod.ts';
import { monthText } from './dates.ts';
import { HEADING_PIXELS, follow, layOut, visibleIn } from './layout.ts';
import { type Feed, type Photo, keyOf } from './photo.ts';

/** How far beyond the screen tiles exist. Each row costs a phone some 50 kB. */
const MARGIN_PIXELS = 150;

/** The height of the toolbar that stays above the grid. */
const TOOLBAR_PIXELS = 60;

export type ScrollToMonth = (month: string) => void;

interface Props {
  feed: Feed;
  tile(photo: Photo): ComponentChildren;
  /** Shown beside a month's heading. */
  action(month: string): ComponentChildren;
  scroller: RefObject<ScrollToMonth | undefined>;
}

export function Grid({ feed, tile, action, scroller }: Props) {
  const ref = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ width: 0, y: 0 });
  const measure = () => {
    const { width = 0, top = 0 } = ref.current?.getBoundingClientRect() ?? {};
    setView((old) => (old.width === width && old.y === -top ? old : { width, y: -top }));
  };
  useAbortable((signal) => {
    const observer = new ResizeObserver(measure);
    observer.observe(document.body);
    signal.addEventListener('abort', () => observer.disconnect());
    addEventListener('scroll', measure, { signal, passive: true });
    addEventListener('resize', () => setView((old) => ({ ...old })), { signal });
  }, []);
  const layout = useMemo(() => layOut(feed.sections, view.width), [feed.sections, view.width]);
  const drawn = useRef(layout);
  // A month's size is known only once it is loaded, and the photos on the screen must not move.
  const y = drawn.current.pitch > 1 ? follow(drawn.current, layout, view.y) : view.y;
  useLayoutEffect(() => {
    drawn.current = layout;
    if (Math.abs(y - view.y) >= 1) scrollBy(0, y - view.y);
    measure();
  }, [layout]);
  scroller.current = (month) => {
    const top = layout.blocks.find((block) => block.month === month)?.top ?? 0;
    scrollBy(0, top + (ref.current?.getBoundingClientRect().top ?? 0) - TOOLBAR_PIXELS);
  };
  const visible =
    view.width > 0 ? visibleIn(layout, y - MARGIN_PIXELS, y + innerHeight + MARGIN_PIXELS) : [];
  const months = visible.map(({ block }) => block.month);
  useLayoutEffect(() => feed.show('grid', months), [feed, months.join()]);
  const { columns, pitch, side } = layout;
  const cell = (photo: Photo | undefined, index: number) => {
    const [left, top] = [
      (index % columns) * pitch,
      HEADING_PIXELS + Math.floor(index / columns) * pitch,
    ];
    const style = { left: `${left}px`, top: `${top}px`, width: `${side}px`, height: `${side}px` };
    return (
      <div
        key={photo ? keyOf(photo) : index}
        class="photo-cell"
        style={style}
        aria-busy={!photo || undefined}
      >
        {photo && tile(photo)}
      </div>
    );
  };
  return (
    <div ref={ref} class="photo-grid" style={{ height: `${layout.height}px` }}>
      {visible
        .filter(({ block }) => block.count > 0)
        .map(({ block, first, end }) => (
          <div key={block.month} class="photo-month" style={{ top: `${block.top}px` }}>
            <div class="toolbar" style={{ height: `${HEADING_PIXELS}px` }}>
              <h2 class="grow">{monthText(block.month)}</h2>
              {action(block.month)}
            </div>
            {Array.from({ length: end - first }, (_, at) =>
              cell(block.photos[first + at], first + at),
            )}
          </div>
        ))}
    </div>
  );
}

// The positions of months and tiles in a grid.

import type { Section } from './photo.ts';

export const HEADING_PIXELS = 48;

const GAP_PIXELS = 2;
const TILE_PIXELS_MIN = 140;
const COLUMNS_MIN = 3;

export type Block = Section & { top: number; height: number };

export function layOut(sections: Section[], width: number) {
  const columns = Math.max(Math.floor(width / TILE_PIXELS_MIN), COLUMNS_MIN);
  const pitch = (width + GAP_PIXELS) / columns;
  let bottom = 0;
  // An empty month keeps its place, so that it is loaded again when photos return to it.
  const blocks = sections.map((section): Block => {
    const height = section.count && HEADING_PIXELS + Math.ceil(section.count / columns) * pitch;
    return { ...section, height, top: (bottom += height) - height };
  });
  return { columns, pitch, side: pitch - GAP_PIXELS, blocks, height: bottom };
}

export type Layout = ReturnType<typeof layOut>;

/** The months between two heights, each with the range of its tiles there. */
export function visibleIn({ blocks, columns, pitch }: Layout, from: number, to: number) {
  return blocks
    .filter(({ top, height }) => top <= to && top + height >= from)
    .map((block) => {
      const rowAt = (y: number) => Math.floor((y - block.top - HEADING_PIXELS) / pitch);
      const first = Math.max(rowAt(from), 0) * columns;
      return { block, first, end: Math.min((rowAt(to) + 1) * columns, block.count) };
    });
}

/** Where the content at height `y` is in another layout. */
export function follow(before: Layout, after: Layout, y: number) {
  const old = before.blocks.find(({ top, height }) => top + height > y);
  const now = after.blocks.find(({ month }) => month === old?.month);
  if (y <= 0 || !old || !now) return y;
  const scale = (after.pitch / after.columns) * (before.columns / before.pitch);
  return now.top + Math.min((y - old.top) * scale, now.height);
}

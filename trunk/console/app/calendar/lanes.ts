// Puts the overlapping events of one day side by side.

import { DAY_MS, HOUR_MS } from './time.ts';

/** A shorter event is drawn this long, so that its title fits. */
const LENGTH_MS_MIN = HOUR_MS / 2;

/** `found` is sorted by start. `top` and `bottom` are milliseconds since the start of `day`. */
export function inLanes<T extends { from: number; to: number }>(found: T[], day: number) {
  const boxes: { entry: T; top: number; bottom: number; lane: number; ends: number[] }[] = [];
  // The end of each lane, shared by the events that overlap directly or through others.
  let ends: number[] = [];
  for (const entry of found) {
    const top = Math.min(Math.max(entry.from - day, 0), DAY_MS - LENGTH_MS_MIN);
    const bottom = Math.min(Math.max(entry.to - day, top + LENGTH_MS_MIN), DAY_MS);
    if (ends.every((end) => end <= top)) ends = [];
    const free = ends.findIndex((end) => end <= top);
    const lane = free < 0 ? ends.length : free;
    ends[lane] = bottom;
    boxes.push({ entry, top, bottom, lane, ends });
  }
  return boxes.map(({ ends, ...box }) => ({ ...box, lanes: ends.length }));
}

// Pinching, panning and swiping in the viewer.

import { useRef, useState } from 'preact/hooks';

const SCALE_MAX = 8;
const DOUBLE_CLICK_SCALE = 2.5;
const SWIPE_PIXELS = 50;

/** Dragging in this strip at the bottom of a video seeks. */
const CONTROLS_PIXELS = 80;

/** Relative to the middle of the stage. */
type Point = { x: number; y: number };

type Zoom = Point & { scale: number };

const WHOLE: Zoom = { scale: 1, x: 0, y: 0 };

const clamp = (value: number, limit: number) => Math.min(Math.max(value, -limit), limit);

/** Scales by `factor`, and moves what was at `from` to `to`. The picture never leaves the stage. */
function moved(zoom: Zoom, box: DOMRect, factor: number, from: Point, to = from): Zoom {
  const scale = Math.min(Math.max(zoom.scale * factor, 1), SCALE_MAX);
  const along = (axis: 'x' | 'y', length: number) =>
    clamp(to[axis] - ((from[axis] - zoom[axis]) * scale) / zoom.scale, (length * (scale - 1)) / 2);
  return { scale, x: along('x', box.width), y: along('y', box.height) };
}

function spanOf(pointers: Map<number, Point>) {
  const [a, b = a] = pointers.values();
  return { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2, length: Math.hypot(a.x - b.x, a.y - b.y) };
}

/** `onSwipe` gets 1 for the next photo, and -1 for the previous one. */
export function useZoom(canZoom: boolean, onSwipe: (by: number) => unknown) {
  const ref = useRef<HTMLDivElement>(null);
  const [zoom, setZoom] = useState(WHOLE);
  const [dragged, setDragged] = useState(0);
  const pointers = useRef(new Map<number, Point>()).current;
  const swipeStart = useRef<Point | undefined>(undefined);
  const box = () => ref.current?.getBoundingClientRect() ?? new DOMRect();
  const pointOf = ({ clientX, clientY }: MouseEvent) => {
    const { left, top, width, height } = box();
    return { x: clientX - left - width / 2, y: clientY - top - height / 2 };
  };
  const zoomBy = (factor: number, from: Point = WHOLE, to = from) =>
    canZoom && setZoom((old) => moved(old, box(), factor, from, to));
  const release = (event: PointerEvent) => {
    const [start, end] = [swipeStart.current, pointOf(event)];
    pointers.delete(event.pointerId);
    swipeStart.current = undefined;
    setDragged(0);
    if (!start || event.type !== 'pointerup') return;
    const [x, y] = [end.x - start.x, end.y - start.y];
    if (Math.abs(x) > Math.max(SWIPE_PIXELS, Math.abs(y))) onSwipe(x < 0 ? 1 : -1);
  };
  const handlers = {
    onPointerDown(event: PointerEvent) {
      const { target, clientY, pointerId, button } = event;
      const isVideo = target instanceof HTMLVideoElement;
      if (
        button !== 0 ||
        (isVideo && target.getBoundingClientRect().bottom - clientY < CONTROLS_PIXELS)
      )
        return;
      if (target instanceof HTMLImageElement) target.setPointerCapture(pointerId);
      pointers.set(pointerId, pointOf(event));
      swipeStart.current = pointers.size === 1 && zoom.scale === 1 ? pointOf(event) : undefined;
      setDragged(0);
    },
    onPointerMove(event: PointerEvent) {
      if (!pointers.has(event.pointerId)) return;
      const before = spanOf(pointers);
      const after = spanOf(pointers.set(event.pointerId, pointOf(event)));
      if (swipeStart.current) setDragged(after.x - swipeStart.current.x);
      else zoomBy(before.length > 0 ? after.length / before.length : 1, before, after);
    },
    onPointerUp: release,
    onPointerCancel: release,
    onPointerLeave: release,
    onDblClick: (event: MouseEvent) =>
      zoomBy(zoom.scale > 1 ? 0 : DOUBLE_CLICK_SCALE, pointOf(event)),
    onWheel(event: WheelEvent) {
      event.preventDefault();
      zoomBy(Math.exp(-event.deltaY / (event.ctrlKey ? 100 : 400)), pointOf(event));
    },
  };
  const transform = `translate(${zoom.x + dragged}px, ${zoom.y}px) scale(${zoom.scale})`;
  return { ref, handlers, transform, zoomBy, isZoomed: zoom.scale > 1 };
}

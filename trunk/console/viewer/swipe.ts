// Swiping across a picture turns to its neighbour. Zooming is left to the browser.

import { useEffect, useRef } from 'preact/hooks';

const SWIPE_PIXELS = 50;

export function useSwipe(previous?: () => void, next?: () => void) {
  const start = useRef<Pick<Touch, 'clientX' | 'clientY'> | undefined>(undefined);
  useEffect(() => {
    const begin = ({ touches, target }: TouchEvent) => {
      const isPicture = target instanceof Element && target.matches('.preview > img');
      const isZoomed = (visualViewport?.scale ?? 1) > 1.01;
      const { clientX, clientY } = touches[0];
      start.current = isPicture && !isZoomed && touches.length === 1 ? { clientX, clientY } : undefined;
    };
    const end = ({ changedTouches: [to] }: TouchEvent) => {
      const from = start.current ?? to;
      const [x, y] = [to.clientX - from.clientX, to.clientY - from.clientY];
      start.current = undefined;
      if (Math.abs(x) > Math.max(SWIPE_PIXELS, Math.abs(y))) (x < 0 ? next : previous)?.();
    };
    const controller = new AbortController();
    addEventListener('touchstart', begin, { signal: controller.signal, passive: true });
    addEventListener('touchend', end, { signal: controller.signal });
    return () => controller.abort();
  });
}

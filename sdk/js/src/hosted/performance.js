// `firebase/performance`. Traces become User Timing measures on this device.

import { FirebaseError } from '../firestore/error.js';
import { handleGetter, needsServer, warnOnce } from './service.js';

/** @import { PerformanceTrace } from './performance.js' */

export const getPerformance = handleGetter('getPerformance');
export const initializePerformance = getPerformance;

/** @type {typeof import('./performance.js').trace} */
export const trace = (_performance, name) => {
  const [metrics, attributes] = [new Map(), new Map()];
  /** @type {number | undefined} */
  let startedAt;

  /** @type {PerformanceTrace['record']} */
  const measure = (start, duration, extra) => {
    const detail = {
      metrics: { ...Object.fromEntries(metrics), ...extra?.metrics },
      attributes: { ...Object.fromEntries(attributes), ...extra?.attributes },
    };
    performance.measure?.(name, { start: Math.max(0, start), duration, detail });
    warnOnce(needsServer('performance/unimplemented', 'trace', 'a server to upload traces to'));
  };

  return {
    start: () => void (startedAt = performance.now()),
    stop() {
      if (startedAt === undefined) {
        throw new FirebaseError('performance/trace stopped', `stop(): '${name}' is not running`);
      }
      measure(startedAt, performance.now() - startedAt);
      startedAt = undefined;
    },
    record: (unixMs, duration, extra) => measure(unixMs - performance.timeOrigin, duration, extra),
    getMetric: (key) => metrics.get(key) ?? 0,
    putMetric: (key, value) => void metrics.set(key, Math.floor(value)),
    incrementMetric(key, by = 1) {
      this.putMetric(key, this.getMetric(key) + by);
    },
    getAttribute: (key) => attributes.get(key),
    getAttributes: () => Object.fromEntries(attributes),
    putAttribute: (key, value) => void attributes.set(key, value),
    removeAttribute: (key) => void attributes.delete(key),
  };
};

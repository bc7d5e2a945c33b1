import { coalesce } from '../model/coalesce.ts';

/** While calls keep coming, a task rests this many times as long as it works. */
const REST_FACTOR = 2;
const REST_MS_MAX = 60_000;

/** Like `coalesce`, with a pause after each run that grows with the run's duration. */
export function paced(task: () => Promise<void>) {
  let nextMs = 0;
  return coalesce(async () => {
    const restMs = nextMs - performance.now();
    if (restMs > 0) await new Promise((resolve) => setTimeout(resolve, restMs));
    const startMs = performance.now();
    await task();
    nextMs = performance.now() + Math.min((performance.now() - startMs) * REST_FACTOR, REST_MS_MAX);
  });
}

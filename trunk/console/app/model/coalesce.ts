/**
 * Wraps `task` so that runs never overlap. All calls during a run share one further run, so each
 * call resolves after a run that started later than the call.
 */
export function coalesce(task: () => Promise<void>): () => Promise<void> {
  let running = Promise.resolve();
  let queued: Promise<void> | undefined;
  const start = () => {
    queued = undefined;
    return task();
  };
  return () => (queued ??= running = running.then(start, start));
}

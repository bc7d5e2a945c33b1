// The ends of the pods' logs, for failure messages.

const PODS_MAX = 6;
const CHARACTERS_MAX = 2_000;

/** Functions that read a log, by pod folder, in the order of the last start. */
const readers = new Map();

export function addLog(folder, read) {
  readers.delete(folder);
  readers.set(folder, read);
}

/** Collects a pod's standard error, also across restarts. Returns a function that reads it. */
export function captureLog(folder, child) {
  let text = readers.get(folder)?.() ?? '';
  child.stderr.on('data', (part) => (text += part));
  addLog(folder, () => text);
  return () => text;
}

export function recentLogs() {
  const tail = ([folder, read]) => `\n--- log of ${folder}\n${read().slice(-CHARACTERS_MAX)}`;
  return [...readers].slice(-PODS_MAX).map(tail).join('');
}

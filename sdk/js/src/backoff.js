// The pause between two attempts of a transaction.

/**
 * The second attempt begins within so many milliseconds, and so many times as long as the first took; each later
 * one within so many times as long. With these, thirty transactions at once all succeed.
 */
const PAUSE_MS = 60;
const PAUSE_TIMES = 12;
const PAUSE_GROWTH = 3;
const PAUSE_MAX_MS = 5_000;

/** A test may fake timers since. */
const timerAtFirst = setTimeout;

/** Transactions that got in each other's way begin again at different times. */
export function backoff(attempt, tookMs) {
  const mostMs = (PAUSE_MS + PAUSE_TIMES * tookMs) * PAUSE_GROWTH ** (attempt - 1);
  const ms = Math.random() * Math.min(mostMs, PAUSE_MAX_MS);
  return new Promise((resolve) => new Set([timerAtFirst, setTimeout]).forEach((later) => later(resolve, ms)));
}

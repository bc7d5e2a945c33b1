// Tells, without loading them, whether a pod's databases are too large for a page's memory.

import { NEXT, SPACE } from './indexeddb.js';
import { done } from './requests.js';

/** Behind the name of a pod: an empty database that marks it as large. */
const LARGE = '\nlarge';

/** Version 1 has no marker. Its files are segments of 4 MiB, and the small ones that pruning leaves. */
const LARGE_FILES_MIN = 4;

/**
 * The pod's own database, those of the identities that it joined and of its spaces, and its marker.
 * @param {string} first
 */
export async function databasesOf(first) {
  const all = (await indexedDB.databases()).map(({ name = '', version }) => ({ name, version }));
  return all.filter(({ name }) => name === first || [NEXT, SPACE, LARGE].some((kind) => name.startsWith(first + kind)));
}

/** @param {string} first */
export async function isLarge(first) {
  try {
    const own = await databasesOf(first);
    if (own.some(({ name }) => name === first + LARGE)) return true;
    for (const { name } of own.filter(({ version }) => version === 1)) {
      const database = await done(indexedDB.open(name));
      const files = done(database.transaction('names').objectStore('names').count());
      database.close();
      if ((await files) >= LARGE_FILES_MIN) return true;
    }
  } catch {
    // Firefox cannot list databases before version 126. Opening the pod reports any other cause.
  }
  return false;
}

/** @param {string} first */
export async function markLarge(first) {
  await done(indexedDB.open(first + LARGE)).then((marker) => marker.close(), () => {});
}

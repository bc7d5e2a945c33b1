// Detects deleted site data without the leading tab, its connections or Web Locks. Deleting the data
// can leave any of those unresponsive.

/**
 * Whether a pod's database has lost its identity. Creates nothing, and is `false` if in doubt.
 * @param {string} name @returns {Promise<boolean>}
 */
export function isCleared(name) {
  return new Promise((resolve) => {
    const opening = indexedDB.open(name);
    opening.onupgradeneeded = () => {
      resolve(true);
      opening.transaction?.abort();
    };
    opening.onerror = () => resolve(false);
    opening.onsuccess = () => {
      const database = opening.result;
      try {
        const count = database.transaction('identity').objectStore('identity').count('this');
        count.onsuccess = count.onerror = () => resolve(count.result === 0);
      } catch {
        resolve(false);
      }
      database.close();
    };
  });
}

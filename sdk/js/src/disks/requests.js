// IndexedDB's requests and transactions as promises.

/** @template T @param {IDBRequest<T>} request @returns {Promise<T>} */
export function done(request) {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/**
 * Resolves once the transaction has committed.
 * @param {IDBTransaction} transaction
 */
export function ended(transaction) {
  return new Promise((resolve, reject) => {
    transaction.oncomplete = resolve;
    transaction.onabort = () => reject(transaction.error);
  });
}

/**
 * The keys and the values of a store, or of a range of it.
 * @param {IDBObjectStore} store @param {IDBKeyRange} [range]
 */
export function rowsOf(store, range) {
  return Promise.all([done(store.getAllKeys(range)), done(store.getAll(range))]);
}

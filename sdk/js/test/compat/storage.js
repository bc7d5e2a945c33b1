// Runs in a page: converts the site's IndexedDB databases to JSON and back. Unlike a copy of a
// browser profile, the JSON depends on neither the browser's version nor the site's port.

const done = (request) => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});

const toBase64 = (bytes) => btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join(''));
const fromBase64 = (text) => Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

/** Makes the keys that this page generates from now on extractable, so that `dump` can read them. */
export function allowKeyExport() {
  const generate = crypto.subtle.generateKey.bind(crypto.subtle);
  crypto.subtle.generateKey = (algorithm, _, usages) => generate(algorithm, true, usages);
}

/** Returns all databases of the site. */
export async function dump() {
  const databases = [];
  for (const { name, version } of await indexedDB.databases()) {
    const database = await done(indexedDB.open(name));
    const stores = {};
    for (const storeName of database.objectStoreNames) {
      const store = database.transaction(storeName).objectStore(storeName);
      const [keys, values] = await Promise.all([done(store.getAllKeys()), done(store.getAll())]);
      stores[storeName] = keys.map((key, at) => [key, values[at]]);
    }
    database.close();
    databases.push({ name, version, stores });
  }
  return encode(databases);
}

/** Creates the databases that `dump` returned. Keys are not extractable, as in the package. */
export async function restore(databases) {
  for (const { name, version, stores } of await decode(databases)) {
    const opening = indexedDB.open(name, version);
    opening.onupgradeneeded = () => {
      for (const [storeName, rows] of Object.entries(stores)) {
        const store = opening.result.createObjectStore(storeName);
        for (const [key, value] of rows) store.put(value, key);
      }
    };
    (await done(opening)).close();
  }
}

async function encode(value) {
  if (value instanceof CryptoKey) return { $key: toBase64(await crypto.subtle.exportKey('raw', value)) };
  if (value instanceof Blob) return { $blob: toBase64(await value.arrayBuffer()) };
  if (value instanceof ArrayBuffer) return { $buffer: toBase64(value) };
  if (value instanceof Uint8Array) return { $bytes: toBase64(value) };
  return mapChildren(value, encode);
}

function decode(value) {
  if (value?.$key) return crypto.subtle.importKey('raw', fromBase64(value.$key), 'AES-GCM', false, ['encrypt', 'decrypt']);
  if (value?.$blob !== undefined) return new Blob([fromBase64(value.$blob)]);
  if (value?.$buffer !== undefined) return fromBase64(value.$buffer).buffer;
  if (value?.$bytes !== undefined) return fromBase64(value.$bytes);
  return mapChildren(value, decode);
}

async function mapChildren(value, convert) {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return Promise.all(value.map(convert));
  return Object.fromEntries(await mapChildren(Object.entries(value), convert));
}

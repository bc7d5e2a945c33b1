// Bytes beside the log, sealed by the platform's own cryptography: AES-256-GCM opens tens of megabytes
// in the time that WebAssembly takes for one.

import { release } from './release.js';

const IV_BYTES = 12;

/** The initialisation vector, then what was sealed. */
export async function seal(key, bytes) {
  const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
  const sealed = new Uint8Array(await crypto.subtle.encrypt({ name: 'AES-GCM', iv }, key, bytes));
  const all = new Uint8Array(IV_BYTES + sealed.length);
  all.set(iv);
  all.set(sealed, IV_BYTES);
  release(sealed);
  return all;
}

/** What [`seal`] was given; `undefined` if these bytes are not what it made. */
export async function unseal(key, bytes) {
  const how = { name: 'AES-GCM', iv: bytes.subarray(0, IV_BYTES) };
  const opened = await crypto.subtle.decrypt(how, key, bytes.subarray(IV_BYTES)).catch(() => {});
  return opened && new Uint8Array(opened);
}

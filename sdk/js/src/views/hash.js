// Hashes of states and modules.

/** @param {string | Uint8Array} data */
export async function sha256(data) {
  const bytes = typeof data === 'string' ? new TextEncoder().encode(data) : new Uint8Array(data);
  return new Uint8Array(await crypto.subtle.digest('SHA-256', bytes)).toHex();
}

/**
 * The CIDv1 of raw bytes, in base32.
 * @param {Uint8Array} bytes
 */
export async function cidOf(bytes) {
  const digits = (BigInt(`0x01551220${await sha256(bytes)}`) << 2n).toString(32).padStart(58, '0');
  return `b${digits.replace(/./g, (digit) => 'abcdefghijklmnopqrstuvwxyz234567'[parseInt(digit, 32)])}`;
}

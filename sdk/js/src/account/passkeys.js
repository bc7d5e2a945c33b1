// Passkeys that stand in for the recovery words. The host stores the words encrypted, under an id
// that only the passkey yields. See `docs/format/account.md`.

/** @import { OpenPod } from '../open-pod.js' */
/** @import { Host } from './host.js' */
/** @import { Kit } from './index.js' */
import { seal, unseal } from '../disks/sealed.js';
import { RhizomeError } from '../error.js';
import { createSecret, getSecret } from '../platform/webauthn.js';
import { call, ownHost } from './host.js';
import { step } from './steps.js';

/** The words are padded to this length, which would otherwise tell the host about them. */
const WORDS_BYTES = 256;

const NAME_BYTES_MAX = 64;

/** @param {string} text */
const utf8 = (text) => new TextEncoder().encode(text);

const PRF_INPUT = utf8('rhizome passkey v1');

/**
 * The words of a `kit` argument.
 * @param {OpenPod} pod @param {Kit} kit @param {Host} [host] Defaults to the pod's.
 */
export async function wordsOf(pod, kit, host) {
  if (Array.isArray(kit)) return kit.join(' ');
  if (typeof kit !== 'string') throw RhizomeError.invalid("`kit` must be the words or 'passkey'");
  if (kit !== 'passkey') return kit;
  const { address, key: hostKey } = host ?? (await ownHost(pod));
  const { id, key } = await derive(await getSecret(PRF_INPUT));
  const stored = await call(pod, { address, key: hostKey }, 'fetchKit', { id });
  const words = await unseal(key, Uint8Array.fromHex(stored));
  if (words) return new TextDecoder().decode(words);
  const [message, hint] = ["the passkey cannot decrypt the host's copy", 'use the recovery words'];
  throw new RhizomeError({ code: 'data-loss', id: 'RZ-0301', message, hint });
}

/** @param {OpenPod} pod @param {{ name?: string, kit?: Kit }} options */
export async function addPasskey(pod, { name, kit } = {}) {
  if (typeof name !== 'string' || !name || utf8(name).length > NAME_BYTES_MAX) {
    throw RhizomeError.invalid(`\`name\` must have 1 to ${NAME_BYTES_MAX} bytes`);
  }
  const host = await ownHost(pod);
  const words = await step(pod, 'kit', kit === undefined ? {} : { kit: await wordsOf(pod, kit) });
  const { id, key } = await derive(await createSecret(name, PRF_INPUT));
  const encryptedKit = (await seal(key, utf8(words.padEnd(WORDS_BYTES)))).toHex();
  await call(pod, host, 'addPasskey', { kit: words, id, encryptedKit, name });
  return { id };
}

/** @param {OpenPod} pod */
export async function passkeys(pod) {
  /** @type {{ created: number }[]} */
  const stored = await call(pod, await ownHost(pod), 'listPasskeys');
  return stored.map((passkey) => ({ ...passkey, created: new Date(passkey.created) }));
}

/** @param {OpenPod} pod @param {string} id */
export async function removePasskey(pod, id) {
  await call(pod, await ownHost(pod), 'removePasskey', { id });
}

/**
 * The lookup id and the encryption key of a passkey's PRF output.
 * @param {BufferSource} secret
 */
export async function derive(secret) {
  const { subtle } = crypto;
  const base = await subtle.importKey('raw', secret, 'HKDF', false, ['deriveBits', 'deriveKey']);
  /** @param {string} info */
  const hkdf = (info) => ({ name: 'HKDF', hash: 'SHA-256', salt: PRF_INPUT, info: utf8(info) });
  const cipher = { name: 'AES-GCM', length: 256 };
  return {
    id: new Uint8Array(await subtle.deriveBits(hkdf('id'), base, 256)).toHex(),
    key: await subtle.deriveKey(hkdf('key'), base, cipher, false, ['encrypt', 'decrypt']),
  };
}

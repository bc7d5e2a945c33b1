// The stored profile of the pod's owner, or of their membership in a space (`docs/format/firebase-records.md`).

import { FirebaseError } from '../firestore/error.js';

/** @typedef {import('../firestore/records.js').Records} Records */
/** @typedef {{ v: number, uid: string, displayName: string | null, photoURL: string | null }} Profile */

const VERSION = 1;

/** CIDv1, dag-cbor, SHA2-256, 32 bytes. */
const CID_PREFIX = [0x01, 0x71, 0x12, 0x20];
const BASE32 = 'abcdefghijklmnopqrstuvwxyz234567';

/** @param {Records} records */
export async function profilePath(records) {
  return `users/${(await records.member())?.uid ?? 'owner'}`;
}

/** @param {Records} records */
export async function readProfile(records) {
  const profile = /** @type {Profile | undefined} */ (await records.get(await profilePath(records)));
  if (!profile || profile.v === VERSION) return profile;
  throw new FirebaseError('auth/internal-error', `the stored profile has version ${profile.v}; upgrade the SDK`);
}

/** @param {Records} records */
export async function creationTime(records) {
  const createdMs = (await records.document(await profilePath(records)))?.created_ms;
  return createdMs === undefined ? undefined : new Date(createdMs).toUTCString();
}

/**
 * Returns the profile, creating it at the first sign-in. The uid is stored rather than derived each
 * time, so that it follows the documents when this device joins another identity.
 *
 * @param {Records} records
 */
export async function ensureProfile(records) {
  await records.catchUp();
  const known = await readProfile(records);
  if (known) return { profile: known, isNewUser: false };
  const user = (await records.member()) ?? { uid: await identityId(records), displayName: null };
  /** @type {Profile} */
  const fields = { v: VERSION, ...user, photoURL: null };
  await records.write([{ op: 'create', path: await profilePath(records), fields }]).catch((error) => {
    // Another tab signed in at the same time, with the same uid.
    if (error.code !== 'already-exists') throw error;
  });
  return { profile: fields, isNewUser: true };
}

/**
 * The CID of the genesis record (`docs/format/genesis.md`).
 *
 * @param {Records} records
 */
async function identityId({ db }) {
  const genesis = await (await db._open())._genesis();
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', genesis));
  const bits = [...CID_PREFIX, ...digest].map((byte) => byte.toString(2).padStart(8, '0')).join('');
  return `b${bits.replace(/.{1,5}/g, (group) => BASE32[parseInt(group.padEnd(5, '0'), 2)])}`;
}
